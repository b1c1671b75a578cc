import type { Members } from '../members/members.ts';
import { blocked, type Plan, type PlanInput, wait } from '../recovery/plan.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import { sameAnswerForMs } from '../recovery/recovery-memory.ts';
import { gracePeriodOf, probationMs } from '../recovery/recovery-rules.ts';
import { isBarred, planRefill } from './refill.ts';
import type { Replica, ReplicaStateKind } from './replica-state.ts';
import type { HandCause } from '../next-steps/by-hand.ts';

type BadReplica = Extract<HandCause, { kind: 'BadReplica' }>;

/**
 * The plan for a replica that exists but is unusable, in a timeline without a lost replica. If several replicas are unusable, a hollow one
 * comes first, because its vote endangers commits.
 */
export function planUnusable(input: PlanInput, members: Members, replicas: readonly Replica[]): Plan | undefined {
  const first = (state: ReplicaStateKind) => replicas.find((replica) => replica.state === state);
  // The advice may tell a person to run `restore` by hand. If the timeline has no membership configuration, that advice has to name the
  // members, because `restore` would otherwise take them from its flags, which may be out of date.
  const named = members.membership.generation > 0 ? undefined : members.all;
  const hollow = first('Hollow');
  if (hollow !== undefined) {
    const refill = planRefill(input, members, replicas, hollow);
    if (refill !== undefined) return refill;
    const remainingMs = probationMs(input, members, replicas, hollow);
    if (remainingMs > 0 && remainingMs < Infinity) {
      const message = `Safekeeper ${hollow.id}: ${hollow.message}. The replica may have caught up with the others, and is checked again when the grace period ends.`;
      return wait('GracePeriod', input.nowMs + remainingMs, message);
    }
    const danger = isBarred(hollow, members)
      ? `No compute sends the replica its missing WAL. With the timeline's current membership configuration (generation ${members.membership.generation}), the replica could vote despite its incomplete WAL, so the operator does not send it that configuration`
      : 'The replica votes in elections with incomplete WAL, so commits can be lost';
    return {
      ...blocked('ReplicaHollow', `Safekeeper ${hollow.id}: ${hollow.message}. ${danger}.`, 'ReplaceReplica'),
      ...repairOf(hollow, named, { origin: originOf(hollow, members), ...leftOut(hollow, members, replicas) }),
    };
  }
  const corrupt = first('Corrupt');
  if (corrupt !== undefined) {
    return {
      ...blocked(
        'ReplicaCorrupt',
        `Safekeeper ${corrupt.id}: ${corrupt.message}. The operator never overwrites that directory.`,
      ),
      ...repairOf(corrupt, named, { origin: 'PerhapsCopy' }),
    };
  }
  const damaged = first('Damaged');
  if (damaged !== undefined) {
    const message = `Safekeeper ${damaged.id}: ${damaged.message}. The replica cannot be a donor, and does not count toward the quorum.`;
    const plan = { ...blocked('ReplicaDamaged', message), ...repairOf(damaged, named) };
    if (hasWitnessBound(members, witnessesOf(replicas))) return plan;
    return { ...plan, cause: { kind: 'RepairLacksWitnesses', id: damaged.id } };
  }
  return undefined;
}

/**
 * The plan for a replica that its safekeeper has reported as "being created" for the whole grace period. That happens if the request for a
 * pull is cut off while the safekeeper installs the copy. The safekeeper then does not load the timeline until it is restarted.
 */
export function planHalfway(input: PlanInput, replicas: readonly Replica[]): Plan | undefined {
  const { observation, memory, nowMs } = input;
  const halfway = replicas.find(({ id }) => {
    const answer = observation.get(id)?.answer;
    const isBeingCreated = answer?.kind === 'Unknown' && answer.isBeingCreated === true;
    return isBeingCreated && sameAnswerForMs(memory, observation, id, nowMs) >= gracePeriodOf(input);
  });
  if (halfway === undefined) return undefined;
  const { id } = halfway;
  const message = `Safekeeper ${id} has copied the timeline, but does not load the copy, because the pull was interrupted at its last step.`;
  return {
    ...blocked('ReplicaCorrupt', message, 'RestartSafekeeper', { kind: 'CopyNotLoaded', id }),
    restart: { id, needsRestore: false },
  };
}

function repairOf(
  { id }: Replica,
  members: BadReplica['members'],
  more: Pick<BadReplica, 'origin' | 'isLeftOut'> = { origin: undefined },
) {
  return { cause: { kind: 'BadReplica', id, members, ...more }, restart: { id, needsRestore: true } } as const;
}

/**
 * Whether the hollow replica's safekeeper may be missing from the compute's list of safekeepers. A repair does not help then. The new copy
 * gets no WAL, while the compute advances `peer_horizon_lsn` without it, so the copy soon looks hollow again. A timeline with generations
 * is not checked, because its membership configuration names the members.
 */
function leftOut(
  hollow: Replica,
  { membership }: Members,
  replicas: readonly Replica[],
): Pick<BadReplica, 'isLeftOut'> {
  const isWritten = witnessesOf(replicas).some(({ status }) => status.compute === 'Streaming');
  return membership.generation === 0 && isWritten && hollow.status?.compute === 'None' ? { isLeftOut: true } : {};
}

/**
 * Why a compute was able to create this replica again, empty. The operator uses the answer to advise how to prevent a repeat. Undefined if
 * the replica has the timeline's membership configuration, because it then comes from an old disk, and not from a compute.
 */
function originOf(hollow: Replica, members: Members): BadReplica['origin'] {
  if (members.membership.generation === 0) return 'NoGenerations';
  return isBarred(hollow, members) ? 'ComputeIgnoresGenerations' : undefined;
}
