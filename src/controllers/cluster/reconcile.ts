import type { ClusterSpec } from '../../api/cluster-spec.ts';
import type { PodDiscovery } from '../../api/discovery.ts';
import { parseClusterSpec } from '../../api/parse.ts';
import { describePause, endsAfterMs, readPause } from '../../api/pause.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import type { ResourceProblem } from '../../domain/conditions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { OpenHttp } from '../../http/renewable-client.ts';
import type { ReconcileResult } from '../../kube/queue/controller.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { keyOf, type ObjectKey } from '../../kube/object.ts';
import type { Priority } from '../../kube/queue/queue.ts';
import type { Store } from '../../kube/watching/store.ts';
import type { OperatorMetrics } from '../../observability/operator-metrics.ts';
import { ClusterConnection } from './connection/cluster-connection.ts';
import { listNamedPods } from './connection/named-pods.ts';
import { type ClusterRegistry, ClusterRuntime } from './cluster-runtime.ts';
import { createTimelines, type CreateTimelinesOptions, dropKept } from './objects/create-timelines.ts';
import { foundBefore, listedBefore, PodSearch } from './discovery/discover.ts';
import { findExcluded } from './discovery/excluded.ts';
import { isNeeded } from './discovery/needed.ts';
import type { Place } from './discovery/pod-directory.ts';
import { findOlderCluster } from './older-cluster.ts';
import { scrubIntervalMs } from './inventory/check-interval.ts';
import { recheckMs } from './inventory/recheck.ts';
import { takeInventory } from './inventory/take-inventory.ts';
import { inventoryKeyOf } from './inventory/timelines.ts';
import { knownBefore } from './missing.ts';
import type { ClusterReporter } from './report.ts';
import { buildClusterStatus, buildProblemStatus } from './status.ts';
import { judgeDeletion } from '../deletion.ts';
import { isWantedAlike } from '../still-holds.ts';
import { describeUnexpected, isUnexpected } from '../unexpected.ts';

export interface ClusterReconcilerOptions extends CreateTimelinesOptions {
  readonly clusters: Pick<Store<SafekeeperCluster>, 'get' | 'values'>;
  readonly registry: ClusterRegistry;
  readonly client: Pick<KubeClient, 'apply' | 'create' | 'delete' | 'get' | 'list'>;
  readonly reporter: Pick<ClusterReporter, 'report' | 'warn' | 'forget'>;
  readonly metrics: Pick<OperatorMetrics, 'unexpectedErrors'>;
  /** Each cluster has its own connections. */
  readonly openHttp: OpenHttp;
  /** Uniform in [0, 1). */
  readonly random: () => number;
}

/** People who solve a problem want to see it disappear soon. */
const PROBLEM_RECHECK_MS = 10_000;
/** While timelines wait for their objects. */
const BACKLOG_RECHECK_MS = 2_000;

/** Reconciles SafekeeperClusters: scans, enqueues timelines, creates objects for new ones, and sums up. */
export class ClusterReconciler {
  private readonly options: ClusterReconcilerOptions;

  constructor(options: ClusterReconcilerOptions) {
    this.options = options;
  }

