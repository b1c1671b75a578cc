import { podMarks } from '../../../api/protection.ts';
import { shellWord } from '../../../base/text.ts';
import { SEAL_FILE_NAME } from '../../../base/seal-name.ts';
import type { Action } from '../../../domain/advice.ts';
import { formatLifted } from './lifted-seals.ts';
import type { SafekeeperPod } from './pods.ts';

/**
 * The shell command that removes seals from a pod's disk without restoring the replicas. A seal is a placeholder file that `restore` leaves
 * in the directory of a timeline that it could not copy. The command deletes only that file, and then the directory if it is empty. So the
 * command cannot harm a replica.
 */
export function liftSeals({ name, sealsAt }: SafekeeperPod, patterns: readonly string[]): Action | undefined {
  if (sealsAt === undefined) return undefined;
  const files = patterns.map((each) => `*/${each}/${SEAL_FILE_NAME}`).join(' ');
  const script = `cd ${shellWord(sealsAt.dataDirectory)} && for seal in ${files}; do [ -e $seal ] || continue; rm $seal && rmdir \${seal%/*} || exit; done`;
  return { kind: 'Exec', pod: name, container: sealsAt.container, words: ['sh', '-c', script] };
}

/** The timelines that the pod's `restore` has reported as sealed, except those whose seals a person has removed since. */
export function sealsLeftIn({ sealed, lifted }: SafekeeperPod): string[] {
  return sealed?.timelines.filter((id) => lifted?.timelineIds.includes(id) !== true) ?? [];
}

/**
 * The command with which a person removes the pod's seals: those of the timelines in `only`, or else all. The command also annotates the
 * pod, which tells the operator that the seals are gone.
 */
export function liftAndAnnotate(pod: SafekeeperPod, only: readonly string[] | undefined): Action | undefined {
  const { name, sealed, lifted } = pod;
  const own = sealsLeftIn(pod).filter((id) => only?.includes(id) ?? true);
  const lift = liftSeals(pod, only === undefined ? ['*'] : own.map(shellWord));
  if (own.length === 0 || lift === undefined || lifted === undefined) return undefined;
  const value = formatLifted({ ...lifted, timelineIds: [...lifted.timelineIds, ...own] }, sealed?.timelines ?? []);
  return { kind: 'Sequence', steps: [lift, { kind: 'AnnotatePod', pod: name, key: podMarks.lifted, value }] };
}
