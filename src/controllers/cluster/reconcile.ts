import type { ClusterSpec } from '../../api/cluster-spec.ts';
import type { PodDiscovery } from '../../api/discovery.ts';
import { parseClusterSpec } from '../../api/parse.ts';
import { describePause, endsAfterMs, readPause } from '../../api/pause.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import type { ResourceProblem } from '../../domain/conditions/conditions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { OpenHttp } from '../../http/renewable-client.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { keyOf, type ObjectKey } from '../../kube/object.ts';
import type { ReconcileResult } from '../../kube/queue/controller.ts';
import type { Priority } from '../../kube/queue/queue.ts';
import type { Store } from '../../kube/watching/store.ts';
import type { OperatorMetrics } from '../../observability/operator-metrics.ts';
import { judgeTerminating } from '../terminating.ts';
import { hasSameSettings } from '../../api/up-to-date.ts';
import { TimelineTable } from '../state/table.ts';
import { splitTimelineKey, timelineKeyOf, type TimelineStore } from '../state/timeline-keys.ts';
import { byPrecedence } from '../timeline/siblings.ts';
import { describeUnexpected, isUnexpected } from '../unexpected.ts';
import { ClusterRuntime, type ClusterRuntimeOptions } from '../state/cluster-runtime.ts';
import { ClusterConnection } from '../access/connection/cluster-connection.ts';
import { listNamedPods } from '../access/connection/pod-addresses.ts';
import { findExcluded, foundBefore, PodSearch } from '../access/discovery/discover.ts';
import type { Place } from '../access/discovery/pod-directory.ts';
import type { PodWatchOptions } from '../access/discovery/pod-watch.ts';
import { type Inventory, recheckMs } from '../access/inventory/inventory.ts';
import type { Ledgers } from './ledgers.ts';
import { findOlderCluster } from './older-cluster.ts';
import type { ClusterRegistry } from '../state/registry.ts';
import { describeRecreated, findRecreated } from './recreated.ts';
import { Refills } from './refills.ts';
import type { ClusterReporter } from './report.ts';
import { type Circumstances, circumstancesOf, dispatch, scan } from './scan.ts';
import { buildClusterStatus, buildProblemStatus } from './status.ts';

export interface ClusterReconcilerOptions extends ClusterRuntimeOptions {
  readonly objects: TimelineStore;
  readonly clusters: Pick<Store<SafekeeperCluster>, 'get' | 'values'>;
  readonly registry: ClusterRegistry;
  readonly ledgers: Pick<Ledgers, 'load'>;
  readonly client: Pick<KubeClient, 'apply' | 'create' | 'delete' | 'get' | 'list'>;
  readonly reporter: Pick<ClusterReporter, 'report' | 'warn' | 'forget'>;
  readonly metrics: Pick<OperatorMetrics, 'unexpectedErrors'>;
  /** Opens HTTP connections. Each cluster has its own. */
  readonly openHttp: OpenHttp;
  /** The options for watching a cluster's pods. Without a watch, only the scans notice changes of pods. */
  readonly podWatch?: (key: ObjectKey) => PodWatchOptions;
}

/**
 * How soon a cluster with a problem is checked again. It is short, so that people who solve the problem soon see it
 * disappear.
 */
const PROBLEM_RECHECK_MS = 10_000;
const SETTLING_POLL_MS = 100;

/**
 * Reconciles SafekeeperClusters: connects, finds and scans the safekeepers, enqueues their timelines, and writes the
 * status.
 */
export class ClusterReconciler {
  private readonly options: ClusterReconcilerOptions;
  /**
   * For each cluster, its state after the previous scan: its safekeepers, which of them were reachable, its spec, and whether it was
   * paused. If this state has changed at the next scan, timelines are reconciled again.
   */
  private readonly circumstances = new WeakMap<ClusterRuntime, Circumstances>();
  /**
   * For each cluster, the scan that `findRecreated` examined last. That function compares two scans, to find lost replicas that a compute
   * has created again. The previous scan cannot always be used, because a reconcile can fail after its scan and before `findRecreated`.
   */
  private readonly searchedScans = new WeakMap<ClusterRuntime, Inventory>();
  private readonly refills: Refills;

