import type { OperatorLease, SafekeeperClusterStatus } from '../api/cluster-status.ts';
import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../api/resources.ts';
import type { SafekeeperTimelineStatus } from '../api/timeline-status.ts';
import type { OpenHttp } from '../http/renewable-client.ts';
import { Controller } from '../kube/queue/controller.ts';
import { DefinitionGaps } from '../kube/reporting/definition-gaps.ts';
import type { EventRecorder } from '../kube/reporting/events.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import { keyOf, nameOf, type ObjectKey, objectKey } from '../kube/object.ts';
import { Reflector } from '../kube/watching/reflector.ts';
import type { Change } from '../kube/watching/store.ts';
import type { Runtime } from '../kube/runtime.ts';
import { intentChanged, type Source, watches } from '../kube/queue/source.ts';
import { StatusWriter } from '../kube/reporting/status-writer.ts';
import type { Registry } from '../observability/metrics.ts';
import { createOperatorMetrics } from '../observability/operator-metrics.ts';
import { ClusterRegistry } from './cluster/cluster-runtime.ts';
import { ClusterReconciler } from './cluster/reconcile.ts';
import { ClusterReporter } from './cluster/report.ts';
import { scannedCluster } from './cluster/scanned-cluster.ts';
import { ClusterSummary } from './cluster/summary.ts';
import { observeCluster, timelineObserver } from './observed-objects.ts';
import { LEFTOVERS, ProtectionReconciler } from './protection/reconcile.ts';
import type { WebhookEndpoint } from './protection/webhook/registration.ts';
import { stillHolds } from './still-holds.ts';
import { RefusedStatuses } from './refused-statuses.ts';
import { isKept, type TimelineIndex, TimelineObjects } from './timeline-objects.ts';
import { checkTimeline } from './timeline/check-timeline.ts';
import { sharedClusters, unlessGone } from './timeline/objection.ts';
import { TimelineReconciler } from './timeline/reconcile.ts';
import { timelineIdentity } from './timeline/resource.ts';
import { reportingErrors } from './unexpected.ts';

export interface RunControllersOptions {
  readonly client: KubeClient;
  readonly events: EventRecorder;
  readonly runtime: Runtime;
  /** Opens connections to safekeepers. */
  readonly openHttp: OpenHttp;
  /** Registry for the controllers' own metrics; use a new one for each run. */
  readonly registry: Registry;
  /** Undefined for all namespaces. */
  readonly namespace: string | undefined;
  /** Whether no other operator can be leading. */
  readonly isLeading: () => boolean;
  /** Shows others that the controllers run; undefined without one. */
  readonly lease?: OperatorLease | undefined;
  /** Undefined when this operator serves none. */
  readonly webhook?: WebhookEndpoint | undefined;
  /** Called when both caches are filled. */
  readonly onSynced?: () => void;
}

const CLUSTER_WORKERS = 4;
const TIMELINE_WORKERS = 32;
const CLUSTER_RECONCILE_TIMEOUT_MS = 120_000;
const TIMELINE_RECONCILE_TIMEOUT_MS = 180_000;
/** Running reconciles end at once, because the next leader must not wait for this process. */
const DRAIN_TIMEOUT_MS = 0;
/** Everything is reconciled soon after the API server is back, however long it was away. */
const RETRY_DELAY_MAX_MS = 30_000;

/**
 * Runs both controllers until `drain` (an orderly stop) or `signal` (loss of leadership) is aborted. Both cancel
 * running recoveries, which the next leader plans again.
 */
