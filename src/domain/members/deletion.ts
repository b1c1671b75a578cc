import { type SafekeeperId, sortedIds } from '../ids.ts';
import type { Members } from './members.ts';
import type { Baseline } from '../history/baseline.ts';
import { isMember, NO_MEMBERSHIP, quorumSize } from '../membership.ts';
import { type Answer, answersOf, type Observation, type Reading } from '../observation.ts';
import { blocked, type Plan, type PlanInput } from '../recovery/plan.ts';
import type { Replica } from '../replicas/replica-state.ts';

// Recognizes deleted timelines, so that they are never restored ("Deleted means deleted" in
// docs/internals/recovery.md).

/**
 * The safekeepers that report the timeline as deleted, now or at an earlier read. Two kinds of safekeepers are left out: those from which
 * the timeline has merely moved away, and those that have the timeline again.
 */
export function deletersOf(
  remembered: readonly SafekeeperId[],
  members: Members | undefined,
  replicas: readonly Replica[],
): SafekeeperId[] {
  const hasIt = (id: SafekeeperId) => replicas.some((replica) => replica.id === id && replica.status !== undefined);
  const said = replicas.flatMap(({ id, state }) => (state === 'Deleted' ? [id] : []));
  const deleters = sortedIds([...said, ...remembered.filter((id) => !hasIt(id))]);
  if (members === undefined) return deleters;
  const { all, former = [], successors = [], unseeded = [] } = members;
  return deleters.filter((id) => [...all, ...former, ...successors].includes(id) && !unseeded.includes(id));
}

/**
 * The plan for a deleted timeline; undefined if it was not deleted. The operator never deletes the replicas that are
 * left.
 */
export function planDeletion(
  { sources: { deletedOn = [], listedBy = [] }, evidence }: Pick<PlanInput, 'sources' | 'evidence'>,
  members: Members | undefined,
  replicas: readonly Replica[],
): Plan | undefined {
  const deleters = deletersOf(deletedOn, members, replicas);
  if (deleters.length === 0) return undefined;
  const left = replicas.flatMap(({ id, status }) => (status === undefined ? [] : [id]));
  // A safekeeper also responds "deleted" when the timeline has merely moved away from it. If the members are unknown, that cannot be ruled
  // out. So believe in a deletion only if it is reported by a majority of the safekeepers that have had the timeline.
  const holderCount = new Set([...deleters, ...left, ...listedBy]).size;
  if (members === undefined && deleters.length < quorumSize(holderCount)) return undefined;
  const orController = evidence.ownership === 'NotConfigured' ? '' : ' or the storage controller';
  const what = `Safekeeper ${deleters[0]}${orController} reported that the timeline was deleted, so nothing is restored.`;
  if (left.length === 0) return blocked('TimelineDeleted', `${what} You can delete this object.`, 'DeleteObject');
  return blocked('TimelineDeleted', what, undefined, { kind: 'PartlyDeleted', left });
}

/**
 * Corrects the responses "deleted" and "not found", using what the operator has seen before.
 * - "Not found" becomes "deleted" if the same safekeeper has responded "deleted" earlier. A safekeeper forgets deletions when it restarts.
 * - "Deleted" becomes "not found" if the safekeeper was once removed from the timeline's members, and is a member again. Its response stems
 *   from that removal. The operator may then try to copy the timeline to the safekeeper. If the timeline was really deleted, the attempt
 *   does no harm, because the safekeeper remembers the deletion and refuses the copy.
 */
export function withTombstones(
  observation: Observation,
  {
    deletedOn,
    holders,
    members,
    isConfigured,
  }: Readonly<Record<'deletedOn' | 'holders' | 'members', readonly SafekeeperId[]>> & {
    readonly isConfigured?: boolean;
  },
  baseline?: Pick<Baseline, 'generation' | 'rescue'>,
): Observation {
  const readings = [...observation.values()];
  if (readings.every(({ answer }) => answer.kind === 'Status')) return observation;
  const newest = answersOf(observation)
    .map(({ status }) => status.membership)
    .reduce((one, other) => (other.generation > one.generation ? other : one), NO_MEMBERSHIP);
  // While no replica responds, take the members from the last known configuration.
  const isConfiguredOn = (id: SafekeeperId) =>
    newest.generation > 0 ? isMember(newest, id) : isConfigured === true && members.includes(id);
  // A member's response "deleted" can be out of date: a migration may have removed the member from the timeline, and a later one added it
  // again. Allow for that only if no other member responds "deleted", and the members are known from an earlier read.
  const mayBeOld =
    members.length > 0 &&
    readings.filter(({ id, answer }) => answer.kind === 'Deleted' && isConfiguredOn(id)).length === 1;
  // Check whether the timeline's members have ever changed. If not, no safekeeper can have been removed and added again. A generation above
  // 1 shows a change, either on a replica or, in case the replicas were rolled back, in the baseline. A rescue resets the baseline's
  // generation, so after a rescue assume a change.
  const hasChanged = Math.max(newest.generation, baseline?.generation ?? 0) > 1 || baseline?.rescue !== undefined;
  const isAddedAgain = (id: SafekeeperId) =>
    hasChanged && newest.newMembers === null && isConfiguredOn(id) && mayBeOld && !holders.includes(id);
  const read = ({ id, answer }: Reading): Answer => {
    if (deletedOn.includes(id)) return answer.kind === 'NotFound' ? { kind: 'Deleted' } : answer;
    return answer.kind === 'Deleted' && isAddedAgain(id) ? { kind: 'NotFound' } : answer;
  };
  return new Map(readings.map((reading) => [reading.id, { ...reading, answer: read(reading) }]));
}