  readonly reconcile = async (key: ObjectKey, signal: AbortSignal): Promise<ReconcileResult> => {
    const { clusters, registry, clock } = this.options;
    const object = clusters.get(key);
    const deletion = object === undefined ? undefined : judgeDeletion(object, clock);
    if (object === undefined || deletion !== undefined) {
      dropKept(key, this.options, () => true);
      if (object !== undefined && deletion?.kind === 'Held') {
        await this.refuse(object, 'BeingDeleted', deletion.message, signal);
        return { kind: 'Done' };
      }
      registry.delete(key);
      this.options.reporter.forget(key);
      this.wake(key, () => true, 'user');
      return deletion?.kind === 'Expected' ? { kind: 'RequeueAfter', delayMs: deletion.afterMs } : { kind: 'Done' };
    }
    const parsed = parseClusterSpec(object);
    if (!parsed.ok) {
      await this.refuse(object, 'InvalidSpec', parsed.error.message, signal);
      return { kind: 'Done' };
    }
    const spec = parsed.value;
    const cluster = await this.connect(object, spec, signal);
    if (cluster === undefined) return { kind: 'RequeueAfter', delayMs: PROBLEM_RECHECK_MS };
    if (!(await this.discover(object, cluster, signal)) || !(await this.isFirst(object, cluster, signal))) {
      // Nothing else closes a cluster that was not adopted yet.
      cluster.connection.close();
      return { kind: 'RequeueAfter', delayMs: PROBLEM_RECHECK_MS };
    }
    const before = cluster.paused;
    const pause = readPause(spec.paused, object.metadata, clock.wallTimeMs());
    cluster.paused = describePause(pause, 'cluster');
    cluster.fault = undefined;
    const wake = (fits: (timeline: SafekeeperTimeline) => boolean, priority: Priority) =>
      this.wake(key, fits, priority);
    const isScanned = await this.attempt(cluster, 'lost replicas may be noticed late', async () => {
      await takeInventory(object, cluster, { ...this.options, wake }, signal);
      return true;
    });
    this.adopt(object, cluster, cluster.paused !== before);
    // Without a scan each timeline has to be reconciled by itself.
    if (isScanned !== true) wake(() => true, 'routine');
    await this.attempt(cluster, 'missing WAL files are noticed late', () => this.scrub(cluster, wake, signal));
    const isBacklogged = await this.attempt(cluster, 'new timelines get no object', () =>
      createTimelines(object, cluster, this.options, signal),
    );
    const timelines = this.options.timelines.byIndex('cluster', key);
    await this.attempt(cluster, 'objects of deleted timelines stay', () =>
      cluster.pruner.prune(object, cluster, timelines, signal),
    );
    const latest = this.latest(object);
    const status = buildClusterStatus(latest, cluster, timelines, clock.wallTimeMs());
    await this.options.reporter.report(latest, status, signal);
    const { intervalMs } = spec.inventory;
    const busyMs = isBacklogged === true ? BACKLOG_RECHECK_MS : Number.POSITIVE_INFINITY;
    const awaitedMs = recheckMs(cluster.inventory.views.values(), clock.wallTimeMs());
    const pausedMs = endsAfterMs(pause, clock.wallTimeMs());
    return { kind: 'RequeueAfter', delayMs: Math.min(intervalMs, busyMs, awaitedMs, pausedMs) };
  };

  /** Looks for missing WAL files, but leaves the disks to recoveries, which check them themselves. */
  private async scrub(
    cluster: ClusterRuntime,
    wake: (fits: (timeline: SafekeeperTimeline) => boolean, priority: Priority) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const { admission, inventory, safekeepers } = cluster;
    if (admission.isBusy) return;
    const damaged = await cluster.scrub.turn({ inventory, safekeepers, roundMs: scrubIntervalMs(cluster) }, signal);
    if (damaged.size === 0) return;
    // Those without an object get one.
    cluster.sweep.hurry(damaged);
    wake((timeline) => damaged.has(inventoryKeyOf(timeline)), 'user');
  }

  /**
   * The summary writes the status during a scan. A write for the older version would be refused, and the whole scan
   * repeated.
   */
  private latest(object: SafekeeperCluster): SafekeeperCluster {
    const latest = this.options.clusters.get(keyOf(object));
    return latest !== undefined && isWantedAlike(object, latest) ? latest : object;
  }

  /** Runs a part of the reconcile. An unexpected error ends only this part, and appears in the cluster's status. */
  private async attempt<Value>(
    cluster: ClusterRuntime,
    stops: string,
    part: () => Promise<Value>,
  ): Promise<Value | undefined> {
    try {
      return await part();
    } catch (error) {
      if (!isUnexpected(error)) throw error;
      const { log, metrics } = this.options;
      metrics.unexpectedErrors.inc({ controller: 'cluster' });
      log.error(
        { cluster: cluster.key, stack: error instanceof Error ? error.stack : String(error) },
        'Unexpected error',
      );
      cluster.fault ??= describeUnexpected(error, stops);
      return undefined;
    }
  }

