import { cut } from '../../../api/bounds.ts';
import { annotations } from '../../../api/names.ts';
import { planEntry, type RescueEntry, rescueEntry, rescueOf } from '../../../api/rescue.ts';
import { describeError, Failure } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import type { Members } from '../../../domain/members/members.ts';
import type { Veto } from '../../../domain/recovery/actions.ts';
import type { Plan } from '../../../domain/recovery/plan.ts';
import type { Planned } from '../../../domain/recovery/recovery-plan.ts';
import type { PageserverAnswer } from '../../../domain/rescue/pageserver.ts';
import {
  formatDecision,
  isDecided,
  needsNobody,
  needsRescue,
  parseDecision,
  planRescue,
  type RescueInput,
} from '../../../domain/rescue/rescue-plan.ts';
import { nextRescueStep } from '../../../domain/rescue/rescue-step.ts';
import {
  acceptanceOf,
  awaitsCompute,
  baselineAfter,
  beginRescue,
  isUnderWay,
  type Rescue,
  type RescueStep,
} from '../../../domain/rescue/rescue.ts';
import type { PageserverReading } from '../../access/pageservers/positions.ts';
import { annotationOf } from '../decisions.ts';
import { type Acted, correlation, type Decision, type Observed, type Rescuing } from '../steps.ts';
import { findMembership, findRemoteWal } from './evidence.ts';
import { perform } from './perform.ts';
import {
  describeLoss,
  describeMoveAway,
  describeRefusal,
  describeReopen,
  describeStep,
  type Obstacle,
} from './wording.ts';

export interface RescuerOptions {
  readonly veto: (observed: Observed) => Veto | undefined;
  /** Performs the ordinary plan. */
  readonly recover: (observed: Observed, decision: Decision, signal: AbortSignal) => Promise<Acted>;
  readonly log: Logger;
}

/** No step rests on an older position of the pageserver. */
const READING_AGE_MAX_MS = 5_000;
const POLL_MS = 1_000;
/** Of many rescues 50 a second are looked at while they wait. */
const POLL_MS_EACH = 20;
/** A phase that lasts longer needs a look by a person, and no longer holds back the restarts of others. */
const PHASE_MS_MAX = 3 * 60_000;
/** The same for one that keeps going back to earlier phases. */
const RESCUE_MS_MAX = 15 * 60_000;
const COMPUTE_POLL_MS = 3_000;

/**
 * Plans the rescue of a timeline whose quorum is lost, and performs one step of it in each reconcile. It keeps nothing in
 * memory: a step follows from the object's status, so it is stored before it is taken.
 */
export class Rescuer {
  private readonly options: RescuerOptions;

  constructor(options: RescuerOptions) {
    this.options = options;
  }

  /** A rescue takes the place of the ordinary plan, except while that copies a survivor. */
  async act(observed: Observed, decision: Decision, signal: AbortSignal): Promise<Acted> {
    const { rescue, status, tracking } = observed;
    const { members } = decision.planned;
    if (rescue !== undefined && members !== undefined && tracking.task === undefined) {
      const acted = await this.advance(observed, decision, members, rescue, signal);
      if (acted !== undefined) return acted;
    }
    if (isUnderWay(rescue) && rescue?.survivor === undefined && members === undefined)
      return { planned: decision.planned, rescuing: { entry: status.rescue } };
    const acted = await this.options.recover(observed, decision, signal);
    if (isUnderWay(rescue)) return { ...acted, rescuing: { entry: status.rescue, stage: 'Running' } };
    const offer = acted.pending === undefined && needsRescue(acted.planned);
    if (!offer || members === undefined) return withResult(observed, acted);
    const offered = await this.offer(observed, decision, acted, members, signal);
    return offered ?? { ...acted, rescuing: { entry: status.rescue } };
  }

