import type { OperatorLease, SafekeeperClusterStatus } from '../api/cluster-status.ts';
import { CLUSTER_RESOURCE, isMadeByInventory, TIMELINE_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../api/resources.ts';
import type { SafekeeperTimelineStatus } from '../api/timeline-status.ts';
import type { OpenHttp } from '../http/renewable-client.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import { keyOf, nameOf, type ObjectKey } from '../kube/object.ts';
import { Controller } from '../kube/queue/controller.ts';
import { intentChanged, type Source, watches } from '../kube/queue/source.ts';
import { CrdGaps } from '../kube/reporting/crd-gaps.ts';
import type { EventRecorder } from '../kube/reporting/events.ts';
import { StatusWriter } from '../kube/reporting/status-writer.ts';
import type { Runtime } from '../kube/runtime.ts';
import { Reflector } from '../kube/watching/reflector.ts';
import type { Change } from '../kube/watching/store.ts';
import type { Registry } from '../observability/metrics.ts';
import { createOperatorMetrics } from '../observability/operator-metrics.ts';
import { Ledgers } from './cluster/ledgers.ts';
import { ClusterReconciler } from './cluster/reconcile.ts';
import { ClusterRegistry } from './state/registry.ts';
import { ClusterReporter } from './cluster/report.ts';
import { scannedCluster } from './cluster/scanned-cluster.ts';
import { ClusterSummary } from './cluster/summary.ts';
import { observeCluster, observeScans, observeTimelines } from './observed-objects.ts';
import { LEFTOVERS, ProtectionReconciler } from '../protection/reconcile.ts';
import type { WebhookEndpoint } from '../protection/webhook/registration.ts';
import { isUpToDate } from '../api/up-to-date.ts';
import type { PodChange } from './access/discovery/pod-watch.ts';
import { TIMELINE_INDEXES, timelineKeyOf } from './state/timeline-keys.ts';
import { sharedClusters, unlessGone } from './timeline/stale-input.ts';
import { InventoryObjects } from './timeline/objects.ts';
import { TimelineReconciler } from './timeline/reconcile.ts';
import { reportingErrors } from './unexpected.ts';

export interface RunControllersOptions {
  readonly client: KubeClient;
  readonly events: EventRecorder;
  readonly runtime: Runtime;
  /** Opens connections to safekeepers. */
  readonly openHttp: OpenHttp;
  /** Registry for the controllers' own metrics; use a new one for each run. */
  readonly registry: Registry;
  /** The namespace to watch; undefined to watch all. */
  readonly namespace: string | undefined;
  /** Whether this operator is certain to be the only leader. */
  readonly isLeading: () => boolean;
  /** The leader-election Lease, if enabled. */
  readonly lease?: OperatorLease | undefined;
  /** Undefined if this operator serves no webhook. */
  readonly webhook?: WebhookEndpoint | undefined;
  /** Called when the caches of SafekeeperClusters and SafekeeperTimelines are filled. */
  readonly onSynced?: () => void;
}

const CLUSTER_WORKERS = 4;
const TIMELINE_WORKERS = 32;
const CLUSTER_RECONCILE_TIMEOUT_MS = 120_000;
const TIMELINE_RECONCILE_TIMEOUT_MS = 180_000;
/**
 * At shutdown, running reconciles are cancelled at once, because the next leader must not have to wait for this
 * process.
 */
const DRAIN_TIMEOUT_MS = 0;
/**
 * The longest delay before a failed reconcile is retried. Even after a long outage of the API server, everything is reconciled within this
 * time of the server's return.
 */
const RETRY_DELAY_MAX_MS = 30_000;

/**
 * Runs the controllers until `drain` (an orderly stop) or `signal` (loss of leadership) is aborted. In both cases the running recoveries
 * are cancelled, and the next leader plans them again.
 */
export async function runControllers(
  options: RunControllersOptions,
  drain: AbortSignal,
  signal: AbortSignal,
): Promise<void> {
  const { client, runtime, events, openHttp } = options;
  const selection = options.namespace === undefined ? {} : { namespace: options.namespace };
  const clusters = new Reflector<SafekeeperCluster, never>({ client, runtime, type: CLUSTER_RESOURCE, selection });
  const timelines = new Reflector<SafekeeperTimeline, keyof typeof TIMELINE_INDEXES>({
    client,
    runtime,
    type: TIMELINE_RESOURCE,
    selection,
    indexes: TIMELINE_INDEXES,
  });
  const objects = timelines.store;
  const inventory = new InventoryObjects({ client, cache: timelines, log: runtime.log });
  await using registry = new ClusterRegistry();
  const metrics = createOperatorMetrics(options.registry, {
    timelines: () => observeTimelines(registry, objects.values()),
    clusters: () => [...clusters.store.values()].map(observeCluster),
    scans: () => observeScans(registry),
    runningRecoveries: () => timelineReconciler.executor.runningCount,
  });
  const stop = AbortSignal.any([drain, signal]);
  const shared = { events, clock: runtime.clock, log: runtime.log };

  const gaps = {
    clusters: new CrdGaps(CLUSTER_RESOURCE, runtime.clock, runtime.log),
    timelines: new CrdGaps(TIMELINE_RESOURCE, runtime.clock, runtime.log),
  };

  const timelineReconciler: TimelineReconciler = new TimelineReconciler({
    ...shared,
    metrics,
    objects,
    inventory,
    registry,
    clusterObject: (key) => clusters.store.get(key),
    storable: (status) => gaps.timelines.without(status),
    statusWriter: new StatusWriter<SafekeeperTimelineStatus, SafekeeperTimeline>({
      client,
      type: TIMELINE_RESOURCE,
      reflector: timelines,
      fieldManager: 'safekeeper-operator-timeline',
      isUpToDate,
      gaps: gaps.timelines,
    }),
    random: runtime.random,
    isLeading: options.isLeading,
    current: {
      timeline: ({ metadata }, stopped) =>
        unlessGone(client.get<SafekeeperTimeline>(TIMELINE_RESOURCE, metadata, stopped)),
      cluster: sharedClusters(
        (key, stopped) => client.get<SafekeeperCluster>(CLUSTER_RESOURCE, nameOf(key), stopped),
        runtime.clock,
      ),
    },
    enqueue: (key) => timelineController.enqueue(key, 'user'),
    onChanged: (cluster, hasLostRedundancy) => {
      if (hasLostRedundancy) summary.prioritize(cluster);
      summaryController.enqueue(cluster, 'routine', summary.waitMs(cluster));
      protection.noteChange(cluster);
    },
    signal: stop,
  });
  const scanned = (key: ObjectKey) => (stop.aborted ? undefined : scannedCluster(registry.get(key)));
  if (options.webhook !== undefined) options.webhook.scanned = scanned;
  const protection: ProtectionReconciler = new ProtectionReconciler({
    ...shared,
    client,
    metrics,
    stop,
    webhook: options.webhook,
    namespace: options.namespace,
    isLeading: options.isLeading,
    clusters: clusters.store,
    scanned,
    enqueue: {
      protection: (key, delayMs) => protectionController.enqueue(key, 'user', delayMs),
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
      isUpToDate,
      gaps: gaps.clusters,
    }),
  });
  const cached = { ...shared, clusters: clusters.store, objects, registry, reporter: clusterReporter };
  const ledgers = new Ledgers({ ...cached, client, isLeading: options.isLeading });
  const ledgerController = new Controller({
    name: 'ledger',
    runtime,
    sources: [watches(clusters, (cluster) => [keyOf(cluster)], { when: intentChanged })],
    reconcile: ledgers.reconcile,
    retryDelayMaxMs: RETRY_DELAY_MAX_MS,
    workerCount: CLUSTER_WORKERS,
    drainTimeoutMs: DRAIN_TIMEOUT_MS,
    reconcileTimeoutMs: CLUSTER_RECONCILE_TIMEOUT_MS,
  });
  const clusterReconciler = new ClusterReconciler({
    ...cached,
    ledgers,
    metrics,
    client,
    openHttp,
    random: runtime.random,
    enqueueTimeline: (key, priority) => timelineController.enqueue(key, priority),
    enqueueScan: (key): void => clusterController.enqueue(key, 'user'),
    podWatch: (key) => ({ client, runtime, onChange: (change) => followPod(key, change) }),
  });
  const followPod = (key: ObjectKey, change: PodChange) => {
    if (change === 'Minor') return protection.noteChange(key);
    protectionController.enqueue(key, 'user');
    if (change !== 'Other') clusterController.enqueue(key, 'user');
    if (change !== 'Ended') return;
    // A safekeeper's container has stopped. Update the status without waiting for the next scan, which may hang on that safekeeper.
    summary.prioritize(key);
    summaryController.enqueue(key, 'user');
  };
  const needsReconcile = (change: Change<SafekeeperTimeline>) => {
    if (change.kind !== 'Added') return intentChanged(change);
    const { object, listed } = change;
    if (listed) return !timelineReconciler.unmanaged.isHandledByScan(object);
    return !(isMadeByInventory(object.metadata.labels) && inventory.isCreating(timelineKeyOf(object)));
  };
  const timelineController: Controller = new Controller({
    name: 'timeline',
    runtime,
    // Wait for the cache of clusters. Otherwise a cluster that is not listed yet would look like a missing one.
    sources: [watches(timelines, TIMELINE_INDEXES.timeline, { when: needsReconcile }), onlySynced(clusters)],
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
    // Wait until the SafekeeperTimelines are listed, because a cluster's first reconcile enqueues them.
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
    ledgerController.run(drain, signal),
  ]);
  await Promise.all([timelineReconciler.executor.settled(), ledgers.saveAll(signal)]);
}

/** Makes a controller wait until a cache is filled. Later changes in that cache cause no reconcile. */
function onlySynced({ store }: { readonly store: Pick<Source, 'hasSynced' | 'waitForSync'> }): Source {
  return {
    hasSynced: () => store.hasSynced(),
    waitForSync: () => store.waitForSync(),
    start: () => ({ [Symbol.dispose]: () => undefined }),
  };
}
