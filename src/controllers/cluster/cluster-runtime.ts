import type { ClusterSpec, SafekeeperAddress } from '../../api/cluster-spec.ts';
import type { Baseline } from '../../domain/baseline.ts';
import type { ResourceProblem } from '../../domain/conditions.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import type { LostReplica } from '../../domain/storm-brake.ts';
import { nameOf, type ObjectKey } from '../../kube/object.ts';
import { StorageControllerClient } from '../../safekeeper/storage-controller.ts';
import { Admission } from './admission/admission.ts';
import type { ClusterConnection } from './connection/cluster-connection.ts';
import type { CredentialProblem } from './connection/credentials.ts';
import type { NamedPod } from './connection/named-pods.ts';
import type { PodSearch } from './discovery/discover.ts';
import { Baselines } from './inventory/baselines.ts';
import { DrainTurns } from './inventory/drain-turns.ts';
import { EmptiedCluster } from './inventory/emptied.ts';
import { EMPTY_INVENTORY, type Inventory } from './inventory/inventory.ts';
import { Ownership } from './inventory/ownership.ts';
import { Suspects } from './inventory/suspects.ts';
import { Migrations } from './migrations.ts';
import type { Discovery } from './discovery/pod-directory.ts';
import type { SafekeeperPod } from './discovery/pods.ts';
import { Pruner, type PrunerOptions } from './objects/prune.ts';
import { absentSafekeeper, connectSafekeeper, type SafekeeperHandle } from './connection/safekeeper-handle.ts';
import { Scrub } from './inventory/scrub.ts';
import { SoundTimelines } from './inventory/sound-timelines.ts';
import { Sweep, type SweepOptions } from './inventory/sweep.ts';
import { TimelineNames } from './inventory/timeline-names.ts';
import { VanishedTimelines } from './inventory/vanished.ts';

export interface ClusterRuntimeOptions extends PrunerOptions, SweepOptions {
  /** Called with a timeline that should ask for a slot again. */
  readonly onSlotFree: (timeline: ObjectKey) => void;
}

/** What a former operator has left in the cluster's status. */
export interface KnownBefore {
  readonly missing: MissingBefore;
  readonly baselines: ReadonlyMap<string, Baseline>;
}

/** Timelines that were missing for a former operator. */
export interface MissingBefore {
  readonly named: readonly TenantTimelineId[];
  readonly unnamedCount: number;
}

/** State of a SafekeeperCluster between two reconciles, shared by the controllers of clusters and timelines. */
export class ClusterRuntime {
  readonly key: ObjectKey;
  /** UID of the SafekeeperCluster: a later object may have the same name. */
  readonly uid: string | undefined;
  readonly connection: ClusterConnection;
  readonly admission: Admission;
  readonly pruner: Pruner;
  readonly names = new TimelineNames();
  readonly sweep: Sweep;
  readonly scrub: Scrub;
  readonly drainTurns = new DrainTurns();
  readonly sound = new SoundTimelines();
  readonly baselines: Baselines;
  readonly vanished: VanishedTimelines;
  readonly emptied: EmptiedCluster;
  /** Offloaded timelines without an object whose members could not read their WAL, by `tenant/timeline`. */
  readonly unreadable = new Set<string>();
  /** Timelines that lack nothing, but have to be looked at again soon. */
  readonly unsettled = new Set<ObjectKey>();
  spec: ClusterSpec;
  /** The `metadata.generation` at which the timelines were last enqueued. */
  generation: number | undefined;
  safekeepers: ReadonlyMap<SafekeeperId, SafekeeperHandle>;
  /** Search for pods with its last result; undefined when the spec lists the safekeepers. */
  podSearch: PodSearch | undefined;
  discovery: Discovery | undefined;
  /** The pods of the safekeepers, as far as they are known. */
  pods: readonly Pick<SafekeeperPod | NamedPod, 'url' | 'name' | 'uid'>[] = [];
  inventory: Inventory = EMPTY_INVENTORY;
  /** Wall time; undefined before the first scan. */
  scannedAtMs: number | undefined;
  /** Monotonic time in ms at which each safekeeper was last found running that had not been before. */
  readonly foundAtMs = new Map<SafekeeperId, number>();
  /** Number of timelines in each safekeeper's last list, even if a former operator read it. */
  listedCounts: ReadonlyMap<SafekeeperId, number>;
  /** Lists of the storage controller; undefined without one in the spec. */
  ownership: Ownership | undefined;
  /** Changes of timelines' safekeepers; undefined without a storage controller in the spec. */
  migrations: Migrations | undefined;
  /** Timelines that the storage controller names and no safekeeper lists, with the monotonic time in ms since when. */
  unlistedSince: ReadonlyMap<string, number> = new Map();
  /** Why no recovery may start, if so ("The storm brake" in docs/safety.md). */
  brake: string | undefined;
  /** Replicas that disappeared from a list and have not returned, which the storm brake counts. */
  lost: readonly LostReplica[] = [];
  readonly suspects = new Suspects();
  /** Timelines without a replica to spare, by `tenant/timeline`, according to the last lists. */
  exposed: ReadonlySet<string> = new Set();
  /** Why the whole cluster is paused, if it is. */
  paused: string | undefined;
  /** Unexpected error of the last reconcile, for people. */
  fault: string | undefined;
  /** Why the API server refuses SafekeeperTimelines, if it does; lasting when it did so at the scan before, too. */
  objectRefusal: { readonly message: string; readonly isLasting: boolean } | undefined;
  /** Why the current credentials may be outdated, if so. */
  credentialProblem: CredentialProblem | undefined;

