import { isEntryOutdated } from '../../api/baseline-fields.ts';
import { bounds, cut } from '../../api/bounds.ts';
import { CONDITION_TYPES } from '../../api/condition.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import type {
  HistoryEntry,
  ProposalEntry,
  RecoveryEntry,
  ReplicaEntry,
  SafekeeperTimelineStatus,
} from '../../api/timeline-status.ts';
import { formatTimestamp } from '../../base/clock.ts';
import {
  conditionsOf,
  messageOf,
  type Outcome,
  type OutcomeContext,
  redundancyOf,
  redundancyWithoutReplicas,
  SEVERAL_CAUSES,
  stateOf,
} from '../../domain/conditions/conditions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { formatLsn } from '../../domain/lsn.ts';
import type { Plan } from '../../domain/recovery/plan.ts';
import type { Proposal } from '../../domain/recovery/recovery-intent.ts';
import type { Replica } from '../../domain/replicas/replica-state.ts';
import { claimConditions, findCondition, ownConditions } from '../../kube/reporting/conditions.ts';
import { packBranches } from '../../api/packed-branches.ts';
import { configuredEntry, factEntries, replicaEntry } from '../state/stored-facts.ts';
import { handledDecisions } from './decisions.ts';
import { type FailedRecovery, fenceEntry } from '../state/tracking.ts';
import type { RecoveryTask } from '../recoveries/recovery-task.ts';
import { replacementEntry } from './replacement.ts';
import type { Judged, ReconcileContext } from './steps.ts';
import { storeCommand } from '../../api/command.ts';
import type { Address, Advice } from '../../domain/advice.ts';
import type { Alternative } from '../../domain/next-steps/way.ts';
import { addressOf, addressOfObject, type Told } from './advise.ts';

/**
 * Builds the timeline's whole status. It has to be complete, because server-side apply removes fields that are missing.
 */
export function buildStatus(
  context: ReconcileContext,
  object: SafekeeperTimeline,
  { planned, rescuing }: Judged,
  { outcome, advice, alternative }: Told,
): SafekeeperTimelineStatus {
  const {
    record,
    status: before,
    tracking: { task, failed, fence, fencedTerm, ended },
    paused,
    clock,
  } = context;
  const plan = task === undefined ? planned.plan : undefined;
  const proposal = plan?.kind === 'Propose' || plan?.kind === 'Blocked' ? plan.proposal : undefined;
  const donor = task?.donor ?? proposal?.donor ?? planned.donor;
  const facts = { memberFacts: record.memberFacts, positions: record.positions, losses: record.losses };
  const now = formatTimestamp(clock.wallTimeMs());
  const entryOf = (replica: Replica): ReplicaEntry => {
    const entry = replicaEntry(replica, facts);
    const earlier = before.replicas?.find(({ safekeeperId }) => safekeeperId === entry.safekeeperId);
    const isCurrent = replica.status !== undefined && formatLsn(replica.status.flushLsn) === entry.flushLsn;
    const observedAt = isCurrent ? now : earlier?.flushLsn === entry.flushLsn ? earlier?.observedAt : undefined;
    return { ...entry, observedAt, message: replica.message === '' ? undefined : cut(replica.message) };
  };
  return {
    ...outcomeEntries(object, before, outcome, { ...planned, paused }, clock.wallTimeMs()),
    advice: adviceEntry(advice, addressOf(context, object)),
    alternative: alternativeEntry(alternative, addressOf(context, object)),
    ...factEntries(facts, outcome.kind === 'Settled'),
    redundancy: redundancyOf(planned),
    replicas: planned.replicas.slice(0, bounds.replicaCountMax).map(entryOf),
    donor: donor === undefined ? undefined : Number(donor),
    proposal: proposal === undefined ? undefined : proposalEntry(proposal),
    recovery: task === undefined ? failedEntry(failed, planned.plan) : recoveryEntry(task),
    rescue: rescuing?.entry,
    internal: internalEntry(before, rescuing, packBranches(record.branches), configuredEntry(facts)),
    replacement: replacementEntry(context, planned),
    fencedTerm: fencedTerm === undefined ? before.fencedTerm : String(fencedTerm),
    fence: fence === undefined ? undefined : fenceEntry(fence),
    history: [...ended, ...(before.history ?? [])].slice(0, bounds.historyCountMax),
    ...handledDecisions(object, before, planned.replicas, plan, rescuing),
  };
}

