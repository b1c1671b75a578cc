import { capitalize } from '../../../base/text.ts';
import { cut } from '../../../api/bounds.ts';
import type { RescueEntry } from '../../../api/rescue.ts';
import { rescueOf, storeRescue } from '../../../api/stored-rescue.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import { blocked, type Plan } from '../../../domain/recovery/plan.ts';
import type { Planned } from '../../../domain/recovery/recovery-plan.ts';
import { NO_RESCUE } from '../../../domain/rescue/branch-facts.ts';
import type { Ancestry } from '../../../domain/rescue/branches.ts';
import { mayObject } from '../../../domain/rescue/decision.ts';
import type { RescueInput, RescuePlan } from '../../../domain/rescue/rescue-plan.ts';
import {
  acceptanceOf,
  awaitsCompute,
  isOverlong,
  isUnderWay,
  msInPhase,
  type Rescue,
  type RescuePhase,
  shownPhaseOf,
} from '../../../domain/rescue/rescue.ts';
import { baselineAfter } from '../../../domain/rescue/rescued-baseline.ts';
import type { RescueStep } from '../../../domain/rescue/steps.ts';
import { covers } from '../../../domain/start/restore-failure.ts';
import type { Acted, Observed, Rescuing } from '../steps.ts';
import { stepOfLateRescue } from '../../../domain/next-steps/late-rescue.ts';
import { withIgnored, describeLoss, describeRetirement, describeStep } from './wording.ts';
import type { Obstacle } from './causes.ts';
import { type RescueObstacle, stepOfRescue } from '../../../domain/next-steps/rescue-steps.ts';
import { commandOf } from '../../../domain/advice.ts';
import { formatLsn } from '../../../domain/lsn.ts';
import { disksLost } from '../../../domain/next-steps/lost-quorum.ts';
import { addressOf } from '../advise.ts';
import { NO_COMMAND, storeCommand } from '../../../api/command.ts';

// Builds a reconcile's result for a rescue that is planned, under way or ended, and for a timeline that is retired.

/** A step that the rescue has taken, and the rescue's state after it. */
export interface Shown {
  readonly step: RescueStep;
  readonly rescue: Rescue;
  readonly obstacle?: Obstacle | undefined;
}

type Problem = RescueObstacle & Pick<RescueEntry, 'refusal'>;

interface Offer {
  readonly entry: RescueEntry;
  readonly decision: string;
  readonly obstacle: Obstacle | undefined;
  /**
   * The value of the annotation `safekeeper.dev/rescue`, if it is set but does not match this plan. The message tells the user that it was
   * ignored.
   */
  readonly ignored: string | undefined;
  readonly handled: string | undefined;
}

const POLL_MS = 1_000;
/**
 * Slows down the polling of waiting rescues in a large cluster. The pause between two reconciles of such a rescue is at least this value
 * times the number of timelines that the operator tracks. So even if all timelines are being rescued, at most 50 waiting rescues are
 * reconciled per second.
 */
const POLL_MS_EACH = 20;
/**
 * Replaces `POLL_MS_EACH` while a rescue waits for a pod's restart. Polling can be slower then, because the scans notice the restart
 * anyway.
 */
const RESTART_POLL_MS_EACH = 100;
/**
 * If a phase of a rescue lasts longer than this, the status asks a person to look at the rescue. The rescues of other timelines then also
 * stop waiting for the slow rescue. Normally rescues wait for each other, so that one pod restart can serve them all.
 */
const PHASE_MS_MAX = 3 * 60_000;
const COMPUTE_POLL_MS = 3_000;
const WAITS: ReadonlySet<RescueStep['kind']> = new Set(['Wait', 'Restart', 'ForceUpload', 'SetCommit']);

