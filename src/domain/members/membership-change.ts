import { nameAll } from '../../base/text.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { SafekeeperId } from '../ids.ts';
import type { Members } from './members.ts';
import type { Membership } from '../membership.ts';
import type { Observation } from '../observation.ts';
import { blocked, type Plan, type PlanInput } from '../recovery/plan.ts';
import { sameAnswerForMs } from '../recovery/recovery-memory.ts';
import { gracePeriodOf, RECHECK_MS } from '../recovery/recovery-rules.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { HandCause } from '../next-steps/by-hand.ts';

/** A configuration that some of its members have not received. */
export interface MissedMembership {
  readonly membership: Membership;
  readonly missedBy: readonly SafekeeperId[];
  readonly knownBy: readonly SafekeeperId[];
}

/**
 * Finds members that have missed the final configuration of a migration. The storage controller stops sending that configuration once a
 * majority has it, and does not send it again even if the migration is repeated. Returns undefined while a migration is under way, because
 * the controller is then still sending configurations.
 */
export function missedMembership(
  observation: Observation,
  members: Members,
  replicas: readonly Replica[] = [],
): MissedMembership | undefined {
  return members.sets.length > 1 ? undefined : outdatedMembers(observation, members, replicas);
}

/**
 * Finds the members that have missed the newest membership configuration, so that it can be sent to them.
 *
 * Hollow replicas are left out, because the configuration would let them vote although they have lost WAL. A hollow replica can look as if
 * it had merely missed the configuration: a compute that does not use generations creates a lost replica again with generation 0.
 */
export function outdatedMembers(
  observation: Observation,
  { all, membership }: Members,
  replicas: readonly Replica[],
): MissedMembership | undefined {
  const isHollow = (id: SafekeeperId) => replicas.some((replica) => replica.id === id && replica.state === 'Hollow');
  const generationOf = (id: SafekeeperId) => {
    const answer = observation.get(id)?.answer;
    return answer?.kind === 'Status' ? answer.status.membership.generation : undefined;
  };
  const isOutdated = (id: SafekeeperId) => (generationOf(id) ?? membership.generation) < membership.generation;
  const missedBy = all.filter((id) => isOutdated(id) && !isHollow(id));
  const knownBy = all.filter((id) => generationOf(id) === membership.generation);
  return missedBy.length === 0 ? undefined : { membership, missedBy, knownBy };
}

/**
 * Returns the newest membership configuration if some members have lacked it for the whole grace period. The operator then sends it to
 * those members, but only in the mode `Automatic`. A configuration is valid even if only one member has it, because the storage controller
 * stores each configuration before telling any safekeeper.
 *
 * A missed configuration can block the timeline in two ways:
 * - If the members that have a migration's final configuration lose their disks, no commit succeeds until the other members have it too.
 * - The storage controller continues an interrupted migration only when all members have the joint configuration, which names the old and
 *   the new members.
 */
export function dueDelivery(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
): MissedMembership | undefined {
  const missed = outdatedMembers(input.observation, members, replicas);
  if (missed === undefined || input.policy.mode !== 'Automatic') return undefined;
  return unchangedForMs(input, members) >= gracePeriodOf(input) ? missed : undefined;
}

/**
 * Waits for a membership change to reach the remaining members. If nothing changes for `unknownTimeout`, a person is
 * needed.
 */
export function planPendingMembership(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  message: string,
  cause?: HandCause,
): Plan {
  if (unchangedForMs(input, members) >= input.policy.unknownTimeoutMs) {
    if (cause !== undefined) return blocked('GenerationConflict', message, undefined, cause);
    const missed = missedMembership(input.observation, members, replicas);
    if (missed === undefined) return unfinished(input, members, message);
    return blocked(
      'GenerationConflict',
      `${message} The change of members is finished, but ${nameAll('safekeeper', missed.missedBy)} missed it.`,
      'SendMembership',
      { kind: 'ChangeMissed', knownBy: missed.knownBy },
    );
  }
  const due = dueDelivery(input, members, replicas);
  return {
    kind: 'Wait',
    reason: 'WaitingForWitnesses',
    ready: replicas.some(({ state }) => state === 'Lost') ? 'ReplicaLost' : 'ReplicaUnreachable',
    stalled: undefined,
    untilMs: input.nowMs + RECHECK_MS,
    message:
      due === undefined
        ? message
        : `${message} The operator is sending the newest configuration to ${nameAll('safekeeper', due.missedBy)}, which missed it.`,
  };
}

/**
 * The plan for a timeline that has all its replicas, but is in a joint configuration; otherwise undefined. A change of
 * members usually takes a second, so after `unknownTimeout` it counts as interrupted.
 */
export function planUnfinishedChange(input: PlanInput, members: Members): Plan | undefined {
  if (members.sets.length < 2) return undefined;
  const remainingMs = input.policy.unknownTimeoutMs - unchangedForMs(input, members);
  if (remainingMs > 0) return { kind: 'Settled', untilMs: input.nowMs + remainingMs };
  return unfinished(
    input,
    members,
    "A change of the timeline's safekeepers was not finished, so every commit needs a majority of both the old and the new ones.",
  );
}

/** The plan that reports an unfinished change of members. Its message names the old and new members, and when progress stopped. */
function unfinished(input: PlanInput, members: Members, message: string): Plan {
  const [current = [], added] = members.sets;
  const cause = { kind: 'ChangeUnfinished', target: added } as const;
  if (added === undefined) return blocked('GenerationConflict', message, undefined, cause);
  const since = formatTimestamp(input.wallTimeMs - unchangedForMs(input, members));
  const what = `The change is from safekeepers ${current.join(', ')} to ${added.join(', ')}, and has made no progress since ${since} or earlier.`;
  return blocked('GenerationConflict', `${message} ${what}`, undefined, cause);
}

/**
 * Sets `isAwaited` for each member that a migration is adding and that lacks the timeline. Such a member has not lost its replica: the
 * timeline has not arrived there yet.
 */
export function nameNotArrived({ sets }: Members, replicas: readonly Replica[]): readonly Replica[] {
  const [current = [], added = []] = sets;
  return replicas.map((replica) =>
    replica.state === 'Lost' && added.includes(replica.id) && !current.includes(replica.id)
      ? { ...replica, isAwaited: true, message: 'the timeline is moving here and has not arrived yet' }
      : replica,
  );
}

/**
 * A member that responds that the timeline was deleted. A safekeeper that was excluded and is being added again does
 * not count, because it also responds "deleted" until it gets the timeline.
 */
export function findDeleted({ unseeded = [] }: Members, replicas: readonly Replica[]): Replica | undefined {
  return replicas.find(({ id, state }) => state === 'Deleted' && !unseeded.includes(id));
}

function unchangedForMs({ memory, observation, nowMs }: PlanInput, members: Members): number {
  return Math.min(...members.all.map((id) => sameAnswerForMs(memory, observation, id, nowMs)));
}
