import { annotations } from '../../../api/names.ts';
import type { RescueEntry } from '../../../api/rescue.ts';
import { earlierPlanOf, planEntry, toCount } from '../../../api/stored-plan.ts';
import { describeError, Failure } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import { knowsWal } from '../../../domain/history/baseline.ts';
import type { Veto } from '../../../domain/recovery/actions.ts';
import { decisionFor, judgeDecision, mayObject, needsNobody, parseDecision } from '../../../domain/rescue/decision.ts';
import { foreignBytesOf } from '../../../domain/rescue/foreign-compute.ts';
import { needsRescue, planRescue } from '../../../domain/rescue/plan-rescue.ts';
import {
  refusesUnseenCompute,
  type RescueInput,
  type RescuePlan,
  restartsOf,
  skipsRemoteWal,
} from '../../../domain/rescue/rescue-plan.ts';
import { isGivenUp, nextRescueStep, skipUpload } from '../../../domain/rescue/rescue-step.ts';
import { isUnderWay, mayCancel, type Rescue, shownPhaseOf } from '../../../domain/rescue/rescue.ts';
import { isUnproven } from '../../../domain/rescue/source.ts';
import type { RescueStep } from '../../../domain/rescue/steps.ts';
import { beginRescue } from '../../../domain/rescue/transitions.ts';
import { existsOnDisk } from '../../../safekeeper/http-api/pull-result.ts';
import type { PageserverReading } from '../../access/pageservers/positions.ts';
import { annotationOf } from '../decisions.ts';
import { type Acted, correlation, type Decision, type Observed } from '../steps.ts';
import { ancestryOf } from './ancestry.ts';
import { gatherInput, isDeletedAtPageserver, judgeRest, lastCommitOf, pendingAnnotation } from './input.ts';
import { isConfirmedMeanwhile, isRecent, NOT_ASKED, readPageserver } from './reading.ts';
import { giveUpPlan } from './last-resort.ts';
import { withoutBranchesOfConflict } from './lost-branches.ts';
import { voidOldHorizons } from './old-horizons.ts';
import { findTimes } from './times.ts';
import { type Change, perform } from './perform.ts';
import { inProgress, keepRetired, planned, retired, type Shown, withResult } from './progress.ts';
import { disabled, inTheWay, isFenceForbidden, refused, tombstone, unreadStorage } from './causes.ts';
import { describeStep } from './wording.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import { NO_COMMAND } from '../../../api/command.ts';

export interface RescuerOptions {
  readonly veto: (observed: Observed) => Veto | undefined;
  readonly log: Logger;
}

const UNREAD: PageserverReading = { ...NOT_ASKED, answer: { kind: 'Unknown', problem: 'it has not responded yet' } };

/**
 * Plans the rescue of a timeline whose quorum is lost, and performs one step of the rescue in each reconcile. The class keeps nothing in
 * memory: each step follows from the SafekeeperTimeline's status. So each new state of the rescue is first written to that status, and only
 * then is the next step taken.
 */
export class Rescuer {
  private readonly options: RescuerOptions;

  constructor(options: RescuerOptions) {
    this.options = options;
  }

  /**
   * Takes the next step of a rescue that has been started. Returns undefined if the timeline should follow the ordinary recovery plan
   * instead.
   */
  async advance(observed: Observed, decision: Decision, signal: AbortSignal): Promise<Acted | undefined> {
    const { rescue, status, tracking } = observed;
    const { members } = decision.planned;
    const given = isUnderWay(rescue) ? undefined : keepRetired(observed, decision.planned, ancestryOf(observed));
    if (given !== undefined || rescue === undefined || tracking.task !== undefined) return given;
    if (members === undefined)
      return isUnderWay(rescue) && rescue.way === 'Pageserver'
        ? { planned: decision.planned, rescuing: { entry: status.rescue } }
        : undefined;
    if (this.options.veto(observed) === undefined)
      await voidOldHorizons(observed, decision.planned, this.options.log, signal);
    const reading = isUnderWay(rescue) ? readPageserver(observed) : NOT_ASKED;
    const isFresh = reading !== undefined && isRecent(observed, reading);
    const input = await gatherInput(observed, decision, members, isFresh ? reading : UNREAD, signal);
    const next = nextRescueStep(input, rescue);
    if (next === undefined || next.kind === 'Copy') return undefined;
    const shown = await this.take(observed, input, rescue, next, signal);
    if (shownPhaseOf(shown.rescue) !== shownPhaseOf(rescue)) {
      const detail = describeStep(shown.step, shown.rescue, input);
      this.options.log.info({ ...correlation(observed), detail }, 'Rescue advanced');
    }
    return inProgress(observed, decision.planned, input, shown);
  }