  /** Handles an unexpected failure of a whole reconcile. The cluster's timelines are still reconciled if possible. */
  readonly reportUnexpected = async (key: ObjectKey, error: unknown, signal: AbortSignal): Promise<void> => {
    const { clusters, registry, clock } = this.options;
    const object = clusters.get(key);
    if (object === undefined) return;
    const message = describeUnexpected(error, 'this cluster is not reconciled');
    if (registry.get(key)?.kind !== 'Usable') registry.set(key, { kind: 'Unusable', reason: 'InternalError', message });
    this.wake(key, () => true, 'routine');
    const status = buildProblemStatus(object, 'InternalError', message, clock.wallTimeMs());
    try {
      await this.options.reporter.report(object, status, signal);
    } catch (failure) {
      // Statuses may be what the API server refuses.
      this.options.reporter.warn(object, 'InternalError', message);
      throw failure;
    }
  };

  private async refuse(
    object: SafekeeperCluster,
    reason: ResourceProblem,
    message: string,
    signal: AbortSignal,
  ): Promise<void> {
    const { registry, clock } = this.options;
    const key = keyOf(object);
    const before = registry.get(key);
    registry.set(key, { kind: 'Unusable', reason, message });
    const isNews = before?.kind !== 'Unusable' || before.reason !== reason || before.message !== message;
    if (isNews) this.wake(key, () => true, 'user');
    await this.options.reporter.report(object, buildProblemStatus(object, reason, message, clock.wallTimeMs()), signal);
  }

  /**
   * Returns the known cluster with the current spec and credentials, or a new one, which is not visible to others
   * before its first scan. Without usable credentials it writes a status and returns undefined.
   */
  private async connect(
    object: SafekeeperCluster,
    spec: ClusterSpec,
    signal: AbortSignal,
  ): Promise<ClusterRuntime | undefined> {
    const { registry, enqueueTimeline, client, clock, log, random } = this.options;
    const key = keyOf(object);
    const { uid } = object.metadata;
    const entry = registry.get(key);
    const known = entry?.kind === 'Usable' && entry.cluster.uid === uid ? entry.cluster : undefined;
    // The cluster was deleted and created again, which also ends its alarms.
    if (entry?.kind === 'Usable' && known === undefined) dropKept(key, this.options, () => true);
    const connection = known?.connection ?? this.newConnection(object);
    const readiness = await connection.read(spec, signal);
    if (readiness.kind === 'Unusable') {
      await this.refuse(object, 'CredentialsInvalid', `${readiness.problem.message}.`, signal);
      return undefined;
    }
    // At once, so that new credentials never go to old addresses, or old ones to new addresses.
    connection.apply(spec, readiness.credentials);
    known?.update(spec);
    const dropTimeline = (timeline: SafekeeperTimeline) =>
      dropKept(key, this.options, (kept) => keyOf(kept) === keyOf(timeline));
    const onSlotFree = (timeline: ObjectKey) => enqueueTimeline(timeline, 'user');
    const options = { client, clock, log, random, onSlotFree, dropTimeline };
    const before = { listedCounts: listedBefore(object), ...knownBefore(object) };
    const cluster = known ?? new ClusterRuntime({ key, uid, connection, ...before }, spec, options);
    cluster.credentialProblem = readiness.problem;
    return cluster;
  }

