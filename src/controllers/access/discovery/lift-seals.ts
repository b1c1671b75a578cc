import { shellWord } from '../../../base/text.ts';
import { SEAL_FILE_NAME } from '../../../base/seal-name.ts';
import type { Action } from '../../../domain/advice.ts';
import type { SafekeeperPod } from './pods.ts';

/**
 * The command that removes seals in a pod without a copy (*lifts* them). It deletes only each seal's file and the
 * directory that is then empty, so it cannot harm a replica.
 */
export function liftSeals({ name, sealsAt }: SafekeeperPod, patterns: readonly string[]): Action | undefined {
  if (sealsAt === undefined) return undefined;
  const files = patterns.map((each) => `*/${each}/${SEAL_FILE_NAME}`).join(' ');
  const script = `cd ${shellWord(sealsAt.dataDirectory)} && for seal in ${files}; do [ -e $seal ] || continue; rm $seal && rmdir \${seal%/*} || exit; done`;
  return { kind: 'Exec', pod: name, container: sealsAt.container, words: ['sh', '-c', script] };
}