  /**
   * Plans a rescue if the timeline needs one, and adds the plan to the reconcile's result. Starts the rescue once a person has agreed to
   * the plan, or if `autoRescue` allows it.
   */
  async offer(stored: Observed, { input: ordinary }: Decision, acted: Acted, signal: AbortSignal): Promise<Acted> {
    const observed = withoutBranchesOfConflict(stored, acted);
    const { cluster, rescue, status, record } = observed;
    const { members } = acted.planned;
    if (isUnderWay(rescue)) return { ...acted, rescuing: { entry: withoutObstacle(status.rescue), stage: 'Running' } };
    const isNeeded = needsRescue(acted.planned, earlierPlanOf(status.rescue));
    if (acted.pending !== undefined || !isNeeded || members === undefined) return withResult(observed, acted);
    const reading = readPageserver(observed);
    const answer = reading?.answer;
    // Make no plan yet if the replicas were not compared with the pageserver's current position, because the position has changed or was
    // unknown when they were read. Reconcile again first. A plan without that comparison could give up the history that the pageserver has.
    const isUncompared = answer?.kind === 'Position' && answer.highestLsn !== observed.ingested?.highestLsn;
    if (isUncompared) cluster.enqueue(record, 'user');
    if (reading === undefined || isUncompared) return { ...acted, rescuing: { entry: status.rescue } };
    const isFresh = isRecent(observed, reading);
    const input = await gatherInput(observed, { input: ordinary, planned: acted.planned }, members, reading, signal);
    return await this.decide(observed, acted, input, isFresh || isConfirmedMeanwhile(observed, reading), signal);
  }

  private async decide(
    observed: Observed,
    acted: Acted,
    gathered: RescueInput,
    isFresh: boolean,
    signal: AbortSignal,
  ): Promise<Acted> {
    const { object } = observed;
    // The plan depends on the time of the pageserver's last commit, which can decide whether a replica is copied. But only a plan tells up
    // to which LSN to ask for that commit. So make a draft, ask the pageserver, and then plan again.
    const draft = judgePlan(observed, gathered, isFresh).plan;
    const times = await findTimes(observed, gathered, draft, signal);
    const input = { ...gathered, lastCommit: lastCommitOf({ ...planEntry(draft), times }) ?? gathered.lastCommit };
    const { plan, verdict, handled } = judgePlan(observed, input, isFresh);
    const entry = entryOf(observed, input, plan, times);
    const veto = this.options.veto(observed);
    const mayAct = isFresh && object !== undefined && veto === undefined;
    const isDeleted = mayAct && plan.refusal === 'NotOnPageserver' && (await isDeletedAtPageserver(observed, signal));
    if (isDeleted || (mayAct && isGivenUp(input, plan.id, plan.refusal)))
      return retired(observed, acted.planned, { ...entry, refusal: plan.refusal });
    const givenUp = mayAct ? giveUpPlan(observed, input, plan) : undefined;
    if (givenUp !== undefined) return inProgress(observed, acted.planned, input, givenUp, entry);
    const isAutomatic = verdict !== 'Decided';
    if (mayAct && (!isAutomatic || (allowsAutoRescue(observed) && needsNobody(input, plan, entry.wasAtRest)))) {
      const rescue = skipUpload(input, beginRescue(input, plan));
      this.options.log.info({ ...correlation(observed), plan: planEntry(plan), isAutomatic }, 'Rescue started');
      const begun = inProgress(observed, acted.planned, input, { step: { kind: 'SaveState', rescue }, rescue }, entry);
      return {
        ...begun,
        rescuing: { ...begun.rescuing, handled: isAutomatic ? handled : pendingAnnotation(observed) },
      };
    }
    const vetoed = veto === 'RecoveryDisabled' ? disabled(observed) : undefined;
    const obstacle = plan.refusal === undefined ? vetoed : refused(observed, input, plan.refusal);
    const ignored = verdict === 'Decided' ? undefined : strayAnnotation(observed, input);
    const decision = decisionFor(input.timeline, plan);
    return planned(observed, acted, input, plan, { entry, decision, obstacle, ignored, handled });
  }