  /** Undefined before the pageserver's first response, and if that is newer than the replicas' reads. */
  private async offer(
    observed: Observed,
    decision: Decision,
    acted: Acted,
    members: Members,
    signal: AbortSignal,
  ): Promise<Acted | undefined> {
    const { cluster, object, status } = observed;
    const reading = readPageserver(observed);
    if (reading === undefined) return undefined;
    const { answer } = reading;
    if (answer.kind === 'Position' && answer.highestLsn > (observed.ingested ?? answer).highestLsn) {
      cluster.enqueue(observed.record, 'user');
      return undefined;
    }
    const input = await inputOf(observed, { ...decision, planned: acted.planned }, members, reading, true, signal);
    const plan = planRescue(input, status.lastHandledRescue);
    const given = annotationOf(object, annotations.rescue);
    const isGiven = isDecided(
      plan,
      given === undefined || given === status.lastHandledRescue ? undefined : parseDecision(given),
    );
    const isWanted = isGiven || (cluster.spec.pageservers?.autoRescue === true && needsNobody(input, plan));
    if (
      isWanted &&
      object !== undefined &&
      reading.ageMs <= READING_AGE_MAX_MS &&
      this.options.veto(observed) === undefined
    ) {
      const rescue = beginRescue(input, plan);
      this.options.log.info(
        { ...correlation(observed), plan: planEntry(plan), isAutomatic: !isGiven },
        'Rescue started',
      );
      const begun = inProgress(observed, acted.planned, input, { kind: 'Note', rescue }, rescue);
      return { ...begun, rescuing: { ...begun.rescuing, handled: isGiven ? given : undefined } };
    }
    const value = formatDecision({
      id: plan.id,
      gone: plan.absent.map(String),
      deletesOutdated: plan.deletes.length > 0,
    });
    const disabled = this.options.veto(observed) === 'RecoveryDisabled' ? DISABLED : undefined;
    const obstacle = plan.refusal === undefined ? disabled : describeRefusal(observed, input, plan.refusal);
    const entry: RescueEntry = {
      ...planEntry(plan),
      phase: 'Planned',
      ...(obstacle === undefined ? { decision: value } : stored(obstacle)),
    };
    const ordinary = acted.planned.plan;
    if (ordinary.kind !== 'Blocked') return { ...acted, rescuing: { entry } };
    const isPast = plan.survivor === undefined && plan.pageserverLsn !== undefined;
    const advised: Plan = isPast
      ? { ...ordinary, message: describeLoss(observed, input, plan), remedy: 'Rescue' }
      : ordinary;
    return { ...acted, planned: { ...acted.planned, plan: advised }, rescuing: { entry } };
  }

  /** Undefined when the ordinary plan has the timeline. */
  private async advance(
    observed: Observed,
    decision: Decision,
    members: Members,
    rescue: Rescue,
    signal: AbortSignal,
  ): Promise<Acted | undefined> {
    const { planned } = decision;
    const reading = isUnderWay(rescue) ? readPageserver(observed) : NOT_ASKED;
    const isFresh = reading !== undefined && reading.ageMs <= READING_AGE_MAX_MS;
    const needsEvidence = isUnderWay(rescue) && rescue.survivor === undefined;
    const input = await inputOf(observed, decision, members, isFresh ? reading : UNREAD, needsEvidence, signal);
    const next = nextRescueStep(input, rescue);
    if (next === undefined || next.kind === 'Copy') return undefined;
    const veto = this.options.veto(observed);
    // A setting is put back also during a pause.
    const putsBack = veto !== undefined && rescue.checkpointTimeout !== undefined && next.kind !== 'GiveBack';
    const step = putsBack ? ({ kind: 'PutBack' } as const) : next;
    const show = (now: Rescue, obstacle?: Obstacle) => inProgress(observed, planned, input, step, now, obstacle);
    if (veto === 'NotLeading' || (veto !== undefined && step.kind !== 'PutBack' && step.kind !== 'GiveBack'))
      return inProgress(
        observed,
        planned,
        input,
        { kind: 'Wait', on: 'Upload' },
        rescue,
        veto === 'RecoveryDisabled' ? DISABLED : undefined,
      );
    switch (step.kind) {
      case 'Note':
        if (step.rescue.phase !== rescue.phase)
          this.options.log.info(
            { ...correlation(observed), detail: describeStep(step, step.rescue, input) },
            'Rescue advanced',
          );
        return show(step.rescue);
      case 'Wait':
      case 'Restart':
        return show(rescue);
      case 'Refuse':
        return show(rescue, describeRefusal(observed, input, step.refusal));
      case 'MoveAway':
        return show(rescue, describeMoveAway(observed, step.id));
      case 'Reopen':
        return show(rescue, describeReopen(step.id));
      default:
        try {
          return show(await perform(observed, rescue, step, signal));
        } catch (error) {
          signal.throwIfAborted();
          if (!(error instanceof Failure)) throw error;
          // The rescue itself restarts safekeepers. One that stays away makes the phase late.
          if (error.reason === 'Unreachable' && 'id' in step)
            return inProgress(observed, planned, input, { kind: 'Wait', on: 'Member', id: step.id }, rescue);
          const isInTheWay = step.kind === 'Create' && /not empty|already exists/i.test(error.message);
          return show(
            rescue,
            isInTheWay ? describeMoveAway(observed, step.id) : { problem: `${describeError(error)}.` },
          );
        }
    }
  }
}

const NOT_ASKED: PageserverReading = { answer: { kind: 'NotConfigured' }, ageMs: 0, unmovedMs: 0 };
const UNREAD: PageserverReading = {
  answer: { kind: 'Unknown', problem: 'it has not responded yet' },
  ageMs: 0,
  unmovedMs: 0,
};
const DISABLED: Obstacle = {
  problem: 'spec.recovery.mode is Disabled. Set it to Propose, with which nothing else is done without you.',
};