export async function runControllers(
  options: RunControllersOptions,
  drain: AbortSignal,
  signal: AbortSignal,
): Promise<void> {
  const { client, runtime, events, openHttp } = options;
  const selection = options.namespace === undefined ? {} : { namespace: options.namespace };
  const clusters = new Reflector<SafekeeperCluster, never>({ client, runtime, type: CLUSTER_RESOURCE, selection });
  const indexes = {
    identity: timelineIdentity,
    cluster: (timeline: SafekeeperTimeline) => [clusterKeyOf(timeline)],
  };
  const timelines = new Reflector<SafekeeperTimeline, TimelineIndex>({
    client,
    runtime,
    type: TIMELINE_RESOURCE,
    selection,
    indexes,
  });
  const refused = new RefusedStatuses(runtime.clock, events);
  const objects = new TimelineObjects(refused.over(timelines.store), indexes);
  await using registry = new ClusterRegistry();
  const observeTimeline = timelineObserver();
  const metrics = createOperatorMetrics(options.registry, {
    timelines: () => map(objects.values(map(timelines.store.values(), refused.complete)), observeTimeline),
    clusters: () => map(clusters.store.values(), observeCluster),
    scans: () => registry.scans(),
    runningRecoveries: () => timelineReconciler.runningCount,
  });
  const stop = AbortSignal.any([drain, signal]);
  const shared = { events, clock: runtime.clock, log: runtime.log };

  const gaps = {
    clusters: new DefinitionGaps(CLUSTER_RESOURCE, runtime.clock, runtime.log),
    timelines: new DefinitionGaps(TIMELINE_RESOURCE, runtime.clock, runtime.log),
  };

  /** Objects of the same timeline: all but the oldest are duplicates. */
  const withSiblings = (timeline: SafekeeperTimeline) => {
    const siblings = timelineIdentity(timeline).flatMap((identity) => [
      ...timelines.store.byIndex('identity', identity),
      ...objects.keptUnder('identity', identity),
    ]);
    return [timeline, ...siblings].map(keyOf);
  };
  const readTimeline = objects.reader(async ({ metadata }, stopped) =>
    refused.complete(await client.get(TIMELINE_RESOURCE, metadata, stopped)),
  );
  const timelineReconciler: TimelineReconciler = new TimelineReconciler({
    ...shared,
    metrics,
    events: {
      // Events of timelines without an object go to their cluster.
      record: (about, note) => {
        const timeline = about as SafekeeperTimeline;
        if (!isKept(timeline)) return events.record(about, note);
        const cluster = clusters.store.get(clusterKeyOf(timeline));
        const { tenantId, timelineId } = timeline.spec;
        if (cluster === undefined) return;
        events.record(cluster, { ...note, message: `Timeline ${tenantId}/${timelineId}: ${note.message}` });
      },
    },
    timelines: objects,
    clusterExists: (key) => clusters.store.get(key) !== undefined,
    clusters: registry,
    statusDueAfterMs: refused.dueAfterMs,
    storable: (status) => gaps.timelines.without(status),
    statusWriter: objects.writer(
      refused.writer(
        new StatusWriter<SafekeeperTimelineStatus, SafekeeperTimeline>({
          client,
          type: TIMELINE_RESOURCE,
          reflector: timelines,
          fieldManager: 'safekeeper-operator-timeline',
          stillHolds,
          gaps: gaps.timelines,
        }),
      ),
    ),
    random: runtime.random,
    isLeading: options.isLeading,
    current: {
      timeline: (timeline, stopped) => unlessGone(readTimeline(timeline, stopped)),
      cluster: sharedClusters(
        (key, stopped) => client.get<SafekeeperCluster>(CLUSTER_RESOURCE, nameOf(key), stopped),
        runtime.clock,
      ),
    },
    enqueue: (key) => timelineController.enqueue(key, 'user'),
    onChanged: (cluster, hasLostRedundancy) => {
      if (hasLostRedundancy) summary.hurry(cluster);
      summaryController.enqueue(cluster, 'routine');
    },
    signal: stop,
  });
  const protection: ProtectionReconciler = new ProtectionReconciler({
    ...shared,
    client,
    metrics,
    stop,
    webhook: options.webhook,
    namespace: options.namespace,
    isLeading: options.isLeading,
    clusters: clusters.store,
    scanned: (key) => scannedCluster(registry.get(key), objects.byIndex('cluster', key)),
    enqueue: {
      protection: (key) => protectionController.enqueue(key, 'user'),
      scan: (key) => clusterController.enqueue(key, 'user'),
      status: (key) => summaryController.enqueue(key, 'routine'),
    },
  });
  const protectionController = new Controller({
    name: 'protection',
    runtime,
    sources: [watches(clusters, (cluster) => [keyOf(cluster)], { when: intentChanged })],
    reconcile: protection.reconcile,
    retryDelayMaxMs: RETRY_DELAY_MAX_MS,
    workerCount: CLUSTER_WORKERS,
    drainTimeoutMs: DRAIN_TIMEOUT_MS,
    reconcileTimeoutMs: CLUSTER_RECONCILE_TIMEOUT_MS,
  });
  protectionController.enqueue(LEFTOVERS, 'routine');
  const clusterReporter = new ClusterReporter({
    ...shared,
    complete: protection.complete,
    lease: options.lease,
    outdated: () => gaps.clusters.problem ?? gaps.timelines.problem,
    storable: (status) => gaps.clusters.without(status),
    statusWriter: new StatusWriter<SafekeeperClusterStatus, SafekeeperCluster>({
      client,
      type: CLUSTER_RESOURCE,
      reflector: clusters,
      fieldManager: 'safekeeper-operator-cluster',
      stillHolds,
      gaps: gaps.clusters,
    }),
  });
  const cached = { ...shared, clusters: clusters.store, timelines: objects, registry, reporter: clusterReporter };
  const clusterReconciler = new ClusterReconciler({
    ...cached,
    metrics,
    client,
    openHttp,
    random: runtime.random,
    checkTimeline: (cluster, timeline, stopped) => checkTimeline(cluster, timeline, runtime.clock, stopped),
    enqueueTimeline: (key, priority) => timelineController.enqueue(key, priority),
  });
  const needsReconcile = (change: Change<SafekeeperTimeline>) =>
    change.kind === 'Added' && change.listed ? !timelineReconciler.isLeftToScan(change.object) : intentChanged(change);
  const timelineController: Controller = new Controller({
    name: 'timeline',
    runtime,
    // Otherwise a cluster that is not listed yet would look like a missing one.
    sources: [watches(timelines, withSiblings, { when: needsReconcile }), onlySynced(clusters)],
    reconcile: reportingErrors(timelineReconciler.reconcile, {
      controller: 'timeline',
      metrics,
      clock: runtime.clock,
      report: timelineReconciler.reportUnexpected,
    }),
    retryDelayMaxMs: RETRY_DELAY_MAX_MS,
    workerCount: TIMELINE_WORKERS,
    drainTimeoutMs: DRAIN_TIMEOUT_MS,
    reconcileTimeoutMs: TIMELINE_RECONCILE_TIMEOUT_MS,
  });
  const clusterController = new Controller({
    name: 'cluster',
    runtime,
    // A cluster's first reconcile enqueues its timelines, so these must be listed before.
    sources: [watches(clusters, (cluster) => [keyOf(cluster)], { when: intentChanged }), onlySynced(timelines)],
    reconcile: reportingErrors(clusterReconciler.reconcile, {
      controller: 'cluster',
      metrics,
      clock: runtime.clock,
      report: clusterReconciler.reportUnexpected,
    }),
    retryDelayMaxMs: RETRY_DELAY_MAX_MS,
    workerCount: CLUSTER_WORKERS,
    drainTimeoutMs: DRAIN_TIMEOUT_MS,
    reconcileTimeoutMs: CLUSTER_RECONCILE_TIMEOUT_MS,
  });
  const summary = new ClusterSummary(cached);
  const summaryController = new Controller({
    name: 'summary',
    runtime,
    sources: [],
    reconcile: summary.reconcile,
    retryDelayMaxMs: RETRY_DELAY_MAX_MS,
    workerCount: 1,
    drainTimeoutMs: DRAIN_TIMEOUT_MS,
    reconcileTimeoutMs: CLUSTER_RECONCILE_TIMEOUT_MS,
  });
  const synced = Promise.all([clusters.store.waitForSync(), timelines.store.waitForSync()]);
  void synced.then(() => options.onSynced?.());
  await Promise.all([
    clusters.run(stop),
    timelines.run(stop),
    clusterController.run(drain, signal),
    timelineController.run(drain, signal),
    summaryController.run(drain, signal),
    protectionController.run(drain, signal),
  ]);
  await timelineReconciler.settled();
}

function clusterKeyOf({ metadata, spec }: SafekeeperTimeline): ObjectKey {
  return objectKey({ namespace: metadata.namespace, name: spec.clusterRef.name });
}

function* map<From, To>(items: Iterable<From>, to: (item: From) => To): Generator<To> {
  for (const item of items) yield to(item);
}

/** Makes a controller wait for a cache that it reads, without reacting to its changes. */
function onlySynced({ store }: { readonly store: Pick<Source, 'hasSynced' | 'waitForSync'> }): Source {
  return {
    hasSynced: () => store.hasSynced(),
    waitForSync: () => store.waitForSync(),
    start: () => ({ [Symbol.dispose]: () => undefined }),
  };
}