function internalEntry(
  before: SafekeeperTimelineStatus,
  rescuing: Judged['rescuing'],
  branches: string,
  isConfigured: true | undefined,
): SafekeeperTimelineStatus['internal'] {
  const unlessEmpty = <Entry extends object>(entry: Entry | undefined) =>
    Object.values(entry ?? {}).some((value) => value !== undefined) ? entry : undefined;
  const rescue = rescuing?.entry === undefined ? undefined : (rescuing.notes ?? before.internal?.rescue);
  return unlessEmpty({ rescue: unlessEmpty(rescue), branches: branches === '' ? undefined : branches, isConfigured });
}

/** The status of an object whose replicas were not read. It keeps all facts from the previous status. */
export function buildUnreadStatus(
  object: SafekeeperTimeline,
  { outcome, advice, alternative }: Told,
  wallTimeMs: number,
): SafekeeperTimelineStatus {
  const { donor: _donor, proposal: _proposal, recovery: _recovery, ...before } = object.status ?? {};
  const wasReady = findCondition(before.conditions, 'Ready')?.status === 'True';
  return {
    ...before,
    ...outcomeEntries(object, before, outcome, { members: undefined, replicas: [], paused: undefined }, wallTimeMs),
    ...handledDecisions(object, before, [], undefined),
    advice: adviceEntry(advice, addressOfObject(object)),
    alternative: alternativeEntry(alternative, addressOfObject(object)),
    membersWhenWhole: wasReady ? before.members : before.membersWhenWhole,
    redundancy: redundancyWithoutReplicas(outcome, before.redundancy),
  };
}

function adviceEntry(advice: Advice | undefined, address: Address): SafekeeperTimelineStatus['advice'] {
  if (advice === undefined) return undefined;
  const { text, action } = advice;
  return { text: cut(`${text}.`), ...storeCommand(action, address) };
}

function alternativeEntry(way: Alternative | undefined, address: Address): SafekeeperTimelineStatus['alternative'] {
  if (way === undefined) return undefined;
  return { onlyIf: way.onlyIf, price: way.price, text: cut(`${way.text}.`), ...storeCommand(way.action, address) };
}

function outcomeEntries(
  { metadata: { generation } }: SafekeeperTimeline,
  before: SafekeeperTimelineStatus,
  outcome: Outcome,
  context: OutcomeContext,
  wallTimeMs: number,
): SafekeeperTimelineStatus {
  const claims = conditionsOf(outcome, context).map((claim) => ({ ...claim, message: cut(claim.message) }));
  return {
    observedGeneration: generation,
    state: stateOf(claims),
    message: cut(messageOf(outcome)),
    remedy: 'remedy' in outcome ? outcome.remedy : undefined,
    conditions: claimConditions(before.conditions ?? [], claims, generation, wallTimeMs),
  };
}

/**
 * Whether the status should be written just to refresh the replicas' commit positions. That is so if some replica's position has changed,
 * and the stored value (in `before`) is at least `ageMs` older than the new one (in `after`).
 */
export function arePositionsOutdated(
  before: SafekeeperTimelineStatus,
  after: SafekeeperTimelineStatus,
  ageMs: number,
): boolean {
  return (after.replicas ?? []).some(({ commitLsn, observedAt = '' }, at) => {
    const stored = before.replicas?.[at];
    return (
      commitLsn !== stored?.commitLsn &&
      Math.abs(Date.parse(observedAt) - Date.parse(stored?.observedAt ?? '')) >= ageMs
    );
  });
}

