import { CLUSTER_NAMES, isMadeByInventory, labels } from '../../api/names.ts';
import { parseTimelineSpec } from '../../api/parse.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { didYouMean, nearNames } from '../../base/near-names.ts';
import type { Outcome, ResourceProblem } from '../../domain/conditions/conditions.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { ClusterRegistry } from '../state/registry.ts';
import { judgeTerminating } from '../terminating.ts';
import { clusterKeyOf, timelineIdOf, timelineKeyOf, type TimelineStore } from '../state/timeline-keys.ts';
import { BLOCKED_RECHECK_MS } from './requeue.ts';
import type { Reporter, ReporterOptions } from './report.ts';
import { byPrecedence } from './siblings.ts';

export interface UnmanagedObjectsOptions extends Pick<ReporterOptions, 'clusterObject' | 'inventory' | 'clock'> {
  readonly objects: TimelineStore;
  readonly registry: ClusterRegistry;
  readonly enqueue: (key: ObjectKey) => void;
  readonly signal: AbortSignal;
}

/**
 * If a cluster's first scan takes longer than this, the statuses of its SafekeeperTimelines say that the operator is waiting for the scan.
 * A shorter wait is normal: with 100,000 timelines, merely listing them takes seconds.
 */
const FIRST_SCAN_TIMEOUT_MS = 10_000;
/**
 * How long Kubernetes' garbage collector gets to delete the SafekeeperTimelines of a deleted cluster. After this time the operator reports
 * `ClusterNotFound` on the objects that are left.
 */
const COLLECTION_TIMEOUT_MS = 60_000;

/** Handles the SafekeeperTimelines that the operator does not use: duplicates, those being deleted, and those without a usable cluster. */
export class UnmanagedObjects {
  private readonly options: UnmanagedObjectsOptions;
  private readonly reporter: Reporter;
  /** For each cluster that is missing or not scanned yet: the monotonic time in ms at which an object first had to wait for it. */
  private readonly awaited = new Map<ObjectKey, number>();

  constructor(options: UnmanagedObjectsOptions, reporter: Reporter) {
    this.options = options;
    this.reporter = reporter;
  }

  /**
   * Writes into each unused SafekeeperTimeline of this timeline why the operator does not use that object. Returns the time in ms until the
   * objects are checked again.
   */
  async report(key: ObjectKey, signal: AbortSignal): Promise<number> {
    const objects = this.options.objects.byIndex('timeline', key);
    const [leading] = byPrecedence(objects);
    let delayMs = Infinity;
    for (const object of objects) {
      const found = await this.judge(object, leading, signal);
      if (typeof found !== 'number') await this.reporter.reportUnread(object, found, signal);
      delayMs = Math.min(delayMs, typeof found === 'number' ? found : BLOCKED_RECHECK_MS);
    }
    return delayMs;
  }

  /**
   * Whether the object's reconcile can wait for the first scan of its cluster, which enqueues the object anyway. That saves one reconcile
   * per object when the operator starts. This method also starts a timer: if the scan takes too long, the cluster's objects are enqueued
   * without it, so that their statuses can report the delay.
   */
  isHandledByScan(object: SafekeeperTimeline): boolean {
    const { registry, clusterObject, objects, enqueue, clock, signal } = this.options;
    const cluster = clusterKeyOf(object);
    if (registry.get(cluster) !== undefined || clusterObject(cluster) === undefined) return false;
    if (this.awaited.has(cluster)) return true;
    const enqueueAll = () => {
      if (registry.get(cluster) === undefined)
        for (const each of objects.byIndex('cluster', cluster)) enqueue(timelineKeyOf(each));
    };
    clock.sleep(this.remainingMs(cluster, FIRST_SCAN_TIMEOUT_MS), signal).then(enqueueAll, () => undefined);
    return true;
  }

  /** Returns the problem to report for the object, or else the time in ms after which to check it again. */
  // oxlint-disable-next-line complexity
  private async judge(
    object: SafekeeperTimeline,
    leading: SafekeeperTimeline | undefined,
    signal: AbortSignal,
  ): Promise<Outcome | number> {
    const { registry, clusterObject, inventory, clock } = this.options;
    const deletion = judgeTerminating(object, clock);
    if (deletion?.kind === 'Expected') return deletion.afterMs;
    if (deletion !== undefined) return leading === undefined ? problem('BeingDeleted', deletion.message) : Infinity;
    const cluster = clusterKeyOf(object);
    const entry = registry.get(cluster);
    if (entry !== undefined) this.awaited.delete(cluster);
    else if (clusterObject(cluster) !== undefined) {
      return object.status?.conditions === undefined
        ? this.remainingMs(cluster, FIRST_SCAN_TIMEOUT_MS) || { kind: 'Observing' }
        : Infinity;
    }
    if (entry?.kind === 'Usable' && object === leading && timelineIdOf(object) !== undefined) return Infinity;
    const spec = parseTimelineSpec(object);
    if (!spec.ok) return problem('InvalidSpec', spec.error.message);
    if (leading !== undefined && object !== leading) {
      if (!isMadeByInventory(object.metadata.labels) || isMadeByInventory(leading.metadata.labels)) {
        return {
          ...problem('Duplicate', `${leading.metadata.name} already manages this timeline. Delete one of the two.`),
          remedy: 'DeleteObject',
        };
      }
      // A person has created an object for the same timeline, so remove the one that the operator created.
      if (entry?.kind === 'Usable' && leading.status?.replicas !== undefined)
        await inventory.remove(object, entry.cluster, signal);
      return BLOCKED_RECHECK_MS;
    }
    if (entry?.kind === 'Unusable')
      return problem(entry.reason, `SafekeeperCluster ${spec.value.clusterName}: ${entry.message}`);
    // If the cluster is gone and owns this object, raise no alarm: the garbage collector is about to delete the object.
    const isOwned = object.metadata.ownerReferences?.some(
      ({ kind, name }) => kind === CLUSTER_NAMES.kind && name === spec.value.clusterName,
    );
    return (isOwned === true && this.remainingMs(cluster, COLLECTION_TIMEOUT_MS)) || this.clusterNotFound(object);
  }

  private clusterNotFound({
    metadata,
    spec: {
      clusterRef: { name },
    },
  }: SafekeeperTimeline): Outcome {
    const { namespace } = metadata;
    const meant = didYouMean(nearNames(name, this.options.registry.namesIn(namespace)));
    const missing = (otherwise: string) =>
      problem(
        'ClusterNotFound',
        `SafekeeperCluster ${name} does not exist in namespace ${namespace}${meant}. Create it, or ${otherwise}.`,
      );
    // If the operator created this SafekeeperTimeline, advise a person to delete all SafekeeperTimelines of the missing cluster. The
    // garbage collector has left these objects, probably because a backup tool has restored them without their owner references.
    return isMadeByInventory(metadata.labels)
      ? {
          ...missing('delete all SafekeeperTimelines that the operator created for that cluster'),
          cause: { kind: 'ClusterGone', selector: `${labels.cluster}=${name}` },
        }
      : { ...missing('create the object again with the right clusterRef'), remedy: 'DeleteObject' };
  }

  /** How much of `totalMs` remains, counted from when an object first waited for this cluster. */
  private remainingMs(cluster: ObjectKey, totalMs: number): number {
    const nowMs = this.options.clock.monotonicMs();
    const sinceMs = this.awaited.get(cluster) ?? nowMs;
    this.awaited.set(cluster, sinceMs);
    return Math.max(0, sinceMs + totalMs - nowMs);
  }
}

function problem(reason: ResourceProblem, message: string) {
  return { kind: 'Problem', reason, message } as const;
}