  constructor(options: ClusterReconcilerOptions) {
    this.options = options;
    this.refills = new Refills(options.clock);
  }

  readonly reconcile = async (key: ObjectKey, signal: AbortSignal): Promise<ReconcileResult> => {
    const { clusters, registry, clock } = this.options;
    const object = clusters.get(key);
    const deletion = object === undefined ? undefined : judgeTerminating(object, clock);
    if (object === undefined || deletion !== undefined) {
      if (object !== undefined && deletion?.kind === 'Held') {
        await this.refuse(object, 'BeingDeleted', deletion.message, signal);
        return { kind: 'Done' };
      }
      registry.delete(key);
      this.options.reporter.forget(key);
      this.wake(key, 'user');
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
      // Close the connection here. Nothing else closes the connection of a cluster that is not in the registry yet.
      cluster.connection.close();
      return { kind: 'RequeueAfter', delayMs: PROBLEM_RECHECK_MS };
    }
    this.watchPods(object, cluster);
    const pause = readPause(spec.paused, object.metadata, clock.wallTimeMs());
    cluster.beginScan(describePause(pause, 'cluster'));
    const voided = await this.attempt(cluster, 'lost replicas may be noticed late', () => scan(cluster, clock, signal));
    this.adopt(cluster);
    dispatch(cluster, voided, this.circumstances.get(cluster), clock.monotonicMs());
    this.circumstances.set(cluster, circumstancesOf(cluster));
    while (cluster.schedule.isSettling) await clock.sleep(SETTLING_POLL_MS, signal);

    const refillRemaining = await this.refills.readRemaining(cluster, signal);
    const latest = this.latest(object);
    const status = buildClusterStatus(latest, cluster, clock.wallTimeMs(), refillRemaining);
    await this.options.reporter.report(latest, status, signal);
    await this.reportRecreated(latest, cluster, signal);
    const { intervalMs } = spec.inventory;
    const awaitedMs = recheckMs(cluster.inventory.views.values(), clock.wallTimeMs());
    const pausedMs = endsAfterMs(pause, clock.wallTimeMs());
    return { kind: 'RequeueAfter', delayMs: Math.min(intervalMs, awaitedMs, pausedMs) };
  };

  private async reportRecreated(
    object: SafekeeperCluster,
    cluster: ClusterRuntime,
    signal: AbortSignal,
  ): Promise<void> {
    const { inventory } = cluster;
    for (const recreated of await findRecreated(cluster, this.searchedScans.get(cluster) ?? inventory, signal))
      this.options.reporter.warn(object, 'ReplicaRecreated', describeRecreated(recreated, object.metadata.namespace));
    this.searchedScans.set(cluster, inventory);
  }