  private readonly options: ClusterRuntimeOptions;

  constructor(
    {
      key,
      uid,
      connection,
      listedCounts,
      missing,
      baselines,
    }: Pick<ClusterRuntime, 'key' | 'uid' | 'connection' | 'listedCounts'> & KnownBefore,
    spec: ClusterSpec,
    options: ClusterRuntimeOptions,
  ) {
    this.options = options;
    this.key = key;
    this.uid = uid;
    this.spec = spec;
    this.connection = connection;
    this.listedCounts = listedCounts;
    this.admission = new Admission(spec.recovery, options.onSlotFree, options.clock, connection.closed);
    this.pruner = new Pruner(options);
    this.sweep = new Sweep(options);
    this.scrub = new Scrub(options);
    this.baselines = new Baselines(baselines, options.clock.monotonicMs());
    this.vanished = new VanishedTimelines(missing.named, options.clock);
    this.emptied = new EmptiedCluster(missing.unnamedCount, listedCounts);
    this.safekeepers = this.connectTo(spec.source.kind === 'static' ? spec.source.safekeepers : [], new Map());
    this.useController(spec);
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
    const { clock, log, onSlotFree } = this.options;
    const http = this.connection.storageController;
    const client = new StorageControllerClient({ http, url: storageController.url });
    this.ownership = new Ownership({ cluster: this.key, client, names: this.names, clock, log });
    this.migrations = new Migrations({ client, enqueue: onSlotFree, clock, log, closed: this.connection.closed });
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

  /** Applies the result of a scan. */
  scanned(inventory: Inventory): void {
    const counts = new Map<SafekeeperId, number>();
    const { views } = this.inventory;
    for (const { id, state, timelines } of inventory.views.values()) {
      // The first scan does not show who was there before.
      const isFound = views.size > 0 && state.kind === 'Reachable' && views.get(id)?.state.kind !== 'Reachable';
      if (isFound) this.foundAtMs.set(id, this.options.clock.monotonicMs());
      const count = timelines?.size ?? this.listedCounts.get(id);
      if (count !== undefined) counts.set(id, count);
    }
    this.listedCounts = counts;
    this.inventory = inventory;
    this.scannedAtMs = this.options.clock.wallTimeMs();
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

export type ClusterEntry =
  | { readonly kind: 'Usable'; readonly cluster: ClusterRuntime }
  | { readonly kind: 'Unusable'; readonly reason: ResourceProblem; readonly message: string };

/** All reconciled clusters. The cluster controller fills it, the timeline controller reads it. */
export class ClusterRegistry implements AsyncDisposable {
  private readonly entries = new Map<ObjectKey, ClusterEntry>();

  get(key: ObjectKey): ClusterEntry | undefined {
    return this.entries.get(key);
  }

  *scans(): Generator<{ readonly namespace: string; readonly cluster: string; readonly scannedAtMs: number }> {
    for (const [key, entry] of this.entries) {
      const scannedAtMs = entry.kind === 'Usable' ? entry.cluster.scannedAtMs : undefined;
      const { namespace = '', name } = nameOf(key);
      if (scannedAtMs !== undefined) yield { namespace, cluster: name, scannedAtMs };
    }
  }

  namesIn(namespace: string): string[] {
    const prefix = `${namespace}/`;
    return [...this.entries.keys()].flatMap((key) => (key.startsWith(prefix) ? [key.slice(prefix.length)] : []));
  }

  /** Closes the connections of the cluster that it replaces. */
  set(key: ObjectKey, entry: ClusterEntry): void {
    const before = this.entries.get(key);
    if (before?.kind === 'Usable' && !(entry.kind === 'Usable' && entry.cluster === before.cluster)) {
      before.cluster.connection.close();
    }
    this.entries.set(key, entry);
  }

  /** Closes the cluster's connections. */
  delete(key: ObjectKey): void {
    const entry = this.entries.get(key);
    if (entry?.kind === 'Usable') entry.cluster.connection.close();
    this.entries.delete(key);
  }

  /** Aborts all running requests. */
  async [Symbol.asyncDispose](): Promise<void> {
    const entries = [...this.entries.values()];
    this.entries.clear();
    await Promise.all(
      entries.map(async (entry) => {
        if (entry.kind === 'Usable') await entry.cluster.connection[Symbol.asyncDispose]();
      }),
    );
  }
}