  private async take(
    observed: Observed,
    input: RescueInput,
    rescue: Rescue,
    next: RescueStep,
    signal: AbortSignal,
  ): Promise<Shown> {
    const veto = this.options.veto(observed);
    const isDisputed = mayObject(input.decision) && isUnderWay(rescue) && mayCancel(rescue) && next.kind !== 'Reopen';
    const step = veto === undefined && !isDisputed ? next : allowedUnder(veto, rescue, next);
    if (isDisputed && step.kind === 'Wait')
      return { step, rescue, obstacle: { kind: 'UnclearAnnotation', rescue: rescue.id } };
    switch (step.kind) {
      case 'SaveState':
        return { step, rescue: step.rescue };
      case 'Wait':
        return { step, rescue, obstacle: veto === 'RecoveryDisabled' ? disabled(observed) : undefined };
      case 'Copy':
        return { step, rescue };
      case 'Restart':
        // With `fencing: Never`, the operator must not raise the members' term (a fence). That can block a restart after which `restore`
        // copies the surviving replica. It never blocks a restart that creates a new, empty replica (`step.seed`), which needs no fence.
        return step.seed === undefined && isFenceForbidden(observed, step.id)
          ? { step: { kind: 'Wait', on: 'Compute' }, rescue, obstacle: { kind: 'FenceForbidden', id: step.id } }
          : { step, rescue, obstacle: unreadStorage(input, rescue, step) };
      case 'CannotProbe':
        return { step, rescue, obstacle: unreadStorage(input, rescue, step) };
      case 'Refuse':
        return { step, rescue, obstacle: refused(observed, input, step.refusal) };
      case 'MoveAway':
        return { step, rescue, obstacle: inTheWay(observed, input, step.id) };
      case 'Reopen':
        return { step, rescue, obstacle: tombstone(observed, input, step.id) };
      case 'AwaitWrite':
        return { step, rescue, obstacle: { kind: 'NothingToUpload', timelineId: input.timeline.timelineId } };
      default:
        return await attempt(observed, input, rescue, step, signal);
    }
  }
}

/** The value of the rescue annotation, unless it is left over from the last rescue. */
function strayAnnotation({ object }: Observed, { baseline }: RescueInput): string | undefined {
  const written = annotationOf(object, annotations.rescue);
  return written === undefined || parseDecision(written).id === baseline?.rescue ? undefined : written;
}

/**
 * Clears `status.rescue.problem` in the phase `Copying`. In that phase ordinary recoveries make the copies, and report their own problems.
 */
function withoutObstacle(entry: RescueEntry | undefined): RescueEntry | undefined {
  return entry?.phase === 'Copying' ? { ...entry, problem: undefined, ...NO_COMMAND } : entry;
}

/**
 * Whether the operator may start a rescue by itself (`autoRescue`). It may not if the annotation `safekeeper.dev/rescue` says `cancel` or
 * cannot be parsed. That holds even if the annotation is an old one, which a GitOps tool has put back.
 */
function allowsAutoRescue({ cluster, object }: Observed): boolean {
  const written = parseDecision(annotationOf(object, annotations.rescue) ?? '');
  return cluster.spec.pageservers?.autoRescue === true && !mayObject(written);
}

/**
 * Makes the rescue's plan, and checks whether the annotation `safekeeper.dev/rescue` approves it.
 *
 * An annotation that names another plan is marked as handled, so that it cannot start a rescue later. That changes the plan's id, which is
 * derived from the last handled annotation. So the plan is then made again.
 */
function judgePlan(observed: Observed, input: RescueInput, isFresh: boolean) {
  const { status } = observed;
  const earlier = earlierPlan(observed, input);
  const plan = planRescue(input, status.lastHandledRescue, earlier);
  const given = pendingAnnotation(observed);
  const verdict = given === undefined ? undefined : judgeDecision(input.timeline, plan, parseDecision(given));
  return verdict === 'Void' && isFresh
    ? { plan: planRescue(input, given, earlier), verdict, handled: given }
    : { plan, verdict, handled: undefined };
}

/**
 * Returns the rescue plan in the status, which the next plan builds on.
 *
 * The previous plan's `lostBranches` may include intact branches: after a crash of the pageserver, a branch looks lost until the pageserver
 * has read up to the branch point again. Once a compute has overwritten known WAL, the next plan copies that list, and would repeat the
 * mistake. So if the timeline has had two histories, this function keeps only the branches that are known to be lost.
 */