  /**
   * Returns the version of the SafekeeperCluster on which to base a status write. `object` was read before the scan, and its status may
   * have been written since. The API server would refuse a write based on that old version, and the whole scan would be repeated. So use
   * the newest cached version, unless its settings differ from those that the scan has used.
   */
  private latest(object: SafekeeperCluster): SafekeeperCluster {
    const latest = this.options.clusters.get(keyOf(object));
    return latest !== undefined && hasSameSettings(object, latest) ? latest : object;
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
      cluster.noteFault(describeUnexpected(error, stops));
      return undefined;
    }
  }

  /** Handles an unexpected failure of a whole reconcile. The cluster's timelines are still reconciled if possible. */
  readonly reportUnexpected = async (key: ObjectKey, error: unknown, signal: AbortSignal): Promise<void> => {
    const { clusters, registry, clock } = this.options;
    const object = clusters.get(key);
    if (object === undefined) return;
    const message = describeUnexpected(error, 'this cluster is not reconciled');
    if (registry.get(key)?.kind !== 'Usable')
      registry.set(key, { kind: 'Unusable', reason: 'InternalError', message, timelines: registry.timelinesOf(key) });
    this.wake(key, 'routine');
    const status = buildProblemStatus(object, 'InternalError', message, clock.wallTimeMs());
    try {
      await this.options.reporter.report(object, status, signal);
    } catch (failure) {
      // Send an event instead, because the API server may be refusing status writes.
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
    registry.set(key, { kind: 'Unusable', reason, message, timelines: registry.timelinesOf(key) });
    const hasChanged = before?.kind !== 'Unusable' || before.reason !== reason || before.message !== message;
    if (hasChanged) this.wake(key, 'user');
    await this.options.reporter.report(object, buildProblemStatus(object, reason, message, clock.wallTimeMs()), signal);
  }

  /**
   * Returns the cluster's `ClusterRuntime` with the current spec and credentials. A newly created `ClusterRuntime` is hidden from the other
   * controllers until its first scan. If the credentials are unusable, the function reports that in the status and returns undefined.
   */
  private async connect(
    object: SafekeeperCluster,
    spec: ClusterSpec,
    signal: AbortSignal,
  ): Promise<ClusterRuntime | undefined> {
    const { registry } = this.options;
    const key = keyOf(object);
    const { uid } = object.metadata;
    const entry = registry.get(key);
    const known = entry?.kind === 'Usable' && entry.cluster.uid === uid ? entry.cluster : undefined;
    const connection = known?.connection ?? this.newConnection(object);
    const readiness = await connection.read(spec, signal);
    if (readiness.kind === 'Unusable') {
      await this.refuse(object, 'CredentialsInvalid', `${readiness.problem.message}.`, signal);
      return undefined;
    }
    // Apply credentials and spec together, so that new credentials never go to old addresses, or old ones to new
    // addresses.
    connection.apply(spec, readiness.credentials);
    known?.update(spec);
    const wasStuck = findCondition(object.status?.conditions, 'PageserverStuck')?.status === 'True';
    const cluster =
      known ??
      new ClusterRuntime(
        { key, connection, timelines: await this.tableOf(object, signal) },
        spec,
        this.options,
        wasStuck,
      );
    cluster.noteCredentials(readiness.problem);
    return cluster;
  }

  /**
   * Finds the safekeepers' pods. If `spec.discovery` cannot be used, the function reports that in the cluster's status and returns false.
   */
  private async discover(object: SafekeeperCluster, cluster: ClusterRuntime, signal: AbortSignal): Promise<boolean> {
    const { client, clock, log } = this.options;
    const { source } = cluster.spec;
    if (source.kind === 'static') {
      const urls = source.safekeepers.map(({ url }) => url);
      // If listing pods fails, for example without the permission, rely on DNS alone.
      const pods = await listNamedPods(client, object.metadata.namespace, urls, signal).catch(() => []);
      signal.throwIfAborted();
      cluster.foundNamed(pods);
      return true;
    }
    let search = cluster.podSearch;
    if (search?.isFor(source.pods) !== true) {
      const before = await this.knownBefore(object, cluster, source.pods, signal);
      const http = cluster.connection.safekeepers;
      const { addresses } = cluster.connection;
      const { namespace } = object.metadata;
      search = new PodSearch(source.pods, before, { namespace, client, http, addresses, clock, log });
      cluster.searchPods(search);
    }
    // Never forget a safekeeper that `spec.replace` names as replaced. The StatefulSet keeps a pod for it. If the safekeeper were
    // forgotten, the operator would mistake that pod for an additional, new safekeeper.
    const mayForget = (id: SafekeeperId) => !cluster.timelines.needs(id) && !cluster.spec.replace.has(id);
    const found = await search.refresh(object, cluster.podWatch.lister(client, object.status), mayForget, signal);
    if (found.kind === 'Problem') {
      await this.refuse(object, 'InvalidSpec', `${found.message}.`, signal);
      return false;
    }
    cluster.found(found.discovery);
    return true;
  }

  private watchPods(
    { metadata }: SafekeeperCluster,
    { key, spec: { source }, podWatch, connection }: ClusterRuntime,
  ): void {
    const options = this.options.podWatch?.(key);
    const selector = source.kind === 'pods' ? source.pods.selector : undefined;
    if (options !== undefined) podWatch.watch(metadata.namespace, selector, options, connection.closed);
  }

  /** The safekeepers that were found under the previous `spec.discovery`, except those whose pods the new selector no longer matches. */
  private async knownBefore(
    object: SafekeeperCluster,
    { podSearch, discovery, safekeepers }: ClusterRuntime,
    now: PodDiscovery,
    signal: AbortSignal,
  ): Promise<Map<SafekeeperId, Place | undefined>> {
    if (podSearch === undefined) return await foundBefore(this.options.client, object, now, signal);
    const selectors = { before: podSearch.settings, now };
    const { namespace } = object.metadata;
    const found = discovery ?? { safekeepers: [] };
    const excluded = await findExcluded(this.options.client, namespace, selectors, found, signal);
    // Keep only the safekeepers' ids. Their addresses may be different under the new `spec.discovery`.
    return new Map([...safekeepers.keys()].filter((id) => !excluded.has(id)).map((id) => [id, undefined]));
  }

  /**
   * Returns true if this cluster may manage its safekeepers. If an older SafekeeperCluster already has one of them, the function reports
   * the duplicate in this cluster's status and returns false.
   */
  private async isFirst(object: SafekeeperCluster, cluster: ClusterRuntime, signal: AbortSignal): Promise<boolean> {
    const pods = new Map(cluster.pods.map((pod) => [pod.url, pod]));
    const present = [...cluster.safekeepers.values()].filter(({ isAbsent }) => !isAbsent);
    const locations = present.map(({ url }) => ({ url, podName: pods.get(url)?.name, podUid: pods.get(url)?.uid }));
    const older = findOlderCluster(object, locations, this.options.clusters.values());
    if (older === undefined) return true;
    const message = `SafekeeperCluster ${older.name} already manages the safekeeper at ${older.url}. Delete one of the two clusters.`;
    await this.refuse(object, 'Duplicate', message, signal);
    return false;
  }

  private newConnection({ metadata }: SafekeeperCluster): ClusterConnection {
    const { client, openHttp, clock, log } = this.options;
    const { namespace, name } = metadata;
    return new ClusterConnection({ cluster: { namespace, name }, client, openHttp, clock, log });
  }

  /**
   * The cluster's table of timelines. A SafekeeperCluster that was deleted and created again gets a new table, so the losses that the old
   * object reported are forgotten.
   */
  private async tableOf(cluster: SafekeeperCluster, signal: AbortSignal): Promise<TimelineTable> {
    const { registry, objects, ledgers, clock } = this.options;
    const known = registry.timelinesOf(keyOf(cluster));
    if (known !== undefined && known.uid === cluster.metadata.uid) return known;
    // If several SafekeeperTimelines name the same timeline, the table uses the last one in the list. So pass them in reverse order of
    // precedence.
    const table = new TimelineTable(
      cluster,
      byPrecedence(objects.byIndex('cluster', keyOf(cluster))).toReversed(),
      clock,
    );
    await ledgers.load(cluster, table, signal);
    return table;
  }

  /** Adds a new cluster to the registry, so that the timeline controller can use it, and starts its periodic checks. */
  private adopt(cluster: ClusterRuntime): void {
    const { registry, objects, enqueueTimeline } = this.options;
    if (this.circumstances.has(cluster)) return;
    registry.set(cluster.key, { kind: 'Usable', cluster });
    void cluster.schedule.run(cluster.connection.closed);
    // Enqueue the SafekeeperTimelines that the `TimelineTable` does not know. These objects were created during the first scan, or are
    // being deleted.
    for (const key of objects.byIndex('cluster', cluster.key).map(timelineKeyOf)) {
      if (cluster.timelines.get(splitTimelineKey(key).name) === undefined) enqueueTimeline(key, 'routine');
    }
  }

  /** Enqueues the cluster's SafekeeperTimelines. */
  private wake(key: ObjectKey, priority: Priority): void {
    for (const object of this.options.objects.byIndex('cluster', key))
      this.options.enqueueTimeline(timelineKeyOf(object), priority);
  }
}