/**
 * Whether the status has changed enough to be written. Changes of LSNs, times and wording alone are not enough.
 *
 * The caller sets `isTransientProgress` during a stage that will soon pass, such as a short wait in the queue. Then a new `state`, or a new
 * reason in the condition `Reconciling`, causes no write either.
 */
export function needsStatusUpdate(
  before: SafekeeperTimelineStatus,
  after: SafekeeperTimelineStatus,
  isTransientProgress = false,
): boolean {
  return (
    isEntryOutdated(before.baseline, after.baseline) ||
    JSON.stringify(significantFields(before, isTransientProgress)) !==
      JSON.stringify(significantFields(after, isTransientProgress))
  );
}

/**
 * Whether to skip a status write because a rescue is restarting the pod of safekeeper `restarting`. The stored status already announces the
 * restart, and also reporting the safekeeper as down would cost one write for each of its timelines. The write is not skipped if
 * `status.rescue` or the state of another replica has changed.
 */
export function awaitsAnnouncedRestart(
  before: SafekeeperTimelineStatus,
  after: SafekeeperTimelineStatus,
  restarting: SafekeeperId | undefined,
): boolean {
  const rest = ({ rescue, replicas = [] }: SafekeeperTimelineStatus) => [
    sorted(rescue),
    replicas.flatMap(({ safekeeperId, state }) => (safekeeperId === Number(restarting) ? [] : [safekeeperId, state])),
  ];
  return restarting !== undefined && JSON.stringify(rest(before)) === JSON.stringify(rest(after));
}

function significantFields(status: SafekeeperTimelineStatus, isTransientProgress: boolean): unknown {
  return [
    status.observedGeneration,
    isTransientProgress ? undefined : status.state,
    status.redundancy,
    [
      status.members,
      status.holders,
      status.deletedOn,
      status.isDeletedAtController,
      status.isHalfSeeded,
      status.hadOutdatedVoters,
      status.remedy,
    ],
    status.replicas?.map(({ safekeeperId, state, generation, lostSince, processStartedAt }) => [
      safekeeperId,
      state,
      generation,
      // After a restart, the operator compares the stored `lostSince` times to tell which replicas were lost together. These times shift
      // when the wall clock is adjusted, so write the status then too.
      lostSince,
      state === 'Corrupt' && processStartedAt,
    ]),
    [status.proposal?.id, status.advice?.text, status.advice?.command],
    [status.alternative?.text, status.alternative?.command],
    // The status message has a note if the operator ignores a person's annotation. Write the status when that note changes, because the
    // person is waiting for a response, and the note is the only response.
    /The annotation \S+: "[^"]*"/.exec(status.message ?? '')?.[0],
    sorted(status.recovery),
    [status.fence?.term, status.fence?.lost.map(sorted)],
    sorted(status.replacement),
    // `walForeignBytes` grows with every commit of a compute that runs on outdated replicas. Write the status only when it has doubled.
    sorted({ ...status.rescue, walForeignBytes: Math.floor(Math.log2(status.rescue?.walForeignBytes ?? 1)) }),
    [sorted(status.internal?.rescue), status.internal?.branches, status.internal?.isConfigured],
    status.history?.map(({ startedAt, recipient, outcome }) => [startedAt, recipient, outcome]),
    [status.lastHandledApprove, status.lastHandledForceDonor, status.lastHandledRescue, status.lastHandledReconcileAt],
    ownConditions(status.conditions, CONDITION_TYPES)?.map(({ type, status, reason, observedGeneration, message }) => [
      type,
      status,
      isTransientProgress && type === 'Reconciling' ? undefined : reason,
      observedGeneration,
      // A change in a condition's message alone normally causes no write. There are two exceptions:
      // - The condition `Paused`, whose message says when the pause ends.
      // - A reason that can have several causes, because only the message says which cause applies.
      type === 'Paused' || SEVERAL_CAUSES.has(reason) ? message : undefined,
    ]),
  ];
}

/** Sorts the fields, because the API server returns them in another order. */
function sorted(entry: object = {}): unknown {
  return Object.entries(entry)
    .filter(([, value]) => value !== undefined)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]: [string, unknown]) => [key, value instanceof Object ? sorted(value) : value]);
}

