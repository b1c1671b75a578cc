import type { ObjectKey } from '../../kube/object.ts';
import type { ReconcileResult } from '../../kube/queue/controller.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { splitTimelineKey } from '../state/timeline-keys.ts';
import { describeUnexpected, isUnexpected } from '../unexpected.ts';
import { takeRecoveryResult } from './ended.ts';
import { Executor, type ExecutorOptions } from './executor.ts';
import { judge } from './judge.ts';
import { observe } from './observe.ts';
import { nextReconcileMs } from './requeue.ts';
import { plan } from './plan.ts';
import { Reporter, type ReporterOptions } from './report.ts';
import { byPrecedence } from './siblings.ts';
import { UnmanagedObjects, type UnmanagedObjectsOptions } from './unmanaged-objects.ts';
import { contextOf } from './context.ts';

export interface TimelineReconcilerOptions
  extends ReporterOptions,
    UnmanagedObjectsOptions,
    Omit<ExecutorOptions, 'metrics'> {
  /** Called when a reconcile has changed what the cluster's `TimelineTable` says about a timeline. */
  readonly onChanged: (cluster: ObjectKey, hasLostRedundancy: boolean) => void;
}

/**
 * Reconciles every timeline, whether or not it has a SafekeeperTimeline. A reconcile is short; recoveries and migrations run in the
 * background.
 */
export class TimelineReconciler {
  readonly executor: Executor;
  readonly unmanaged: UnmanagedObjects;
  private readonly options: TimelineReconcilerOptions;
  private readonly reporter: Reporter;

  constructor(options: TimelineReconcilerOptions) {
    this.options = options;
    this.executor = new Executor(options);
    this.reporter = new Reporter(options);
    this.unmanaged = new UnmanagedObjects(options, this.reporter);
  }

  readonly reconcile = async (key: ObjectKey, signal: AbortSignal): Promise<ReconcileResult> => {
    const entry = this.options.registry.get(splitTimelineKey(key).clusterKey);
    const timelineMs = entry?.kind === 'Usable' ? await this.reconcileTimeline(key, entry.cluster, signal) : Infinity;
    const delayMs = Math.min(timelineMs, await this.unmanaged.report(key, signal));
    return delayMs === Infinity ? { kind: 'Done' } : { kind: 'RequeueAfter', delayMs };
  };

  /** Returns the time in ms until the next reconcile. */
  private async reconcileTimeline(key: ObjectKey, cluster: ClusterRuntime, signal: AbortSignal): Promise<number> {
    const {
      executor,
      reporter,
      options: { objects, clock },
    } = this;
    const { name } = splitTimelineKey(key);
    using check = cluster.schedule.begin(name);
    using _changes = this.announceChanges(cluster, name);
    const context = contextOf(key, cluster, byPrecedence(objects.byIndex('timeline', key)), clock);
    if (context === undefined) return Infinity;
    const ended = takeRecoveryResult(context);
    if (ended !== undefined) reporter.reportEnd(context, ended);
    executor.supervise(context);

    const observed = await observe(context, ended, check, signal);
    const decision = plan(observed);
    const acted = await executor.act(observed, decision, signal);
    using longWork = executor.hold(context, acted);
    const judged = judge(observed, acted);
    await reporter.report(context, judged, signal);
    longWork.start();
    return nextReconcileMs(context, judged);
  }

  /**
   * Requests an update of the cluster's status if a reconcile changes what the operator knows about the timeline. Call it when the
   * reconcile begins, and dispose the result when the reconcile ends.
   */
  private announceChanges({ key, timelines }: ClusterRuntime, name: string): Disposable {
    const read = () => {
      const record = timelines.get(name);
      return [record?.verdict, record?.memberFacts, record?.isStale, record?.object?.isStored] as const;
    };
    const before = read();
    const announce = () => {
      const after = read();
      const hasFewer = after[0]?.isObsolete === false && after[0].witnesses.length < (before[0]?.witnesses.length ?? 0);
      if (after.some((part, at) => part !== before[at])) this.options.onChanged(key, hasFewer);
    };
    return { [Symbol.dispose]: announce };
  }

  /** Handles an unexpected failure of a reconcile. */
  readonly reportUnexpected = async (key: ObjectKey, error: unknown, signal: AbortSignal): Promise<void> => {
    const { registry, objects, clusterObject, events, clock } = this.options;
    const { clusterKey, name } = splitTimelineKey(key);
    if (isUnexpected(error)) registry.timelinesOf(clusterKey)?.get(name)?.invalidateVerdict(clock.monotonicMs());
    const [object] = byPrecedence(objects.byIndex('timeline', key));
    const message = describeUnexpected(
      error,
      `${object === undefined ? `timeline ${name}` : 'this timeline'} is not healed`,
    );
    const problem = { kind: 'Problem', reason: 'InternalError', message } as const;
    // Fall back to an event, because the API server may be refusing status writes.
    const isReported =
      object !== undefined &&
      (await this.reporter.reportUnread(object, problem, signal).then(
        () => true,
        () => false,
      ));
    const about = object ?? clusterObject(clusterKey);
    if (!isReported && about !== undefined) events.record(about, { type: 'Warning', reason: 'InternalError', message });
  };
}
