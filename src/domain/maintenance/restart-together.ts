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
 * Whether the timeline is known to lose nothing while all safekeepers of `group` are down. Two conditions must hold: the timeline is sealed
 * on each of its members in `group`, and the members without a seal are too few to commit.
 *
 * The replicas in `group` must be sealed, and not bad in some other way, or the restarted pods would wait for each other. The reason is
 * that `restore` creates a seed only after its peers have answered. A peer that is itself still in `restore` answers "not found" for a
 * sealed timeline, but gives no answer for a timeline of which it has a replica.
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
