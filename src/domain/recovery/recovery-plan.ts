import { extendBaseline, judgeByBaseline } from '../replicas/by-baseline.ts';
import {
  type Baseline,
  extendByCompute,
  followPageserver,
  withEarlierLoss,
  withFurtherMembers,
} from '../history/baseline.ts';
import { withJoin } from '../history/joined.ts';
import { withOldHorizons, withoutOldHorizons } from '../history/old-horizons.ts';
import { findConflict, followConflict, withConflictEnds } from '../replicas/conflict.ts';
import type { Lsn } from '../lsn.ts';
import { findOwedLsn, withForgottenCommits } from '../replicas/forgotten-commits.ts';
import { soundEnd } from '../history/history.ts';
import { answersOf, type ReplicaStatus } from '../observation.ts';
import { commitsWait } from './commits-wait.ts';
import { planDeletion } from '../members/deletion.ts';
import type { SafekeeperId } from '../ids.ts';
import { interruption } from './interruption.ts';
import type { Members } from '../members/members.ts';
import {
  dueDelivery,
  type MissedMembership,
  nameNotArrived,
  outdatedMembers,
  planPendingMembership,
  planUnfinishedChange,
} from '../members/membership-change.ts';
import { askController, controllerObjection, planDisowned } from '../members/ownership.ts';
import { blocked, type Plan, type PlanInput } from './plan.ts';
import { describeInterruption, isApproval, isRescued, isSurvivorDecision, makeProposal } from './proposal.ts';
import {
  planConflict,
  describeUnchecked,
  describeUnreachable,
  describeUploaded,
  planWithoutDonor,
  summary,
} from './quorum-lost.ts';
import { disksLost } from '../next-steps/lost-quorum.ts';
import { chooseDonor, hasWitnessBound, isQuorumLost, makeIntent, witnessesOf } from './recovery-intent.ts';
import { resolveMembers } from '../members/recovery-members.ts';
import {
  backoff,
  grace,
  inspectDisks,
  inspectRecipient,
  lacksSpace,
  probationMs,
  RECHECK_MS,
  refusal,
  silence,
  tombstone,
  waitForWitnesses,
  withoutWal,
} from './recovery-rules.ts';
import { stillHollow, stillHollowWithoutWitness } from '../replicas/refill.ts';
import { findReturned } from '../members/replacement.ts';
import { isWitness, judgeReplicas, type Replica, type ReplicaStateKind } from '../replicas/replica-state.ts';
import { describeLifting, describeSeals, planSealed, planSealedBesideSurvivor } from '../replicas/sealed-replica.ts';
import { judgeByElection } from '../replicas/lost-voters.ts';
import { planStuck } from '../replicas/stuck-replica.ts';
import { planHalfway, planUnusable } from '../replicas/unusable-replica.ts';
import { judgeByPageserver, judgeByShortfall, reachesPageserver } from '../replicas/pageserver-position.ts';
import { planUnfencedCopy } from './unfenced-copy.ts';

export interface Planned {
  readonly plan: Plan;
  /** Undefined when the members are not known. */
  readonly members: Members | undefined;
  readonly replicas: readonly Replica[];
  /** The baseline of the timeline's history, with what this observation adds to it. */
  readonly baseline: Baseline | undefined;
  /** The donor for a lost replica. Undefined if no replica is lost, or if no donor is left. */
  readonly donor: SafekeeperId | undefined;
  /** A membership configuration that some members have missed. The operator sends it to them now, whatever the plan is. */
  readonly missed?: MissedMembership | undefined;
  /** An LSN that is known to have been committed, but that no replica's WAL reaches; see `findOwedLsn`. */
  readonly owedLsn?: Lsn | undefined;
  /** Whether a compute's commits wait for the recovery; see `commitsWait`. */
  readonly commitsWait?: boolean;
}

/**
 * Applies all of docs/internals/safety.md to one timeline. A pure function: it neither reads nor waits, and equal input
 * gives equal plans.
 */