export function planned(observed: Observed, acted: Acted, input: RescueInput, plan: RescuePlan, offer: Offer): Acted {
  const { decision, obstacle, ignored, handled } = offer;
  const stop = withStep(obstacle);
  const rescuing = {
    entry: { ...offer.entry, ...(stop === undefined ? { decision } : stored(observed, stop)) },
    handled,
  };
  const ordinary = acted.planned.plan;
  if (ordinary.kind !== 'Blocked') return { ...acted, rescuing };
  if (plan.refusal === 'HistoriesJoined') {
    const message = `The pageserver has joined two histories of WAL, so the data after ${formatLsn(plan.lsn)} is corrupt.`;
    const joined = { ...ordinary, cause: { kind: 'TwoHistories' }, remedy: 'Rescue', message } as const;
    return { ...acted, planned: { ...acted.planned, plan: joined }, rescuing };
  }
  const isPast = plan.survivor === undefined && plan.pageserverLsn !== undefined;
  // Choose the status message. If a rescue is the only remedy on offer, the message says what was lost. Otherwise it says why an ordinary
  // recovery is blocked. A possible `force-donor` does not count as a second remedy: if the rescue can run, the status offers only the
  // rescue.
  const isOnlyWay =
    (isPast && acted.planned.baseline?.conflict === undefined) ||
    (ordinary.proposal !== undefined && obstacle === undefined);
  const message = isOnlyWay ? describeLoss(input, plan) : ordinary.message;
  const cause = isOnlyWay && ordinary.reason !== 'AllReplicasLost' ? disksLost() : ordinary.cause;
  const advised = { ...ordinary, cause, remedy: isPast ? 'Rescue' : ordinary.remedy };
  return {
    ...acted,
    planned: { ...acted.planned, plan: { ...advised, message: withIgnored(message, ignored) } },
    rescuing,
  };
}

/**
 * Builds the result of a reconcile in which the rescue has taken a step. `decided` is the plan that was approved. The new `status.rescue`
 * keeps a few of that plan's fields.
 */
export function inProgress(
  observed: Observed,
  ordinary: Planned,
  input: RescueInput,
  { step, rescue, obstacle }: Shown,
  decided = observed.status.rescue,
): Acted & { readonly rescuing: Rescuing } {
  const { rescue: before } = observed;
  const { entry: own, notes } = storeRescue(rescue);
  const isSamePhase = before !== undefined && shownPhaseOf(before) === own.phase;
  const entry = { ...own, ...carriedOver(decided, input, isSamePhase ? undefined : rescue.phase) };
  if (rescue.phase === 'Retired') return retired(observed, ordinary, { ...entry, lostWith: input.ancestry?.lostWith });
  const doing = `The rescue ${describeStep(step, rescue, input)}`;
  const isLate = isOverdue(input, rescue);
  const late = isLate && step.kind !== 'SaveState' ? describeLate(observed, step, doing) : undefined;
  const stop = withStep(obstacle);
  const problem = stop ?? late;
  const plan: Plan = {
    kind: 'Wait',
    reason: 'Rescuing',
    ready: 'ReplicaLost',
    stalled: problem === undefined ? undefined : 'Rescuing',
    untilMs: input.nowMs + pauseMsAfter(observed, { step, rescue }, problem !== undefined),
    message: describeProblem(observed, stop, late) ?? `${doing}. Keep computes and pageservers running.`,
    ...(step.kind === 'Restart' ? { repair: { id: step.id, acceptedLoss: acceptanceOf(rescue) } } : {}),
  };
  return {
    planned: { ...ordinary, plan, donor: undefined, missed: undefined },
    rescuing: {
      entry: { ...entry, ...(problem === undefined ? {} : stored(observed, problem)) },
      notes,
      stage: problem === undefined && !isLate ? stageOf(step, rescue) : 'Running',
      restarting: problem === undefined ? awaitedRestart(observed, step) : undefined,
      seed: step.kind === 'Restart' ? step.seed : undefined,
      seedsOn: step.kind === 'Restart' ? step.seedsOn : undefined,
      baseline: isSamePhase ? undefined : newBaseline(ordinary, input, rescue),
    },
  };
}

/**
 * The fields of `status.rescue` that come from the approved plan (`decided`). `entered` is the phase that the rescue has entered in this
 * reconcile, if any. It can change `abandonedCount`.
 */
