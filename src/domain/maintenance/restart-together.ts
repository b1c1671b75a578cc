import { type SafekeeperId, sortedIds } from '../ids.ts';
import { areMajority } from '../membership.ts';
import type { JudgedTimeline } from './timeline-verdict.ts';

/**
 * The safekeepers that rescues may restart at the same time; empty if they have to go one after another. `records` must be
 * all timelines of the cluster.
 */
export function findRestartGroup(records: readonly JudgedTimeline[]): SafekeeperId[] {
  const group = sortedIds(
    records.flatMap(({ verdict }) => (verdict?.allowsRestart === true ? (verdict.seedsOn ?? []) : [])),
  );
  return group.length > 1 && records.every((record) => isUnaffected(record, group)) ? group : [];
}

/**
 * Whether the timeline is known to lose nothing while all safekeepers of `group` are down. That is so if it is sealed on each of them,
 * and its other members are too few to commit.
 *
 * Replicas that are bad in any other way do not qualify, because the pods would then wait for each other. Each `restore` creates its seed
 * only when its peers have answered. A peer that is itself still in `restore` answers "not found" for a sealed timeline, but gives no
 * answer if it has a replica.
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