export function planRecovery(given: PlanInput): Planned {
  const statuses = answersOf(given.observation).map(({ status }) => status);
  const input = { ...given, baseline: currentBaseline(given, statuses) };
  const resolution = resolveMembers(input.observation, input.sources);
  if (resolution.kind === 'MembersUnknown' || resolution.kind === 'GenerationConflict') {
    const replicas = judgeAll(input);
    const remedy = resolution.kind === 'MembersUnknown' ? (resolution.remedy ?? 'NameMembers') : 'CorrectMembers';
    const id = resolution.kind === 'MembersUnknown' ? resolution.ahead : undefined;
    const cause = id === undefined ? undefined : ({ kind: 'OutsiderAhead', id } as const);
    const plan =
      planDeletion(input, undefined, replicas) ?? blocked(resolution.kind, resolution.message, remedy, cause);
    return { plan, members: undefined, replicas, baseline: input.baseline, donor: undefined };
  }
  const { members } = resolution;
  const asRead = judgeMembers(input, members);
  const logs = asRead.flatMap(({ status }) => status ?? []);
  const conflict = findConflict(input.baseline, logs, hasWitnessBound(members, witnessesOf(asRead)), input);
  if (conflict !== undefined) return planRecovery({ ...input, baseline: conflict });
  const judged = extendBaseline(input.baseline, asRead, input.wallTimeMs);
  const replicas = nameNotArrived(members, judged.replicas);
  const baseline = extendByCompute(judged.baseline, statuses, input.ingested);
  // When a person has to approve the copy, the approval names one donor. So the choice of the donor must not rotate meanwhile.
  const isAsking = input.policy.mode !== 'Automatic' || isQuorumLost(members, replicas);
  const donorTurn = isAsking ? 0 : input.donorTurn;
  const plan =
    resolution.kind === 'GenerationsDiffer' && outdatedMembers(input.observation, members, replicas) !== undefined
      ? planPendingMembership(input, members, replicas, resolution.message)
      : resolution.kind === 'MembersUnsure' && !replicas.every(isWitness)
        ? (planDeletion(input, members, replicas) ?? planUnsureMembers(input, members, replicas, resolution.message))
        : planFor({ ...input, donorTurn }, members, replicas);
  const isAnyLost = replicas.some(({ state }) => state === 'Lost');
  const donor = isAnyLost ? chooseDonor(witnessesOf(replicas), donorTurn)?.id : undefined;
  const missed = dueDelivery(input, members, replicas);
  const owedLsn = findOwedLsn(input, members, replicas);
  return { plan, members, replicas, baseline, owedLsn, donor, missed, commitsWait: isUrgent(input, members, replicas) };
}

/** The stored baseline, corrected by what has happened since it was stored. */
function currentBaseline(given: PlanInput, statuses: readonly ReplicaStatus[]): Baseline | undefined {
  const { lastWhole = [], declared, cluster = [] } = given.sources;
  const baseline = withJoin(given, withForgottenCommits(followNeon(given, statuses), given), statuses);
  if (baseline === undefined) return undefined;
  return withOldHorizons(withFurtherMembers(baseline, lastWhole, declared ?? cluster), statuses);
}

/**
 * Updates the baseline (the timeline's history as the operator has stored it) if a compute or the pageserver has already gone on with a
 * different history of WAL. The operator cannot undo such a switch, so it adopts the new history.
 */
function followNeon({ baseline, ingested, decisions, ownRecipient }: PlanInput, statuses: readonly ReplicaStatus[]) {
  // While `restore` copies a rescue's survivor, it must leave the baseline unchanged. Only the pageserver could show that the timeline has
  // switched to another history, and `restore` cannot ask the pageserver.
  if (ownRecipient !== undefined && isSurvivorDecision(decisions.forced) && baseline?.rescue !== undefined)
    return baseline;
  const followed = followConflict(withConflictEnds(baseline, statuses), statuses, ingested);
  // An old disk that returns can show that commits were lost before the operator first saw the timeline. Look for such a loss only if the
  // pageserver's position is known. A loss blocks the timeline until a rescue, and a rescue cannot run without that position.
  return followPageserver(ingested === undefined ? followed : withEarlierLoss(followed, statuses), statuses, ingested);
}

function isUrgent({ memory }: PlanInput, members: Members, replicas: readonly Replica[]): boolean {
  return commitsWait(members, replicas, memory.committedBefore);
}

/**
 * Determines the state of each member's replica. A replica that was rolled back is hollow. It counts as intact again once it has caught up
 * and no other replica is lost.
 */