function carriedOver(decided: RescueEntry | undefined, { decision }: RescueInput, entered: RescuePhase | undefined) {
  const { times, restarts, walForeignBytes, isPastUnknown, abandonedCount } = decided ?? {};
  const kept = { times, restarts, walForeignBytes, isPastUnknown };
  if (entered === 'Done') return kept;
  const hasFailed = entered === 'Abandoned' && !mayObject(decision);
  return { ...kept, abandonedCount: hasFailed ? (abandonedCount ?? 0) + 1 : abandonedCount };
}

/**
 * The baseline to store when the rescue enters a new phase; undefined if the baseline stays as it is. If the replicas had two conflicting
 * histories, the result describes the history that the approved plan keeps.
 */
function newBaseline({ baseline }: Planned, input: RescueInput, rescue: Rescue) {
  const isChosen = baseline?.conflict !== undefined && input.baseline?.conflict === undefined;
  return baselineAfter(input, rescue) ?? (isChosen ? input.baseline : undefined);
}

/**
 * Called when no rescue is planned in this reconcile. Keeps the result of the last rescue in `status.rescue`, but removes a plan that was
 * never begun.
 */
export function withResult({ status, rescue, settings, clock }: Observed, acted: Acted): Acted {
  const { plan } = acted.planned;
  const isKept = rescueOf(status.rescue) !== undefined && rescue?.phase !== 'Retired';
  // Once the timeline is healthy, its abandoned rescues must not count against the rescue of a later loss.
  const abandonedCount = plan.kind === 'Settled' ? undefined : status.rescue?.abandonedCount;
  // A rescue stores in `foreignTerm` the term of a compute that it suspects of running on outdated replicas. If the rescue was abandoned
  // and the timeline needs no other, the suspicion was wrong. Clear the term then, or a later rescue would reject that healthy compute.
  const result =
    status.rescue?.phase === 'Abandoned' ? { ...status.rescue, foreignTerm: undefined, abandonedCount } : status.rescue;
  const rescuing = { entry: isKept ? result : undefined };
  const listens =
    rescue !== undefined &&
    awaitsCompute(rescue) &&
    Math.abs(clock.wallTimeMs() - rescue.sinceMs) < settings.unknownTimeoutMs;
  if (!listens || plan.kind !== 'Settled') return { ...acted, rescuing };
  const untilMs = Math.min(plan.untilMs ?? Infinity, clock.monotonicMs() + COMPUTE_POLL_MS);
  return { ...acted, planned: { ...acted.planned, plan: { kind: 'Settled', untilMs } }, rescuing };
}

export function retired(
  { clock }: Observed,
  ordinary: Planned,
  from: RescueEntry,
): Acted & { readonly rescuing: Rescuing } {
  const since = from.phase === 'Retired' ? from.since : undefined;
  const cleared = { decision: undefined, problem: undefined, ...NO_COMMAND };
  const entry = {
    ...from,
    ...cleared,
    lostWith: from.lostWith === NO_RESCUE ? undefined : from.lostWith,
    phase: 'Retired',
    since: since ?? new Date(clock.wallTimeMs()).toISOString(),
  } as const;
  const message = describeRetirement(entry);
  return {
    planned: {
      ...ordinary,
      plan: blocked('QuorumLost', message),
      donor: undefined,
      missed: undefined,
    },
    rescuing: { entry, retired: message },
  };
}

/**
 * The reconcile's result if the timeline is retired; otherwise undefined. A branch is retired if the WAL at its branch point was lost, even
 * if its own replicas are intact. A timeline stays retired until it is deleted, or until the reason for retiring it no longer holds.
 */
export function keepRetired(observed: Observed, ordinary: Planned, ancestry: Ancestry | undefined): Acted | undefined {
  const { cluster, timeline, status } = observed;
  const { plan } = ordinary;
  const { lostWith } = ancestry ?? {};
  if (plan.kind === 'Blocked' && plan.reason === 'TimelineDeleted') return undefined;
  if (lostWith !== undefined)
    return retired(observed, ordinary, {
      ...(status.rescue ?? { ...NO_PLAN, id: lostWith }),
      refusal: 'BranchPointLost',
      lostWith,
    });
  const entry = status.rescue;
  if (entry?.phase !== 'Retired' || entry.refusal === 'BranchPointLost') return undefined;
  const isBack =
    entry.refusal === 'NotOnPageserver'
      ? cluster.pageservers?.positions.ingested(timeline) !== undefined
      : plan.kind === 'Settled' &&
        ordinary.replicas.every(({ status }) => (status?.flushLsn ?? 0n) > (status?.timelineStartLsn ?? 0n));
  return isBack ? undefined : retired(observed, ordinary, entry);
}

