import type { ClusterSpec, SafekeeperAddress } from '../../api/cluster-spec.ts';
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import { stormBrake } from '../../domain/recovery/storm-brake.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { Priority } from '../../kube/queue/queue.ts';
import { BEING_RESTORED } from '../../safekeeper/http-api/api.ts';
import { StorageControllerClient } from '../../safekeeper/storage-controller.ts';
import type { TimelineRecord } from './record.ts';
import { CheckSchedule } from './schedule.ts';
import { screen } from './screen.ts';
import type { TimelineTable } from './table.ts';
import { timelineKey } from './timeline-keys.ts';
import { Trackings } from './tracking.ts';
import { Admission } from '../recoveries/admission/admission.ts';
import type { ClusterConnection } from '../access/connection/cluster-connection.ts';
import type { CredentialProblem } from '../access/connection/credentials.ts';
import type { NamedPod } from '../access/connection/named-pods.ts';
import { absentSafekeeper, connectSafekeeper, type SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import { CreationBackoff } from './creation-backoff.ts';
import type { PodSearch } from '../access/discovery/discover.ts';
import type { Discovery } from '../access/discovery/pod-directory.ts';
import type { SafekeeperPod } from '../access/discovery/pods.ts';
import type { Inventory, SafekeeperView } from '../access/inventory/inventory.ts';
import { Ownership } from '../access/inventory/ownership.ts';
import { Migrations } from '../recoveries/migrations.ts';
import { isGoneForGood } from './replacements.ts';

export interface ClusterRuntimeOptions {
  readonly clock: Clock;
  readonly log: Logger;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  readonly enqueueTimeline: (key: ObjectKey, priority: Priority) => void;
}

/** The parts of a usable SafekeeperCluster, shared by the controllers of clusters and timelines. */
export class ClusterRuntime {
  readonly key: ObjectKey;
  readonly connection: ClusterConnection;
  readonly timelines: TimelineTable;
  readonly schedule: CheckSchedule;
  readonly admission: Admission;
  /** Timelines that are being worked on. */
  readonly trackings = new Trackings();
  readonly creations = new CreationBackoff();
  spec: ClusterSpec;
  safekeepers: ReadonlyMap<SafekeeperId, SafekeeperHandle>;
  /** Search for pods with its last result; undefined when the spec lists the safekeepers. */
  podSearch: PodSearch | undefined;
  discovery: Discovery | undefined;
  /** The pods of the safekeepers, as far as they are known. */
  pods: readonly Pick<SafekeeperPod | NamedPod, 'url' | 'name' | 'uid'>[] = [];
  /** Wall time; undefined before the first scan. */
  scannedAtMs: number | undefined;
  /** Both are undefined without a storage controller in the spec. */
  ownership: Ownership | undefined;
  migrations: Migrations | undefined;
  /** Why the whole cluster is paused, if it is. */
  paused: string | undefined;
  /** Unexpected error of the last reconcile, for people. */
  fault: string | undefined;
  /** Why the current credentials may be outdated, if so. */
  credentialProblem: CredentialProblem | undefined;
  private lastBrake: string | undefined;
  private readonly options: ClusterRuntimeOptions;

  constructor(
    { key, connection, timelines }: Pick<ClusterRuntime, 'key' | 'connection' | 'timelines'>,
    spec: ClusterSpec,
    options: ClusterRuntimeOptions,
  ) {
    this.options = options;
    this.key = key;
    this.spec = spec;
    this.connection = connection;
    this.timelines = timelines;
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
      screen: (signal) => screen(timelines, this.safekeepers.values(), options.log.child({ cluster: key }), signal),
      enqueue: (record) => this.enqueue(record, 'routine'),
    });
    this.safekeepers = this.connectTo(spec.source.kind === 'static' ? spec.source.safekeepers : [], new Map());
    this.useController(spec);
  }

  get uid(): string | undefined {
    return this.timelines.uid;
  }

  get inventory(): Inventory {
    return this.timelines.inventory;
  }

  /** The safekeepers that should respond. */
  get expected(): SafekeeperView[] {
    return [...this.inventory.views.values()].filter((view) => !isGoneForGood(this.spec, view));
  }

  /** Why no recovery may start, if so ("The storm brake" in docs/internals/safety.md). */
  get brake(): string | undefined {
    return this.lastBrake;
  }

  /** Derives the brake from the table. Timelines in trouble learn of a change. */
  updateBrake(): void {
    const {
      expected,
      timelines,
      spec: { recovery },
    } = this;
    const wasBraked = this.lastBrake !== undefined;
    this.lastBrake = stormBrake({
      safekeeperCount: expected.length,
      unreachableCount: expected.filter(({ state }) => state.kind === 'Unreachable').length,
      timelineCount: timelines.size,
      lost: [...timelines.lostReplicas()],
      gracePeriodMs: recovery.gracePeriodMs,
      maxUnavailable: recovery.maxUnavailablePercent / 100,
      maxLost: recovery.maxLostPercent / 100,
    });
    if (wasBraked !== (this.lastBrake !== undefined)) this.schedule.prioritize(this.trackings.records());
  }

  /** Whether the safekeeper does not run yet because `restore` does. */
  isWaiting(id: SafekeeperId): boolean {
    const state = this.inventory.views.get(id)?.state;
    if (state?.kind !== 'Unreachable') return false;
    return (
      state.problem.includes(BEING_RESTORED) ||
      this.podSearch?.pods?.some(({ waitingId }) => waitingId === Number(id)) === true
    );
  }

  /** Whether a replica that the safekeeper does not find is sealed. Of many seals its pod names only the first. */
  sealOf(id: SafekeeperId, { timelineId }: TenantTimelineId): 'Managed' | 'Unmanaged' | undefined {
    const url = this.safekeepers.get(id)?.url;
    const sealed = this.podSearch?.pods?.find((pod) => pod.url === url)?.sealed;
    if (sealed === undefined || (sealed.count === sealed.timelines.length && !sealed.timelines.includes(timelineId)))
      return undefined;
    return sealed.isManaged && this.spec.protection?.injectRestore === true ? 'Managed' : 'Unmanaged';
  }

  enqueue({ name }: TimelineRecord, priority: Priority): void {
    this.options.enqueueTimeline(timelineKey(this.key, name.key), priority);
  }

  /** Ends all work on the timeline, but for a running migration. */
  abandon(record: TimelineRecord, why: string): void {
    const key = timelineKey(this.key, record.name.key);
    this.trackings.end(record, why);
    this.admission.withdraw(key);
    this.migrations?.withdraw(key);
  }

  /** Cancels all recoveries, and sends nothing more. */
  close(): void {
    for (const record of this.trackings.records()) this.trackings.end(record, 'the cluster is gone or unusable');
    this.connection.close();
  }

  /** All safekeepers of the cluster; undefined while some of them are unknown. */
  get memberIds(): SafekeeperId[] | undefined {
    return this.discovery?.isComplete === false ? undefined : [...this.safekeepers.keys()];
  }

  /**
   * Applies a changed spec. Unchanged safekeepers keep their handles, and those found by pods stay until the next
   * search.
   */
  update(spec: ClusterSpec): void {
    if (spec.source.kind === 'static') {
      this.safekeepers = this.connectTo(spec.source.safekeepers, this.safekeepers);
      this.podSearch = undefined;
      this.discovery = undefined;
    }
    this.admission.setLimits(spec.recovery);
    if (spec.storageController?.url !== this.spec.storageController?.url) this.useController(spec);
    this.spec = spec;
  }

  private useController({ storageController }: ClusterSpec): void {
    this.ownership = undefined;
    this.migrations = undefined;
    if (storageController === undefined) return;
    const { clock, log, enqueueTimeline } = this.options;
    const http = this.connection.storageController;
    const client = new StorageControllerClient({ http, url: storageController.url });
    this.ownership = new Ownership({ cluster: this.key, client, names: this.timelines.names, clock, log });
    this.migrations = new Migrations({
      client,
      enqueue: (key) => enqueueTimeline(key, 'user'),
      clock,
      log,
      closed: this.connection.closed,
    });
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
    this.safekeepers = new Map(
      discovery.safekeepers.map(({ id, url }) => [id, connected.get(id) ?? absent(id, url)] as const),
    );
    this.discovery = discovery;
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
