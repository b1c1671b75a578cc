import type { SafekeeperCluster } from '../../api/resources.ts';
import type { Clock } from '../../base/clock.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { ReconcileResult } from '../../kube/queue/controller.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import type { Store } from '../../kube/watching/store.ts';
import type { ClusterRegistry } from '../state/registry.ts';
import type { ClusterReporter } from './report.ts';
import { buildClusterStatus } from './status.ts';

export interface ClusterSummaryOptions {
  readonly clusters: Pick<Store<SafekeeperCluster>, 'get'>;
  readonly registry: ClusterRegistry;
  readonly reporter: Pick<ClusterReporter, 'report'>;
  readonly clock: Clock;
}

/** The earliest monotonic times at which a cluster's status may be updated again: for a routine update, and for an urgent one. */
interface Turns {
  readonly routineMs: number;
  readonly urgentMs: number;
}

const INTERVAL_MIN_MS = 1_000;
/** The operator spends at most these fractions of its time on building a cluster's status: one for routine updates, one for urgent ones. */
const ROUTINE_SHARE_MAX = 1 / 100;
const URGENT_SHARE_MAX = 1 / 20;
/**
 * While timelines change, the cluster's status is updated at least this often, so that people see current figures. The interval is longer
 * only if building the status is so slow that it would take more than the fraction `URGENT_SHARE_MAX` of the operator's time.
 */
const ROUTINE_INTERVAL_MS = 10_000;

/**
 * Updates a cluster's status when its timelines change between two scans. When a timeline loses redundancy, the update is urgent, because
 * evictions of safekeeper pods are blocked only once the status shows the loss. Urgent updates have their own rate limit.
 */
export class ClusterSummary {
  private readonly options: ClusterSummaryOptions;
  private readonly turns = new Map<ObjectKey, Turns>();
  /** Clusters with a timeline that has lost redundancy since the last update. */
  private readonly urgent = new Set<ObjectKey>();

  constructor(options: ClusterSummaryOptions) {
    this.options = options;
  }

  /**
   * Marks the cluster's next update as urgent, after a timeline has lost redundancy. The caller still has to enqueue
   * the cluster.
   */
  readonly prioritize = (cluster: ObjectKey): void => {
    this.urgent.add(cluster);
  };

  /** Time in ms until the cluster's next update may begin. */
  waitMs(key: ObjectKey): number {
    const turns = this.turns.get(key);
    if (turns === undefined) return 0;
    const atMs = this.urgent.has(key) ? Math.min(turns.urgentMs, turns.routineMs) : turns.routineMs;
    return atMs - this.options.clock.monotonicMs();
  }

  readonly reconcile = async (key: ObjectKey, signal: AbortSignal): Promise<ReconcileResult> => {
    const { clusters, registry, reporter, clock } = this.options;
    const [object, entry] = [clusters.get(key), registry.get(key)];
    // Leave a status with `InternalError` alone, because only a complete reconcile can show that the error is over.
    const isBroken = findCondition(object?.status?.conditions, 'Ready')?.reason === 'InternalError';
    if (object === undefined || entry?.kind !== 'Usable' || isBroken) {
      this.turns.delete(key);
      this.urgent.delete(key);
      return { kind: 'Done' };
    }
    const startedMs = clock.monotonicMs();
    const isUrgent = this.urgent.has(key);
    const waitMs = this.waitMs(key);
    if (waitMs > 0) return { kind: 'RequeueAfter', delayMs: waitMs };
    const { cluster } = entry;
    if (!isUrgent && cluster.schedule.isSettling) return { kind: 'RequeueAfter', delayMs: INTERVAL_MIN_MS };
    this.urgent.delete(key);
    const status = buildClusterStatus(object, cluster, clock.wallTimeMs());
    const tookMs = clock.monotonicMs() - startedMs;
    const urgentPauseMs = Math.max(INTERVAL_MIN_MS, tookMs / URGENT_SHARE_MAX);
    const routinePauseMs = Math.max(urgentPauseMs, Math.min(ROUTINE_INTERVAL_MS, tookMs / ROUTINE_SHARE_MAX));
    this.turns.set(key, {
      routineMs: startedMs + routinePauseMs,
      urgentMs: isUrgent ? startedMs + urgentPauseMs : (this.turns.get(key)?.urgentMs ?? startedMs),
    });
    try {
      await reporter.report(object, status, signal);
    } catch (error) {
      if (isUrgent) this.urgent.add(key);
      throw error;
    }
    return { kind: 'Done' };
  };
}