const NO_PLAN: Omit<RescueEntry, 'id'> = {
  phase: 'Planned',
  lsn: '0/0',
  committedLsn: '0/0',
  walLostBytes: 0,
  hasCompute: false,
  absent: [],
  deletes: [],
};

function pauseMsAfter(observed: Observed, { step, rescue }: Shown, hasProblem: boolean): number {
  const hasStored = rescue.checkpointTimeout !== observed.rescue?.checkpointTimeout;
  if (!hasProblem && (hasStored || !WAITS.has(step.kind))) return 0;
  const isForRestart = step.kind === 'Restart' || awaitedRestart(observed, step) !== undefined;
  return Math.max(POLL_MS, observed.cluster.trackings.size * (isForRestart ? RESTART_POLL_MS_EACH : POLL_MS_EACH));
}

function awaitedRestart({ cluster }: Observed, step: RescueStep): SafekeeperId | undefined {
  const { away } = cluster.podWatch.restarts;
  return step.kind === 'Wait' && step.on === 'Member' && step.id === away ? away : undefined;
}

function isOverdue(input: RescueInput, rescue: Rescue): boolean {
  return isOverlong(input, rescue) || (isUnderWay(rescue) && msInPhase(input, rescue) >= PHASE_MS_MAX);
}

function stageOf(step: RescueStep, rescue: Rescue): NonNullable<Rescuing['stage']> {
  if (isPreparing(step, rescue)) return 'Preparing';
  return rescue.phase === 'Resuming' ? 'Resuming' : 'Running';
}

/**
 * Whether this rescue will soon need to restart a pod. If so, the rescues of other timelines delay their own restarts, so that one restart
 * serves them all.
 *
 * A branch's rescue may be waiting for its ancestor's rescue. The result is then false, or each would wait for the other.
 */
function isPreparing(step: RescueStep, { phase }: Rescue): boolean {
  const isHeld = step.kind === 'Restart' || (step.kind === 'Wait' && step.on === 'Ancestor');
  return !isHeld && ['Uploading', 'Feeding', 'Probing', 'Replaying', 'Finalizing', 'Seeding'].includes(phase);
}

function describeProblem(
  observed: Observed,
  obstacle: RescueObstacle | undefined,
  late: RescueObstacle | undefined,
): string | undefined {
  const { problem, action } = obstacle ?? late ?? {};
  if (problem === undefined) return undefined;
  return `${obstacle === undefined ? '' : 'The rescue cannot go on. '}${capitalize(problem)}${action === undefined ? '' : ` Run \`${commandOf(action, addressOf(observed))}\`.`}`;
}

function describeLate(observed: Observed, step: RescueStep, doing: string): RescueObstacle {
  const { safekeepers, repairOutlooks } = observed.cluster;
  const restarted = step.kind === 'Restart' ? step.id : undefined;
  const { obstacles = [], failure, pod } = restarted === undefined ? {} : repairOutlooks.of(restarted);
  const { text, action } = stepOfLateRescue({
    doing,
    lacksMember: step.kind === 'Wait' && step.id !== undefined && !safekeepers.has(step.id),
    obstacle: obstacles[0],
    pod,
    failure: failure !== undefined && covers(failure, [observed.record.name.key]) ? failure : undefined,
    deadlock: restarted === undefined ? undefined : repairOutlooks.deadlockOf(restarted),
  });
  return { problem: `${text}.`, action };
}

function withStep(obstacle: Obstacle | undefined): Problem | undefined {
  return obstacle === undefined ? undefined : { ...stepOfRescue(obstacle), refusal: obstacle.refusal };
}

function stored(observed: Observed, { problem, action, refusal }: Problem) {
  return { refusal, problem: cut(problem), ...storeCommand(action, addressOf(observed)) };
}
