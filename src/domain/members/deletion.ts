import { type SafekeeperId, sortedIds } from '../ids.ts';
import type { Members } from './members.ts';
import { isMember, NO_MEMBERSHIP, quorumSize } from '../membership.ts';
import { type Answer, answersOf, type Observation, type Reading } from '../observation.ts';
import { blocked, type Plan, type PlanInput } from '../recovery/plan.ts';
import type { Replica } from '../replicas/replica-state.ts';

// "Deleted means deleted" in docs/internals/recovery.md.

/**
 * Safekeepers whose "deleted" counts, whether they say it now or said it before. That of a safekeeper which the timeline
 * has left does not, nor that of one which has the timeline again.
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
  const { all, former = [], unseeded = [] } = members;
  return deleters.filter((id) => (all.includes(id) || former.includes(id)) && !unseeded.includes(id));
}

/** Undefined unless the timeline was deleted. This program deletes nothing of what is left. */
export function planDeletion(
  { sources: { deletedOn = [], listedBy = [] }, evidence }: Pick<PlanInput, 'sources' | 'evidence'>,
  members: Members | undefined,
  replicas: readonly Replica[],
): Plan | undefined {
  const deleters = deletersOf(deletedOn, members, replicas);
  if (deleters.length === 0) return undefined;
  const left = replicas.flatMap(({ id, status }) => (status === undefined ? [] : [id]));
  // Without known members a minority may be safekeepers that the timeline has left.
  const holderCount = new Set([...deleters, ...left, ...listedBy]).size;
  if (members === undefined && deleters.length < quorumSize(holderCount)) return undefined;
  const orController = evidence.ownership === 'NotConfigured' ? '' : ' or the storage controller';
  const what = `Safekeeper ${deleters[0]}${orController} reported that the timeline was deleted, so nothing is restored.`;
  if (left.length === 0) return blocked('TimelineDeleted', `${what} You can delete this object.`, 'DeleteObject');
  return blocked('TimelineDeleted', what, undefined, {
    text: `If the deletion was intended, delete the timeline on safekeeper ${left.join(' and ')}, too`,
    action: { kind: 'Request', method: 'DELETE', rest: '?only_local=true' },
    note: 'Otherwise see docs/runbooks/troubleshooting.md#timelinedeleted.',
  });
}

/**
 * Reads "deleted" and "not found" by what was seen before. A safekeeper forgets a deletion when it restarts. It also says
 * "deleted" of a timeline that a configuration took from it, and takes that back with a newer configuration. Should the
 * tombstone be that of a real deletion, it refuses the copy.
 */
export function withTombstones(
  observation: Observation,
  { deletedOn, holders, members }: Readonly<Record<'deletedOn' | 'holders' | 'members', readonly SafekeeperId[]>>,
): Observation {
  const readings = [...observation.values()];
  if (readings.every(({ answer }) => answer.kind === 'Status')) return observation;
  const newest = answersOf(observation)
    .map(({ status }) => status.membership)
    .reduce((one, other) => (other.generation > one.generation ? other : one), NO_MEMBERSHIP);
  // At its first read nothing is known of who had the timeline before.
  const mayBeOld =
    members.length > 0 &&
    readings.filter(({ id, answer }) => answer.kind === 'Deleted' && isMember(newest, id)).length === 1;
  const isAddedAgain = (id: SafekeeperId) =>
    newest.generation > 1 && newest.newMembers === null && isMember(newest, id) && mayBeOld && !holders.includes(id);
  const read = ({ id, answer }: Reading): Answer => {
    if (deletedOn.includes(id)) return answer.kind === 'NotFound' ? { kind: 'Deleted' } : answer;
    return answer.kind === 'Deleted' && isAddedAgain(id) ? { kind: 'NotFound' } : answer;
  };
  return new Map(readings.map((reading) => [reading.id, { ...reading, answer: read(reading) }]));
}