function judgeMembers(input: PlanInput, members: Members): readonly Replica[] {
  const { recorded, evidence, baseline } = input;
  const observation = withoutOldHorizons(baseline, input.observation);
  // Do not compare with the pageserver during a change of members. That comparison looks for a majority within a single list of members,
  // but during a change there are two lists.
  const ingested = members.sets.length === 1 ? input.ingested : undefined;
  const judge = (records: typeof recorded) => {
    const byPeers = stillHollow(input, judgeReplicas(members.all, observation, records, evidence));
    const byHistory = judgeByBaseline(baseline, byPeers, members.sets[0] ?? []);
    const byShortfall = judgeByShortfall(baseline, ingested, records, byHistory);
    return judgeByElection(baseline, judgeByPageserver(ingested, byShortfall));
  };
  const replicas = judge(recorded);
  if (replicas.some(({ state }) => state === 'Lost')) return replicas;
  const caughtUp = replicas
    .filter((replica) => probationMs(input, members, replicas, replica) <= 0)
    .map(({ id }) => id);
  if (caughtUp.length === 0) return replicas;
  const rest = new Map([...recorded].filter(([id]) => !caughtUp.includes(id)));
  return judge(rest);
}

function planFor(input: PlanInput, members: Members, replicas: readonly Replica[]): Plan {
  const inState = (state: ReplicaStateKind) => replicas.filter((replica) => replica.state === state);
  const returned = findReturned(members.former ?? [], input.observation);
  if (returned !== undefined) {
    return blocked(
      'ReplacedSafekeeperRuns',
      `Safekeeper ${returned} was replaced, but still responds. Stop it, and keep it from starting again. Otherwise a compute with the old list of safekeepers could commit WAL there that the new members lack.`,
    );
  }
  if (replicas.every(isWitness)) {
    return planUnfinishedChange(input, members) ?? planStuck(input, replicas, members) ?? { kind: 'Settled' };
  }
  const special =
    planDeletion(input, members, replicas) ??
    planDisowned(input) ??
    planConflict(input) ??
    planWithoutFence(input, members, replicas);
  if (special !== undefined) return special;
  if (hasNoQuorum(input, members, replicas))
    return planSealedBesideSurvivor(input, members, replicas) ?? planQuorumLost(input, members, replicas);
  if (members.sets.length > 1 && !hasWitnessBound(members, witnessesOf(replicas))) {
    return planPendingMembership(
      input,
      members,
      replicas,
      'A membership change is pending and too few intact replicas are reachable.',
    );
  }
  // An obstacle for one lost replica must not delay the others.
  const plans = inState('Lost')
    .filter(({ id }) => input.ownRecipient === undefined || input.ownRecipient === id)
    .map((lost) => planLost(input, members, replicas, lost));
  const act =
    plans.find(({ kind }) => kind === 'Pull') ?? plans.find(({ kind }) => kind === 'Inspect' || kind === 'Propose');
  const obstacle = act ?? plans[0] ?? planUnusable(input, members, replicas);
  if (obstacle !== undefined) return obstacle;
  const isAnyUnreachable = replicas.some((replica) => !isWitness(replica) && replica.state !== 'Deleted');
  if (isAnyUnreachable) return planUnreachable(input, members, replicas);
  const message = `A membership change is pending: safekeeper ${members.unseeded?.join(' and ')} does not have the timeline yet.`;
  return planPendingMembership(input, members, replicas, message);
}

/**
 * Plans the recovery of one lost replica of a timeline whose quorum is not lost. Only the first obstacle is reported, so the obstacles
 * that matter most to a person are checked first.
 */
function planLost(input: PlanInput, members: Members, replicas: readonly Replica[], lost: Replica): Plan {
  const obstacle =
    waitForWitnesses(input, members, replicas, 'ReplicaLost') ??
    planRestart(input, members, replicas, lost) ??
    obstacleTo(input, members, replicas, lost);
  if (obstacle !== undefined) return obstacle;
  const intent = makeIntent(input, members, replicas, lost.id, false);
  if (intent === undefined) return blocked('QuorumLost', 'No member is left to copy from.');
  const pull = (approvedBy: string | undefined): Plan =>
    interruption(input, members, replicas, lost) ?? { kind: 'Pull', intent, approvedBy };
  if (input.policy.mode === 'Automatic') return pull(undefined);
  if (isApproval(input.decisions.approved, intent, replicas)) return pull(input.decisions.approved);
  const proposal = makeProposal(intent, replicas, input);
  return {
    kind: 'Propose',
    proposal,
    message:
      `Restore safekeeper ${proposal.recipient} from safekeeper ${proposal.donor}? Approve with the annotation safekeeper.dev/approve: "${proposal.id}".` +
      describeInterruption(proposal),
  };
}