const OUTCOMES = {
  Recovered: 'Recovered',
  Cancelled: 'Cancelled',
  Discarded: 'Cancelled',
  NotLoaded: 'Failed',
  Failed: 'Failed',
} as const;

/** The entry in `status.history` for a recovery that has ended. Undefined if the recovery is simply planned again (`Overtaken`). */
export function historyEntryOf(task: RecoveryTask, wallTimeMs: number): HistoryEntry | undefined {
  const { intent, donor, result, startedAtMs } = task;
  if (result === undefined || result.kind === 'Overtaken') return undefined;
  return {
    recipient: Number(intent.recipient),
    donor: Number(donor),
    fromLsn: result.kind === 'Recovered' ? formatLsn(result.fromLsn) : undefined,
    toLsn: result.kind === 'Recovered' ? formatLsn(result.toLsn) : undefined,
    startedAt: formatTimestamp(startedAtMs),
    duration: `${Math.max(0, Math.round((wallTimeMs - startedAtMs) / 1_000))}s`,
    fencing: 'ByTerms',
    forced: intent.forced,
    outcome: OUTCOMES[result.kind],
    reason: result.kind === 'Failed' ? result.reason : result.kind === 'NotLoaded' ? 'ReplicaCorrupt' : undefined,
    message: result.kind === 'Recovered' ? undefined : cut(result.message),
  };
}

/**
 * The entry `status.recovery` after a failed attempt. The time of the next attempt comes from the plan, because the plan shortens the
 * backoff if a compute's commits are waiting for the recovery.
 */
function failedEntry(failed: FailedRecovery | undefined, plan: Plan): RecoveryEntry | undefined {
  if (failed === undefined) return undefined;
  const { entry, nextAttemptAtMs } = failed;
  if (plan.kind !== 'Wait' || plan.reason !== 'RetryBackoff' || entry.nextAttemptAt === undefined) return entry;
  const earlierMs = Math.round(nextAttemptAtMs - plan.untilMs);
  return { ...entry, nextAttemptAt: formatTimestamp(Date.parse(entry.nextAttemptAt) - earlierMs) };
}

function proposalEntry(proposal: Proposal): ProposalEntry {
  return {
    id: proposal.id,
    forced: proposal.forced,
    donor: Number(proposal.donor),
    recipient: Number(proposal.recipient),
    members: memberIds(proposal.members),
    generation: String(proposal.generation),
    interrupts: proposal.interrupts,
    walLostBytes: proposal.forced ? Math.min(Number(proposal.walLostBytes), Number.MAX_SAFE_INTEGER) : undefined,
  };
}

/** Builds `status.recovery`. That entry describes the running recovery. Between two attempts, it describes the attempt that has failed. */
export function recoveryEntry({ intent, donor, startedAtMs, attempt, bytesDone }: RecoveryTask): RecoveryEntry {
  return {
    recipient: Number(intent.recipient),
    donor: Number(donor),
    fencing: 'ByTerms',
    forced: intent.forced,
    startedAt: formatTimestamp(startedAtMs),
    bytesExpected: intent.snapshotSizeBytes,
    bytesDone,
    attempt,
  };
}

/**
 * Whether a newly read status still shows this recovery. The recovery can vanish from the status if a second operator process believes that
 * it is the leader. That second process overwrites `status.recovery` with its own recovery, and removes the field when that recovery has
 * ended.
 */
export function showsRecovery(status: SafekeeperTimelineStatus | undefined, task: RecoveryTask): boolean {
  const { recipient, startedAt } = recoveryEntry(task);
  return status?.recovery?.recipient === recipient && status.recovery.startedAt === startedAt;
}

/**
 * Converts safekeeper ids for the status, and drops those that the CRD's schema does not allow. Such ids can occur, because a replica's
 * membership configuration may contain any number as an id.
 */
function memberIds(ids: readonly SafekeeperId[]): number[] {
  return ids.map(Number).filter(Number.isSafeInteger).slice(0, bounds.memberCountMax);
}
