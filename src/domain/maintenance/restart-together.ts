import { type SafekeeperId, sortedIds } from '../ids.ts';
import { areMajority } from '../membership.ts';
import type { JudgedTimeline } from './timeline-verdict.ts';

/**
 * The safekeepers that may be restarted together for rescues. Empty if they have to be restarted one after another. `records` must be all
 * timelines of the cluster.
 */
export function findRestartGroup(records: readonly JudgedTimeline[]): SafekeeperId[] {
  const group = sortedIds(
    records.flatMap(({ verdict }) => (verdict?.allowsRestart === true ? (verdict.seedsOn ?? []) : [])),
  );
  return group.length > 1 && records.every((record) => isUnaffected(record, group)) ? group : [];
}

/**
 * The safekeepers that have to be restarted before a group is, so that the group's one restart serves all rescues. `waiting` are the
 * timelines that ask for a restart.
 *
 * Say that timeline A needs seeds on safekeepers 2 and 3, and timeline B first needs one on safekeeper 1. If 2 and 3 were restarted now, A
 * could commit again, and B would then need three more restarts, one after another. So safekeeper 1 comes first. A stalled rescue holds
 * up no other.
 */
export function restartsBeforeGroup(
  records: readonly JudgedTimeline[],
  waiting: readonly JudgedTimeline[],
): SafekeeperId[] {
  const ids = waiting.flatMap(({ verdict }) => {
    const isStalled = verdict?.conditions.some(({ type, status }) => type === 'Stalled' && status === 'True');
    return verdict?.seed === undefined || isStalled === true ? [] : (verdict.repair ?? []);
  });
  const group = ids.length === 0 ? [] : findRestartGroup(records);
  return group.length === 0 ? [] : sortedIds(ids).filter((id) => !group.includes(id));
}

/**
 * Whether stopping all safekeepers of `group` at once is known to be harmless for this timeline. It is if the timeline has only sealed
 * replicas on them, and its unsealed members are too few to commit anyway.
 *
 * Replicas that are bad in another way would deadlock the restart. In each pod, `restore` waits until the other safekeepers report on the
 * timeline. But a pod that is itself still in `restore` reports only on sealed replicas.
 */
function isUnaffected(record: JudgedTimeline, group: readonly SafekeeperId[]): boolean {
  const { verdict, isStale } = record;
  const members = group.filter((id) => record.involves(id));
  if (members.length === 0) return true;
  if (isStale || verdict === undefined) return false;
  const { sets, sealed = [], isObsolete } = verdict;
  if (isObsolete) return true;
  const voters = sets.flat().filter((id) => !sealed.includes(id));
  return sets.length === 1 && members.every((id) => sealed.includes(id)) && !areMajority(voters, sets);
}