  /** Finds the safekeepers when the spec does not list them. If that fails it writes a status and returns false. */
  private async discover(object: SafekeeperCluster, cluster: ClusterRuntime, signal: AbortSignal): Promise<boolean> {
    const { client, clock, log } = this.options;
    const { source } = cluster.spec;
    if (source.kind === 'static') {
      const urls = source.safekeepers.map(({ url }) => url);
      // Without the right to list pods, DNS has to be enough.
      const pods = await listNamedPods(client, object.metadata.namespace, urls, signal).catch(() => []);
      signal.throwIfAborted();
      cluster.connection.addresses.update(pods);
      cluster.pods = pods;
      return true;
    }
    if (cluster.podSearch?.isFor(source.pods) !== true) {
      const before = await this.knownBefore(object, cluster, source.pods, signal);
      const http = cluster.connection.safekeepers;
      const { addresses } = cluster.connection;
      const { namespace } = object.metadata;
      cluster.podSearch = new PodSearch(source.pods, before, { namespace, client, http, addresses, clock, log });
    }
    const mayForget = (id: SafekeeperId) =>
      !isNeeded(id, cluster, this.options.timelines.byIndex('cluster', cluster.key));
    const found = await cluster.podSearch.look(object, mayForget, signal);
    if (found.kind === 'Problem') {
      await this.refuse(object, 'InvalidSpec', `${found.message}.`, signal);
      return false;
    }
    cluster.found(found.discovery);
    cluster.pods = cluster.podSearch.pods ?? [];
    return true;
  }

  /** Safekeepers that an earlier search has found, and that the changed settings do not exclude. */
  private async knownBefore(
    object: SafekeeperCluster,
    { podSearch, discovery, safekeepers }: ClusterRuntime,
    now: PodDiscovery,
    signal: AbortSignal,
  ): Promise<Map<SafekeeperId, Place | undefined>> {
    if (podSearch === undefined) return foundBefore(object);
    const selectors = { before: podSearch.settings, now };
    const { namespace } = object.metadata;
    const found = discovery ?? { safekeepers: [] };
    const excluded = await findExcluded(this.options.client, namespace, selectors, found, signal);
    // Ids remain valid when pods get other addresses.
    return new Map([...safekeepers.keys()].filter((id) => !excluded.has(id)).map((id) => [id, undefined]));
  }

  /** Whether no older cluster has the same safekeepers. Otherwise it writes a status. */
  private async isFirst(object: SafekeeperCluster, cluster: ClusterRuntime, signal: AbortSignal): Promise<boolean> {
    const pods = new Map(cluster.pods.map((pod) => [pod.url, pod]));
    const present = [...cluster.safekeepers.values()].filter(({ isAbsent }) => !isAbsent);
    const locations = present.map(({ url }) => ({ url, podName: pods.get(url)?.name, podUid: pods.get(url)?.uid }));
    const older = findOlderCluster(object, locations, this.options.clusters.values());
    if (older === undefined) return true;
    const message = `SafekeeperCluster ${older.name} is older and has the safekeeper at ${older.url}, too: delete one of the two clusters.`;
    await this.refuse(object, 'Duplicate', message, signal);
    return false;
  }

  private newConnection({ metadata }: SafekeeperCluster): ClusterConnection {
    const { client, openHttp, clock, log } = this.options;
    const { namespace, name } = metadata;
    return new ClusterConnection({ cluster: { namespace, name }, client, openHttp, clock, log });
  }

  /** Makes the cluster visible to its timelines, and enqueues all of them when their settings have changed. */
  private adopt(object: SafekeeperCluster, cluster: ClusterRuntime, pauseChanged: boolean): void {
    const { registry } = this.options;
    const { generation } = object.metadata;
    const entry = registry.get(cluster.key);
    const isKnown = entry?.kind === 'Usable' && entry.cluster === cluster && cluster.generation === generation;
    cluster.generation = generation;
    registry.set(cluster.key, { kind: 'Usable', cluster });
    if (!isKnown || pauseChanged) this.wake(cluster.key, () => true, 'routine');
  }

  /** Enqueues the cluster's timelines that match. */
  private wake(key: ObjectKey, fits: (timeline: SafekeeperTimeline) => boolean, priority: Priority): void {
    for (const timeline of this.options.timelines.byIndex('cluster', key)) {
      if (fits(timeline)) this.options.enqueueTimeline(keyOf(timeline), priority);
    }
  }
}