/** The plan for a sealed replica; undefined for any other replica. There is no grace period, because a seal does not go away by itself. */
function planRestart(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  lost: Replica,
  acceptedLoss?: string,
): Plan | undefined {
  const sealed = planSealed(input, lost, acceptedLoss);
  if (sealed === undefined) return undefined;
  return refusal(input, lost) ?? controllerObjection(input, members, replicas, lost) ?? sealed;
}

/**
 * Plans how `restore` gets a lost replica back when the quorum is lost, but a compute still streams to the last intact replica. `restore`
 * may then copy that replica without raising the members' term, that is, without a fence (see unfenced-copy.ts). Undefined in any other
 * situation, or if the copy is not safe.
 */
function planWithoutFence(input: PlanInput, members: Members, replicas: readonly Replica[]): Plan | undefined {
  const own = replicas.find(({ id, state }) => id === input.ownRecipient && state === 'Lost');
  if (own === undefined) return undefined;
  const plan = planUnfencedCopy(input, members, replicas, own);
  if (plan !== 'Copy') return plan;
  const witnesses = witnessesOf(replicas);
  const obstacle =
    controllerObjection(input, members, replicas, own) ??
    inspectRecipient(input, replicas, own) ??
    inspectDisks(input, replicas, own) ??
    lacksSpace(input, witnesses, own) ??
    withoutWal(input, witnesses) ??
    askController(input, own);
  const intent = makeIntent(input, members, replicas, own.id, false);
  if (obstacle !== undefined || intent === undefined) return obstacle;
  const term = witnesses.map(({ status }) => status.term).reduce((one, other) => (other < one ? other : one));
  return {
    kind: 'Pull',
    intent: { ...intent, fence: { ...intent.fence, term }, isUnfenced: true },
    approvedBy: undefined,
  };
}

/** The first obstacle to a pull, if any. These checks apply even after `force-donor`. The checks that need further requests come last. */
function obstacleTo(input: PlanInput, members: Members, replicas: readonly Replica[], lost: Replica): Plan | undefined {
  return (
    grace(input, lost) ??
    silence(input, members, lost) ??
    refusal(input, lost) ??
    controllerObjection(input, members, replicas, lost) ??
    tombstone(input, lost) ??
    backoff(input, isUrgent(input, members, replicas)) ??
    inspectRecipient(input, replicas, lost) ??
    // Wait until the compute may be interrupted, and check the disks only afterwards. The wait can take hours, so an earlier check of the
    // disks would be outdated.
    (input.policy.mode === 'Automatic' ? interruption(input, members, replicas, lost) : undefined) ??
    inspectDisks(input, replicas, lost) ??
    lacksSpace(input, witnessesOf(replicas), lost) ??
    withoutWal(input, witnessesOf(replicas)) ??
    askController(input, lost)
  );
}

/**
 * Plans for a lost quorum ("A lost quorum" in docs/internals/recovery.md). A copy then needs a person's decision, and
 * every other rule still applies.
 */
function planQuorumLost(input: PlanInput, members: Members, replicas: readonly Replica[]): Plan {
  if (replicas.every(({ state }) => state === 'Lost')) {
    return blocked(
      'AllReplicasLost',
      'No member has this timeline any more.',
      'DeleteObject',
      disksLost(`If the timeline was moved or deleted on purpose, delete this object.${describeSeals(input)}`),
    );
  }
  const unreadable = replicas.filter(({ id }) => {
    const disk = input.evidence.disks.get(id);
    return disk?.kind === 'Missing' && disk.isOffloaded === true;
  });
  if (unreadable.length === replicas.length) {
    return blocked(
      'QuorumLost',
      'The timeline is offloaded, and no member can read the end of its WAL from remote storage. Check that the safekeepers can reach remote storage. If WAL files were deleted there, put them back.',
    );
  }
  const lost = replicas.find(
    ({ id, state }) => state === 'Lost' && (input.ownRecipient === undefined || input.ownRecipient === id),
  );
  const intent = lost === undefined ? undefined : makeIntent(input, members, replicas, lost.id, true);
  if (lost === undefined || intent === undefined) {
    return planWithoutDonor(input, replicas);
  }
  const { ingested } = input;
  const sound = witnessesOf(replicas).map(({ status }) => ({ ...status, flushLsn: soundEnd(input.baseline, status) }));
  if (ingested !== undefined && !sound.some((status) => reachesPageserver(status, ingested)))
    return blocked(
      'QuorumLost',
      `No intact replica reaches the pageserver's position (${summary(replicas)}).`,
      'Rescue',
      disksLost(),
    );
  const proposal = makeProposal(intent, replicas, input);
  const { forced } = input.decisions;
  if (forced === proposal.id || isRescued(input, replicas)) {
    return (
      stillRunning(input, replicas) ??
      planRestart(input, members, replicas, lost, forced) ??
      obstacleTo(input, members, replicas, lost) ??
      interruption(input, members, replicas, lost) ?? { kind: 'Pull', intent, approvedBy: forced }
    );
  }
  const unreachable = replicas
    .filter(({ state }) => state === 'Unreachable' || state === 'Unknown')
    .map(({ id }) => id);
  const loss =
    proposal.walLostBytes > 0n ? `at least ${proposal.walLostBytes} bytes of WAL` : 'an unknown part of the WAL';
  return {
    kind: 'Blocked',
    reason: 'QuorumLost',
    proposal,
    message: `Too few intact replicas are left (${summary(replicas)}), so acknowledged commits may be missing from all of them.`,
    cause: disksLost(
      `You can also restore one lost replica without a rescue, by copying the best replica that is left. To do so, set the annotation safekeeper.dev/force-donor: "${proposal.id}". Whoever sets it accepts the loss of ${loss}.` +
        describeUnchecked(input) +
        describeLifting(input, lost.id) +
        describeUploaded(replicas, intent) +
        describeUnreachable(unreachable) +
        describeInterruption(proposal),
    ),
  };
}

