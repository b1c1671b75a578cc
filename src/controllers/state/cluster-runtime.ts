import { isDeepStrictEqual } from 'node:util';
import type { ClusterSpec, SafekeeperAddress } from '../../api/cluster-spec.ts';
import type { Clock } from '../../base/clock.ts';
import { limits } from '../../base/limits.ts';
import type { Logger } from '../../base/log.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import { readableLsn } from '../../domain/replicas/timeline-facts.ts';
import { isExplained } from '../../domain/replicas/timeline-facts.ts';
import type { Ingested } from '../../domain/history/ingested.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { nameOf, type ObjectKey } from '../../kube/object.ts';
import type { Priority } from '../../kube/queue/queue.ts';
import { StorageControllerClient } from '../../safekeeper/storage-controller.ts';
import type { TimelineRecord } from './record.ts';
import type { Loss } from './losses.ts';
import { CheckSchedule, screen } from './schedule.ts';
import type { Invalidated } from './invalidated.ts';
import type { TimelineTable } from './table.ts';
import { timelineKey } from './timeline-keys.ts';
import { Trackings } from './tracking.ts';
import { Admission } from '../recoveries/admission/admission.ts';
import type { ClusterConnection } from '../access/connection/cluster-connection.ts';
import type { CredentialProblem } from '../access/connection/credentials.ts';
import type { NamedPod } from '../access/connection/pod-addresses.ts';
import { absentSafekeeper, connectSafekeeper, type SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import { CreationBackoff } from './creation-backoff.ts';
import type { PodSearch } from '../access/discovery/discover.ts';
import type { Discovery } from '../access/discovery/pod-directory.ts';
import type { SafekeeperPod } from '../access/discovery/pods.ts';
import { compareScans, hasSecondOutage, type Inventory, type SafekeeperView } from '../access/inventory/inventory.ts';
import { Ownership } from '../../recovery/access/ownership.ts';
import { PodWatch } from '../access/discovery/pod-watch.ts';
import { Pageservers } from '../access/pageservers/pageservers.ts';
import { Migrations } from '../recoveries/migrations.ts';
import { Brake } from './brake.ts';
import { RepairOutlooks } from './repair-outlooks.ts';
import { isGoneForGood } from './replacements.ts';
import { quorumOf } from '../../domain/maintenance/timeline-verdict.ts';

export interface ClusterRuntimeOptions {
  readonly client: Pick<KubeClient, 'list'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Returns a random number, uniform in [0, 1). */
  readonly random: () => number;
  readonly enqueueTimeline: (key: ObjectKey, priority: Priority) => void;
  /** Requests a scan of the cluster's safekeepers before it is due. */
  readonly enqueueScan: (key: ObjectKey) => void;
}

/**
 * The in-memory state and the connections of a usable SafekeeperCluster, shared by the controllers of clusters and
 * timelines.
 */
export class ClusterRuntime {
  readonly key: ObjectKey;
  readonly connection: ClusterConnection;
  readonly timelines: TimelineTable;
  readonly schedule: CheckSchedule;
  readonly admission: Admission;
  /** The work in progress on the cluster's timelines. */
  readonly trackings = new Trackings();
  readonly creations = new CreationBackoff();
  readonly podWatch = new PodWatch();
  readonly repairOutlooks = new RepairOutlooks();
  private readonly stormBrake: Brake;
  private currentSpec: ClusterSpec;
  private handles: ReadonlyMap<SafekeeperId, SafekeeperHandle>;
  private search: PodSearch | undefined;
  private lastDiscovery: Discovery | undefined;
  private knownPods: ClusterRuntime['pods'] = [];
  private lastScanAtMs: number | undefined;
  private controller: { readonly ownership: Ownership; readonly migrations: Migrations } | undefined;
  private named: Pageservers | undefined;
  private pause: string | undefined;
  private unexpected: string | undefined;
  private outdated: CredentialProblem | undefined;
  private readonly options: ClusterRuntimeOptions;

  constructor(
    { key, connection, timelines }: Pick<ClusterRuntime, 'key' | 'connection' | 'timelines'>,
    spec: ClusterSpec,
    options: ClusterRuntimeOptions,
    wasPageserverStuck = false,
  ) {
    this.options = options;
    this.key = key;
    this.currentSpec = spec;
    this.connection = connection;
    this.timelines = timelines;
    this.stormBrake = new Brake(timelines, () => this.schedule.prioritize(this.trackings.records()));
    this.admission = new Admission(
      spec.recovery,
      (timeline) => options.enqueueTimeline(timeline, 'user'),
      options.clock,
      connection.closed,
    );
    this.schedule = new CheckSchedule({
      ...options,
      table: timelines,
      verifyIntervalMs: () => this.spec.inventory.verifyIntervalMs,
      areRecoveriesBusy: () => this.admission.isBusy,
      isMassLoss: () => this.trackings.isMassLoss,
      freeSlots: () => this.admission.freeCount,
      screen: (signal) => screen(timelines, this.safekeepers.values(), options.log.child({ cluster: key }), signal),
      enqueue: (name) => options.enqueueTimeline(timelineKey(key, name), 'routine'),
    });
    this.handles = this.connectTo(spec.source.kind === 'static' ? spec.source.safekeepers : [], new Map());
    this.useController(spec);
    this.usePageservers(spec, wasPageserverStuck);
  }

  get uid(): string | undefined {
    return this.timelines.uid;
  }

  get name(): string {
    return nameOf(this.key).name;
  }

  get namespace(): string {
    return nameOf(this.key).namespace ?? '';
  }

  get spec(): ClusterSpec {
    return this.currentSpec;
  }

  get safekeepers(): ReadonlyMap<SafekeeperId, SafekeeperHandle> {
    return this.handles;
  }

  /** The search for the safekeepers' pods; undefined when the spec lists the safekeepers. */
  get podSearch(): PodSearch | undefined {
    return this.search;
  }

  /** The last result of {@link podSearch}. */
  get discovery(): Discovery | undefined {
    return this.lastDiscovery;
  }

  /** The pods of the safekeepers, as far as they are known. */
  get pods(): readonly Pick<SafekeeperPod | NamedPod, 'url' | 'name' | 'uid' | 'node'>[] {
    return this.knownPods;
  }

  /** Wall time of the last scan; undefined before the first. */
  get scannedAtMs(): number | undefined {
    return this.lastScanAtMs;
  }

  /**
   * What the storage controller says about which timelines belong on which safekeepers. Undefined if the spec names no storage controller.
   */
  get ownership(): Ownership | undefined {
    return this.controller?.ownership;
  }

  get migrations(): Migrations | undefined {
    return this.controller?.migrations;
  }

  /** Undefined unless the spec has `pageservers`. */
  get pageservers(): Pageservers | undefined {
    return this.named;
  }

  /** Why the whole cluster is paused; undefined if it is not. */
  get paused(): string | undefined {
    return this.pause;
  }

  /** The message of an unexpected error in the last reconcile, if any. */
  get fault(): string | undefined {
    return this.unexpected;
  }

  /**
   * The problem with the cluster's Secrets or ConfigMaps, if their current content is unusable. The operator meanwhile uses the last
   * credentials that were usable.
   */
  get credentialProblem(): CredentialProblem | undefined {
    return this.outdated;
  }

  get inventory(): Inventory {
    return this.timelines.inventory;
  }

  /** The safekeepers that should respond. A safekeeper is left out only if it is unreachable and `spec.replace` names it as replaced. */
  get expected(): SafekeeperView[] {
    return [...this.inventory.views.values()].filter((view) => !isGoneForGood(this.spec, view));
  }

  /**
   * The result of the last scan, with one correction: a safekeeper counts as unreachable if, since that scan, its pod was deleted or its
   * container was restarted.
   */
  get presence(): Inventory {
    const views = [...this.inventory.views].map(([id, view]): [SafekeeperId, SafekeeperView] => {
      const problem = view.state.kind === 'Reachable' ? this.podWatch.describeEnd(id) : undefined;
      return [
        id,
        problem === undefined ? view : { ...view, state: { kind: 'Unreachable', problem, hasTimedOut: false } },
      ];
    });
    return { ...this.inventory, views: new Map(views) };
  }

  /** Why the storm brake is engaged; undefined if recoveries may start ("The storm brake" in docs/internals/recovery.md). */
  get brake(): string | undefined {
    return this.stormBrake.reason(this.spec);
  }

  /**
   * Whether the safekeeper has not started yet because `restore` is still running. False for a replaced safekeeper: `restore` keeps that
   * one from starting on purpose, so nobody should wait for it, or be told how to start it.
   */
  isWaiting(id: SafekeeperId): boolean {
    const state = this.inventory.views.get(id)?.state;
    if (state?.kind !== 'Unreachable' || this.spec.replace.has(id)) return false;
    return (
      state.isRestoring === true || this.podSearch?.pods?.some(({ waitingId }) => waitingId === Number(id)) === true
    );
  }

  /**
   * Whether a missing replica is *sealed*, which means that `restore` could not copy it and has left a placeholder. The result is:
   * - `Managed`: sealed, and the operator would restart the pod to restore the replica.
   * - `Unmanaged`: sealed, and a person has to act.
   * - undefined: not sealed.
   *
   * The report of `restore` has room for only a limited number of timeline ids. If a pod has more seals than that, every missing replica in
   * the pod counts as sealed.
   */
  sealOf(id: SafekeeperId, { timelineId }: TenantTimelineId): 'Managed' | 'Unmanaged' | undefined {
    const { sealed, lifted } = this.podOf(id) ?? {};
    if (lifted?.timelineIds.includes(timelineId) === true) return undefined;
    if (sealed === undefined || (sealed.count === sealed.timelines.length && !sealed.timelines.includes(timelineId)))
      return undefined;
    const restartsPod = this.spec.protection?.injectRestore === true && this.repairOutlooks.isManaged(id);
    return sealed.isManaged && restartsPod ? 'Managed' : 'Unmanaged';
  }

  /** Whether the operator can restart the safekeeper's pod with `restore`, without a person. */
  mayRepair(id: SafekeeperId): boolean {
    return this.spec.protection?.injectRestore === true && this.repairOutlooks.of(id).obstacles.length === 0;
  }

  /**
   * Whether the safekeeper's container has restarted within its pod, and so has skipped `restore`. Kubernetes does not run the init
   * containers again for such a restart.
   */
  hasSkippedRestore(id: SafekeeperId): boolean {
    return this.spec.protection?.injectRestore === true && (this.podOf(id)?.restarts ?? 0) > 0;
  }

  podOf(id: SafekeeperId): SafekeeperPod | undefined {
    const url = this.safekeepers.get(id)?.url;
    return url === undefined ? undefined : this.podSearch?.pods?.find((pod) => pod.url === url);
  }

  enqueue({ name }: TimelineRecord, priority: Priority): void {
    this.options.enqueueTimeline(timelineKey(this.key, name.key), priority);
  }

  /**
   * Called when a reconcile has found a lost replica. If the safekeeper has restarted since the last scan, it has probably lost its whole
   * disk. In a cluster with many timelines, the method then requests a scan at once, so that the grace periods of the other lost replicas
   * begin now too.
   */
  noteLoss(id: SafekeeperId, { process }: Loss): void {
    const scanned = this.inventory.views.get(id)?.process;
    const hasRestarted = process !== undefined && scanned !== undefined && process !== scanned;
    if (hasRestarted && this.trackings.mayBecomeMassLoss(this.timelines.size)) this.options.enqueueScan(this.key);
  }

  /** Ends all work on the timeline, except a running migration. */
  abandon(record: TimelineRecord, why: string): void {
    const key = timelineKey(this.key, record.name.key);
    this.trackings.end(record, why);
    this.admission.withdraw(key);
    this.migrations?.withdraw(key);
  }

  /** Cancels all recoveries, and stops all requests to the cluster. */
  close(): void {
    for (const record of this.trackings.records()) this.trackings.end(record, 'the cluster is gone or unusable');
    this.connection.close();
  }

  /** All safekeepers of the cluster; undefined while some of them are unknown. */
  get memberIds(): SafekeeperId[] | undefined {
    return this.discovery?.isComplete === false ? undefined : [...this.safekeepers.keys()];
  }

  /**
   * Applies a changed spec. The clients of unchanged safekeepers are kept. Safekeepers that were found through their pods stay until the
   * pods are listed again.
   */
  update(spec: ClusterSpec): void {
    if (spec.source.kind === 'static') {
      this.handles = this.connectTo(spec.source.safekeepers, this.safekeepers);
      this.search = undefined;
      this.lastDiscovery = undefined;
    }
    this.admission.setLimits(spec.recovery);
    if (spec.storageController?.url !== this.spec.storageController?.url) this.useController(spec);
    const sourceOf = ({ pageservers, storageController }: ClusterSpec) => [pageservers, storageController?.url];
    if (!isDeepStrictEqual(sourceOf(spec), sourceOf(this.spec))) this.usePageservers(spec);
    this.currentSpec = spec;
  }

  private usePageservers({ pageservers: settings, storageController }: ClusterSpec, wasStuck = false): void {
    const { timelines, connection, options } = this;
    this.named?.[Symbol.dispose]();
    const tenants = () =>
      [...timelines.values()].flatMap(({ name, verdict }) => (verdict?.isLeftover === true ? [] : name.tenantId));
    const onMoved = (key: string, ingested: Ingested) => {
      const record = timelines.get(key);
      if (record !== undefined && !isExplained(record.positions, ingested)) this.schedule.prioritize([record]);
    };
    const offeredLsn = (key: string) => {
      const record = timelines.get(key);
      const isOffered = record?.verdict === undefined || quorumOf(record.verdict) === 'True';
      return isOffered && record !== undefined ? readableLsn(record.positions) : undefined;
    };
    const place = { connection, controllerUrl: storageController?.url, namespace: this.namespace };
    this.named =
      settings === undefined
        ? undefined
        : new Pageservers({ ...options, ...place, settings, tenants, onMoved, offeredLsn, wasStuck });
  }

  private useController({ storageController }: ClusterSpec): void {
    this.controller = undefined;
    if (storageController === undefined) return;
    const { clock, log, enqueueTimeline } = this.options;
    const http = this.connection.storageController;
    const client = new StorageControllerClient({ http, url: storageController.url });
    const ownership = new Ownership({
      client,
      names: this.timelines.names,
      waitMs: limits.probeTimeoutMs,
      clock,
      log: log.child({ cluster: this.key }),
    });
    const migrations = new Migrations({
      client,
      enqueue: (key) => enqueueTimeline(key, 'user'),
      clock,
      log,
      closed: this.connection.closed,
    });
    this.controller = { ownership, migrations };
  }

  noteCredentials(problem: CredentialProblem | undefined): void {
    this.outdated = problem;
  }

  /** Begins a scan, and clears the unexpected error of the previous one. */
  beginScan(paused: string | undefined): void {
    this.pause = paused;
    this.unexpected = undefined;
  }

  /** Notes an unexpected error. Only the first one of a scan is reported. */
  noteFault(message: string): void {
    this.unexpected ??= message;
  }

  /** Updates the `TimelineTable` from the lists of timelines that a scan has read. */
  finishScan(now: Inventory): Invalidated {
    const expected =
      this.memberIds === undefined ? [] : [...now.views.values()].filter((view) => !isGoneForGood(this.spec, view));
    const { changed } = compareScans(this.inventory, now);
    const mayHaveLostMajority = hasSecondOutage(this.inventory, now);
    const voided = this.timelines.follow(now, expected, this.ownership);
    this.trackings.followScan([...voided.contradicted, ...voided.stillContradicted], this.admission.isBusy);
    // Also detect restarts from the pods' statuses, because not every safekeeper reports when its process started.
    const renewed = this.podWatch.finishScan(this.discovery, this.search?.pods ?? []);
    for (const record of renewed.length === 0 ? [] : this.timelines.values())
      if (!record.isStale && renewed.some((id) => record.involves(id)))
        record.invalidateVerdict(this.options.clock.monotonicMs());
    const mayHaveStarted = this.lastScanAtMs === undefined || changed.length + renewed.length > 0;
    if (mayHaveStarted || mayHaveLostMajority) this.named?.positions.sweepSoon();
    this.lastScanAtMs = this.options.clock.wallTimeMs();
    return voided;
  }

  /** Stores the pods that the URLs in `spec.safekeepers` refer to. */
  foundNamed(pods: readonly NamedPod[]): void {
    this.connection.addresses.update(pods);
    this.knownPods = pods;
  }

  searchPods(search: PodSearch): void {
    this.search = search;
  }

  /** Applies the result of a pod search. */
  found(discovery: Discovery): void {
    const there = discovery.safekeepers.filter(({ isGone }) => !isGone);
    const connected = this.connectTo(
      there.map(({ id, url }) => ({ id, url, peerUrl: url })),
      this.safekeepers,
    );
    const absent = (id: SafekeeperId, url: string) => {
      const known = this.safekeepers.get(id);
      return known?.isAbsent === true ? known : absentSafekeeper(id, url, this.options.clock);
    };
    this.handles = new Map(
      discovery.safekeepers.map(({ id, url }) => [id, connected.get(id) ?? absent(id, url)] as const),
    );
    this.lastDiscovery = discovery;
    this.knownPods = this.search?.pods ?? [];
  }

  private connectTo(
    addresses: readonly SafekeeperAddress[],
    before: ReadonlyMap<SafekeeperId, SafekeeperHandle>,
  ): Map<SafekeeperId, SafekeeperHandle> {
    return new Map(
      addresses.map(({ id, url, peerUrl }) => {
        const known = before.get(id);
        if (known?.isAbsent === false && known.url === url && known.peerUrl === peerUrl) return [id, known];
        return [id, connectSafekeeper({ id, url, peerUrl }, this.connection.safekeepers, this.options.clock)];
      }),
    );
  }
}