function earlierPlan({ status, record }: Observed, { pageserver }: RescueInput) {
  const earlier = earlierPlanOf(status.rescue);
  const { conflict, replacedBytes } = record.positions.baseline ?? {};
  if (earlier === undefined || pageserver.kind !== 'Position' || (conflict ?? replacedBytes) === undefined)
    return earlier;
  return { ...earlier, lostBranches: earlier.lostBranches.filter((id) => record.branches.lost.has(id)) };
}

/** The plan's entry in the status, with the fields that explain it to a person. */
function entryOf(
  observed: Observed,
  input: RescueInput,
  plan: RescuePlan,
  times: NonNullable<RescueEntry['times']>,
): RescueEntry {
  const { pageserver, ancestry } = input;
  const { foreignTerm, walForeignBytes = 0, abandonedCount } = observed.status.rescue ?? {};
  // `walForeignBytes` reports how much WAL a compute has written on outdated replicas. If some of those replicas are lost later, a new
  // count comes out too low. So never report less than the stored plan did, as long as it is about the same compute.
  const countedBytes = foreignTerm !== undefined && foreignTerm === plan.foreignTerm?.toString() ? walForeignBytes : 0;
  return {
    ...planEntry(plan),
    phase: 'Planned',
    abandonedCount,
    times,
    walForeignBytes: Math.max(countedBytes, toCount(foreignBytesOf(input, plan.foreignTerm))) || undefined,
    wasAtRest: judgeRest(observed, plan, times.pageserverStarted) || undefined,
    isUnproven: isUnproven(input, plan) || undefined,
    refusesUnseenCompute: refusesUnseenCompute(input, plan) || undefined,
    isPastUnknown: !knowsWal(input.baseline) || undefined,
    skipsRemoteWal: skipsRemoteWal(input, plan) || undefined,
    restarts: restartsOf(input, plan).map(Number),
    waitsFor: ancestry?.ancestor,
    lacksPreviousRecord:
      (plan.survivor === undefined && pageserver.kind === 'Position' && !pageserver.isStartable) || undefined,
  };
}

/**
 * Chooses the step of a rescue that must not go on, for example because the timeline is paused. The rescue may still undo its temporary
 * changes, or be cancelled. Any other step is replaced by `Wait`. An operator that is not the leader always waits.
 */
function allowedUnder(veto: Veto | undefined, rescue: Rescue, next: RescueStep): RescueStep {
  const held = { kind: 'Wait', on: 'Upload' } as const;
  if (veto === 'NotLeading') return held;
  if (next.kind === 'ResetGeneration' || next.kind === 'ResetStart') return next;
  if (rescue.checkpointTimeout !== undefined) return { kind: 'ResetCheckpointTimeout' };
  return next.kind === 'SaveState' && next.rescue.phase === 'Abandoned' ? next : held;
}

async function attempt(
  observed: Observed,
  input: RescueInput,
  rescue: Rescue,
  step: Change,
  signal: AbortSignal,
): Promise<Shown> {
  try {
    const next = await perform(observed, rescue, step, signal);
    const isComputeHeard = step.kind === 'ListenForCompute' && next !== step.ifSilent;
    return { step, rescue: next, obstacle: isComputeHeard ? refused(observed, input, 'NoPreviousRecord') : undefined };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof Failure)) throw error;
    const failure = describeError(error);
    if (step.kind === 'AppendRecord')
      return { step, rescue, obstacle: refused(observed, input, 'NoPreviousRecord', failure) };
    // Do not report an unreachable safekeeper as a problem yet, because the rescue itself restarts safekeepers. If it stays unreachable,
    // the status reports that once the phase has lasted too long.
    if (error.reason === 'Unreachable' && 'id' in step)
      return { step: { kind: 'Wait', on: 'Member', id: step.id }, rescue };
    const isInTheWay = (step.kind === 'Create' || step.kind === 'Exclude') && existsOnDisk(error.message);
    if (!isInTheWay) return { step, rescue, obstacle: { kind: 'RequestFailed', failure } };
    if (!observed.cluster.mayRepair(step.id)) return { step, rescue, obstacle: inTheWay(observed, input, step.id) };
    learnSeal(observed, step.id);
    return { step: { kind: 'Wait', on: 'Member', id: step.id }, rescue };
  }
}

function learnSeal({ record }: Observed, id: SafekeeperId): void {
  const loss = record.losses.get(id);
  if (loss !== undefined)
    record.learn({ losses: new Map(record.losses).set(id, { ...loss, hasUnreportedSeal: true }) });
}