function readPageserver({ cluster, timeline, record, rescue }: Observed): PageserverReading | undefined {
  if (cluster.pageservers === undefined) return NOT_ASKED;
  const { positions } = cluster.pageservers;
  const isRecent = (positions.read(timeline)?.ageMs ?? Infinity) <= READING_AGE_MAX_MS;
  // A rescue that is under way looks again by itself.
  return positions.read(timeline, isRecent || isUnderWay(rescue) ? undefined : () => cluster.enqueue(record, 'user'));
}

async function inputOf(
  observed: Observed,
  { input, planned }: Decision,
  members: Members,
  { answer: pageserver, unmovedMs }: PageserverReading,
  needsEvidence: boolean,
  signal: AbortSignal,
): Promise<RescueInput> {
  const { cluster, rescue } = observed;
  const isAsked = (answer: PageserverAnswer) => needsEvidence && answer.kind === 'Position';
  const looksForWal = isAsked(pageserver) && (!isUnderWay(rescue) || rescue?.phase === 'Probing');
  const [remoteLsn, membership] = await Promise.all([
    looksForWal ? findRemoteWal(observed, pageserver, signal) : undefined,
    isAsked(pageserver) ? findMembership(observed, members, signal) : undefined,
  ]);
  const managed = cluster.spec.protection?.injectRestore === true ? members.all : [];
  return {
    ...input,
    members,
    replicas: planned.replicas,
    baseline: planned.baseline,
    pageserver,
    positionUnmovedMs: unmovedMs,
    remoteLsn,
    membership,
    managed,
  };
}

function inProgress(
  observed: Observed,
  planned: Planned,
  input: RescueInput,
  step: RescueStep,
  rescue: Rescue,
  obstacle?: Obstacle,
): Acted & { readonly rescuing: Rescuing } {
  const { cluster, rescue: before } = observed;
  const doing = `The rescue ${describeStep(step, rescue, input)}`;
  const isLate =
    isUnderWay(rescue) &&
    (Math.abs(input.wallTimeMs - rescue.sinceMs) >= PHASE_MS_MAX ||
      Math.abs(input.wallTimeMs - rescue.startedMs) >= RESCUE_MS_MAX);
  const problem =
    obstacle ?? (isLate && step.kind !== 'Note' ? { problem: `${doing}, ${whyLate(observed, step)}.` } : undefined);
  const isWaiting = problem !== undefined || step.kind === 'Wait' || step.kind === 'Restart' || step.kind === 'Hurry';
  const plan: Plan = {
    kind: 'Wait',
    reason: 'Rescuing',
    ready: 'ReplicaLost',
    stalled: problem === undefined ? undefined : 'Rescuing',
    untilMs: input.nowMs + (isWaiting ? Math.max(POLL_MS, cluster.trackings.size * POLL_MS_EACH) : 0),
    message:
      problem === undefined
        ? `${doing}. Keep computes and pageservers running.`
        : `${obstacle === undefined ? '' : 'The rescue cannot go on. '}${problem.problem}${problem.command === undefined ? '' : ` Run: ${problem.command}`}`,
    ...(step.kind === 'Restart' ? { repair: { id: step.id, acceptedLoss: acceptanceOf(rescue) } } : {}),
  };
  const isPreparing =
    problem === undefined &&
    !isLate &&
    step.kind !== 'Restart' &&
    ['Uploading', 'Probing', 'Seeding'].includes(rescue.phase);
  return {
    planned: { ...planned, plan, donor: undefined, missed: undefined },
    rescuing: {
      entry: { ...rescueEntry(rescue), ...(problem === undefined ? {} : stored(problem)) },
      stage: isPreparing ? 'Preparing' : 'Running',
      seed: step.kind === 'Restart' ? step.seed : undefined,
      baseline: rescue.phase === before?.phase ? undefined : baselineAfter(input, rescue),
    },
  };
}

function whyLate({ cluster }: Observed, step: RescueStep): string {
  const obstacle = step.kind === 'Restart' ? cluster.repairOutlooks.of(step.id).obstacle : undefined;
  return obstacle === undefined ? 'which takes long' : `which the operator does not do because ${obstacle}`;
}

/** The result of the last rescue stays in the status, and a plan that is no longer needed does not. */
function withResult({ status, rescue, settings, clock }: Observed, acted: Acted): Acted {
  const { planned } = acted;
  const rescuing = { entry: rescueOf(status.rescue) === undefined ? undefined : status.rescue };
  const listens =
    rescue !== undefined &&
    awaitsCompute(rescue) &&
    Math.abs(clock.wallTimeMs() - rescue.sinceMs) < settings.unknownTimeoutMs;
  if (!listens || planned.plan.kind !== 'Settled') return { ...acted, rescuing };
  const untilMs = Math.min(planned.plan.untilMs ?? Infinity, clock.monotonicMs() + COMPUTE_POLL_MS);
  return { ...acted, planned: { ...planned, plan: { kind: 'Settled', untilMs } }, rescuing };
}

function stored({ refusal, problem, command }: Obstacle): Pick<RescueEntry, 'refusal' | 'problem' | 'command'> {
  return { refusal, problem: cut(problem), command: command === undefined ? undefined : cut(command) };
}