/**
 * Whether the quorum is lost. Normally an unreachable member may still return with an intact replica. But while a rescue copies its
 * survivor, such a member counts as lost, because the rescue has given it up.
 */
function hasNoQuorum(input: PlanInput, members: Members, replicas: readonly Replica[]): boolean {
  return (
    isQuorumLost(members, replicas) || (isRescued(input, replicas) && !hasWitnessBound(members, witnessesOf(replicas)))
  );
}

/**
 * Delays a copy after `force-donor` while some member's safekeeper is running but gives no usable response. The fence cannot raise that
 * member's term, so a compute may still write to that member.
 */
function stillRunning({ nowMs }: PlanInput, replicas: readonly Replica[]): Plan | undefined {
  const running = replicas.find(({ state }) => state === 'Unknown');
  if (running === undefined) return undefined;
  return {
    kind: 'Wait',
    reason: 'WaitingForWitnesses',
    ready: 'ReplicaLost',
    stalled: 'ReplicaUnreachable',
    untilMs: nowMs + RECHECK_MS,
    message:
      `The forced recovery waits: safekeeper ${running.id} still runs (${running.message}), ` +
      'and a compute may keep writing to it. Stop that safekeeper.',
  };
}

function planUnreachable(input: PlanInput, members: Members, replicas: readonly Replica[]): Plan {
  const waiting = waitForWitnesses(input, members, replicas, 'ReplicaUnreachable');
  if (waiting !== undefined) return waiting;
  const halfway = planHalfway(input, replicas);
  if (halfway !== undefined) return halfway;
  const unreachable = replicas
    .filter(({ state }) => state !== 'Present')
    .map(({ id, message }) => `safekeeper ${id} (${message})`);
  return {
    kind: 'Wait',
    reason: 'WaitingForWitnesses',
    ready: 'ReplicaUnreachable',
    stalled: undefined,
    untilMs: input.nowMs + RECHECK_MS,
    message: `Nothing is known to be lost, but the operator has no usable response from ${unreachable.join(' and ')}. So it cannot tell whether every replica is intact.`,
  };
}

/** The plan for a timeline whose members are uncertain: wait for the safekeepers that have not responded yet, and then ask a person. */
function planUnsureMembers(input: PlanInput, members: Members, replicas: readonly Replica[], message: string): Plan {
  const plan = planPendingMembership(input, members, replicas, message);
  if (plan.kind !== 'Blocked') return plan;
  return blocked(
    'MembersUnknown',
    `${message} Set spec.members to the ids of all safekeepers that have the timeline or have lost it.`,
    'NameMembers',
  );
}

function judgeAll(input: PlanInput): readonly Replica[] {
  const ids = [...input.observation.keys()].sort((a, b) => (a < b ? -1 : 1));
  const byPeers = judgeReplicas(ids, input.observation, input.recorded, input.evidence);
  return judgeByBaseline(input.baseline, stillHollowWithoutWitness(input, byPeers), []);
}
