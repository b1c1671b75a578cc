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
 * Whether the timeline is known to lose nothing while all safekeepers of `group` are down. Two conditions must hold: all its replicas in
 * `group` are sealed, and its unsealed members are too few to commit.
 *
 * Other bad replicas in `group` do not qualify, because the restarted pods would deadlock. In each pod, `restore` waits for its peers to
 * report on the timeline. A peer that is also still in `restore` does so only if its replica is sealed.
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
