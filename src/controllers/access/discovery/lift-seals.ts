import { shellWord } from '../../../base/text.ts';
import { SEAL_FILE_NAME } from '../../../base/seal-name.ts';
import type { Action } from '../../../domain/advice.ts';
import type { SafekeeperPod } from './pods.ts';

/** The command removes only the file of a seal, and the directory that this leaves empty, so it can harm no replica. */
export function liftSeals({ name, sealsAt }: SafekeeperPod, patterns: readonly string[]): Action | undefined {
  if (sealsAt === undefined) return undefined;
  const files = patterns.map((each) => `*/${each}/${SEAL_FILE_NAME}`).join(' ');
  const script = `cd ${shellWord(sealsAt.dataDirectory)} && for seal in ${files}; do [ -e $seal ] || continue; rm $seal && rmdir \${seal%/*} || exit; done`;
  return { kind: 'Exec', pod: name, container: sealsAt.container, words: ['sh', '-c', script] };
}
