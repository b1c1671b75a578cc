import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import type { SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import type { Clock } from '../../base/clock.ts';
import { describeError } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { eventOf, type Outcome, type OutcomeEvent, pauseEventOf } from '../../domain/conditions/conditions.ts';
import type { Condition, ConditionType } from '../../domain/conditions/reasons.ts';
import { KubeApiError } from '../../kube/api-error.ts';
import type { KubeObject, ObjectKey } from '../../kube/object.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import type { EventRecorder } from '../../kube/reporting/events.ts';
import type { StatusWriter } from '../../kube/reporting/status-writer.ts';
import type { OperatorMetrics } from '../../observability/operator-metrics.ts';
import { FILE_INTERVALS } from '../state/schedule.ts';
import { POSITIONS_AGE_MS_MAX } from '../state/stored-facts.ts';
import { clusterKeyOf } from '../state/timeline-keys.ts';
import { addressOf, addressOfObject, factsOf, tell, type Told } from './advise.ts';
import { type InventoryObjects, isPartOfMassLoss } from './objects.ts';
import { isTransientProgress } from './requeue.ts';
import type { RecoveryTask } from '../recoveries/recovery-task.ts';
import {
  arePositionsOutdated,
  awaitsAnnouncedRestart,
  buildStatus,
  buildUnreadStatus,
  needsStatusUpdate,
} from './status.ts';
import { correlation, type Judged, type ReconcileContext } from './steps.ts';
import type { Tracking } from '../state/tracking.ts';

export interface ReporterOptions {
  readonly statusWriter: Pick<StatusWriter<SafekeeperTimelineStatus, SafekeeperTimeline>, 'write'>;
  /**
   * Removes fields that the CRD on the API server does not know. The API server drops such fields, so the new status would otherwise always
   * differ from the stored one.
   */
  readonly storable: (status: SafekeeperTimelineStatus) => SafekeeperTimelineStatus;
  readonly inventory: InventoryObjects;
  readonly clusterObject: (key: ObjectKey) => SafekeeperCluster | undefined;
  readonly events: Pick<EventRecorder, 'record'>;
  readonly metrics: OperatorMetrics;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * How long to wait before repeating a status write that the API server has refused. The wait is `each` ms times the number of timelines
 * that the operator is working on, but at least `min` and at most `max`. With 100 such timelines, each waits 100 s, which makes one write a
 * second in total. People see an outdated status meanwhile.
 */
const REFUSED_RETRY_MS = { min: 30_000, each: 1_000, max: 5 * 60_000 };

/** The parts of a status that cause an event when they change. */
interface Reported {
  readonly conditions?:
    | readonly { readonly type: string; readonly status: Condition['status']; readonly reason: string }[]
    | undefined;
  readonly proposal?: { readonly id: string } | undefined;
}

/**
 * The last step of a reconcile. It writes the status if the status has changed, and sends an event and a log line if the outcome has
 * changed.
 */
export class Reporter {
  private readonly options: ReporterOptions;

  constructor(options: ReporterOptions) {
    this.options = options;
  }

  async report(context: ReconcileContext, judged: Judged, signal: AbortSignal): Promise<void> {
    const { inventory } = this.options;
    const object = await inventory.ensure(context, signal);
    const told = tell(judged.outcome, addressOf(context, object), () => factsOf(context, judged));
    if (object === undefined) this.reportOnCluster(context, judged, told.outcome);
    else await this.reportOnObject(context, object, judged, told, signal);
    // Mark the timeline as reported only after the write, so that the next reconcile repeats a write that has failed.
    context.tracking.markReported();
    await inventory.prune(context, judged, signal);
  }

  /**
   * Writes `problem` into the status of a SafekeeperTimeline that cannot be reconciled at present. The timeline's replicas have not been
   * read.
   */
  async reportUnread(object: SafekeeperTimeline, problem: Outcome, signal: AbortSignal): Promise<void> {
    const { statusWriter, storable, clock } = this.options;
    const { status: before = {}, spec } = object;
    const told = tell(problem, addressOfObject(object));
    const status = buildUnreadStatus(object, told, clock.wallTimeMs());
    if (!needsStatusUpdate(storable(before), storable(status))) return;
    await statusWriter.write(object, status, signal);
    this.announce(
      object,
      { cluster: clusterKeyOf(object), tenant: spec.tenantId, timeline: spec.timelineId },
      newEvents(before, status, told.outcome),
    );
  }

  /** Logs the end of a recovery; the next status will show it. */
  reportEnd(context: ReconcileContext, { id, result, intent, startedAtMs }: RecoveryTask): void {
    if (result === undefined) return;
    const { metrics, clock, log } = this.options;
    metrics.recoveries.inc({ result: result.kind, fencing: 'ByTerms' });
    metrics.recoverySeconds.observe({ result: result.kind }, Math.max(0, clock.wallTimeMs() - startedAtMs) / 1_000);
    if (result.kind === 'Recovered') metrics.restoredBytes.inc(intent.snapshotSizeBytes);
    const detail = result.kind === 'Recovered' ? undefined : result.message;
    log.info(
      { ...correlation(context), safekeeper: intent.recipient, recovery: id, result: result.kind, detail },
      'Recovery ended',
    );
  }

  private async reportOnObject(
    context: ReconcileContext,
    object: SafekeeperTimeline,
    judged: Judged,
    told: Told,
    signal: AbortSignal,
  ): Promise<void> {
    const { cluster, status: before, tracking, paused } = context;
    const { clock } = this.options;
    const status = buildStatus(context, object, judged, told);
    const isDue =
      (this.hasNews(context, judged, status) && !awaitsAnnouncedRestart(before, status, judged.rescuing?.restarting)) ||
      arePositionsOutdated(
        before,
        status,
        Math.max(POSITIONS_AGE_MS_MAX, FILE_INTERVALS * cluster.schedule.intervalMs),
      ) ||
      clock.monotonicMs() >= (tracking.refused?.againMs ?? Infinity);
    if (isDue) await this.write(context, object, status, signal);
    const { uid, name } = object.metadata;
    context.record.showBy({ uid, name, isStored: tracking.refused === undefined });
    if (!isDue) return;
    const pause = pauseEventOf(paused, findCondition(before.conditions, 'Paused')?.status === 'True');
    const about = isPartOfMassLoss(cluster, judged.verdict) ? undefined : object;
    this.announce(about, correlation(context), [pause, ...newEvents(before, status, told.outcome, tracking)]);
  }

  private hasNews(context: ReconcileContext, judged: Judged, status: SafekeeperTimelineStatus): boolean {
    const { storable } = this.options;
    const before = storable(context.status);
    return judged.pending?.isUnannounced === true
      ? needsStatusUpdate(before, storable({ ...status, recovery: undefined, fence: undefined }), true)
      : needsStatusUpdate(before, storable(status), isTransientProgress(judged));
  }

  /**
   * Writes the status. If the API server refuses the write, the status is kept in memory instead. A missing permission, or an admission
   * webhook that is down, must not stop a recovery.
   */
  private async write(
    { cluster, tracking }: ReconcileContext,
    object: SafekeeperTimeline,
    status: SafekeeperTimelineStatus,
    signal: AbortSignal,
  ): Promise<void> {
    const { statusWriter, events, clock } = this.options;
    try {
      await statusWriter.write(object, status, signal);
      tracking.noteRefusal(undefined);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      const message = `The API server refuses the status of this timeline. The operator keeps the status in memory, and will try again. The error was: ${describeError(error)}`;
      if (tracking.refused === undefined) events.record(object, { type: 'Warning', reason: 'InternalError', message });
      const { min, each, max } = REFUSED_RETRY_MS;
      const delayMs = Math.min(max, Math.max(min, cluster.trackings.size * each));
      tracking.noteRefusal({ status, againMs: clock.monotonicMs() + delayMs });
    }
  }

  private reportOnCluster(context: ReconcileContext, { previous, verdict }: Judged, outcome: Outcome): void {
    const { cluster, record, tracking } = context;
    const object = this.options.clusterObject(cluster.key);
    if (object === undefined || (!verdict.isRemarkable && outcome.kind !== 'Settled')) return;
    const events = newEvents(previous?.isRemarkable === true ? previous : {}, verdict, outcome, tracking);
    const about = isPartOfMassLoss(cluster, verdict) ? undefined : object;
    this.announce(about, correlation(context), events, `Timeline ${record.name.key}: `);
  }

  /** Logs and counts the events. If `object` is given, also sends them as Kubernetes events about that object. */
  private announce(
    object: KubeObject | undefined,
    fields: object,
    news: readonly (OutcomeEvent | undefined)[],
    prefix = '',
  ): void {
    const { events, metrics, log } = this.options;
    for (const event of news) {
      if (event === undefined) continue;
      if (object !== undefined) events.record(object, { ...event, message: prefix + event.message });
      metrics.outcomes.inc({ reason: event.reason });
      log.info({ ...fields, reason: event.reason, detail: event.message }, 'Timeline changed');
    }
  }
}

/** The events to send after a reconcile: one if a recovery has just failed, and one if the timeline's outcome has changed. */
function newEvents(
  before: Reported,
  after: Reported,
  outcome: Outcome,
  tracking?: Readonly<Tracking>,
): (OutcomeEvent | undefined)[] {
  const condition = ({ conditions }: Reported, type: ConditionType) => conditions?.find((each) => each.type === type);
  const changed = (...types: ConditionType[]) =>
    types.some((type) => condition(before, type)?.reason !== condition(after, type)?.reason);
  const wasReady = condition(before, 'Ready')?.status;
  const failed = tracking?.ended.some((entry) => entry.outcome === 'Failed') === true ? tracking.failed : undefined;
  // While a timeline waits, send an event only when the reason of Ready or Stalled changes, not for each stage of the
  // wait.
  const isNew =
    outcome.kind === 'Wait' || outcome.kind === 'Queued'
      ? changed('Ready', 'Stalled')
      : changed('Ready', 'Reconciling', 'Stalled') || before.proposal?.id !== after.proposal?.id;
  return [
    failed === undefined ? undefined : eventOf({ kind: 'Failed', failed }, wasReady),
    isNew ? eventOf(outcome, wasReady) : undefined,
  ];
}

/** Whether the API server would refuse the write again. Throttling and a conflict with a newer version do not count. */
function isRefusal(error: unknown): boolean {
  if (!(error instanceof KubeApiError)) return false;
  return [400, 403, 413, 422].includes(error.code) || (error.code === 500 && error.message.includes('webhook'));
}
