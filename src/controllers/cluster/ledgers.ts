import { configMapName, SHARD_COUNT } from '../../api/ledger.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import type { Clock } from '../../base/clock.ts';
import { startDeadline } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { isApiError, KubeApiError } from '../../kube/api-error.ts';
import { keyOf, nameOf, type ObjectKey } from '../../kube/object.ts';
import type { ReconcileResult } from '../../kube/queue/controller.ts';
import type { Store } from '../../kube/watching/store.ts';
import { wasLedgerKept } from '../state/ledger-gap.ts';
import { Ledger } from '../state/ledger.ts';
import type { ClusterRegistry } from '../state/registry.ts';
import type { TimelineTable } from '../state/table.ts';
import { configMapPages, type LedgerClient, removeOrphanedPages } from './ledger-pages.ts';

export interface LedgersOptions {
  readonly client: LedgerClient;
  readonly clusters: Pick<Store<SafekeeperCluster>, 'get' | 'values'>;
  readonly registry: Pick<ClusterRegistry, 'timelinesOf'>;
  readonly isLeading: () => boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Open {
  readonly table: TimelineTable;
  readonly ledger: Ledger;
  /** Monotonic time at which one of the ledger's ConfigMaps was last checked for changes by somebody else. */
  checkedAtMs: number | undefined;
  savedAtMs: number;
}

/**
 * The pause between two writes of the ledger, so that changes are written together. After a write of several ConfigMaps, the pause is
 * longer by `SHARD_PAUSE_MS` for each extra one. It never exceeds 44 s, so a change is stored within a minute.
 */
const WRITE_PAUSE_MS = 20_000;
const SHARD_PAUSE_MS = 1_500;
/** How often the operator looks for new changes while a ledger has nothing to write. That check sends no request. */
const IDLE_PAUSE_MS = 5_000;
const CHECK_INTERVAL_MS = 60_000;
const LAG_MS_MAX = 60_000;
/**
 * How long the operator retries when the API server forbids reading the ledger. After this time the operator goes on without the ledger,
 * because a missing permission must not stop all healing.
 */
const PERMISSION_WAIT_MS = 60_000;
/**
 * The time limit for writing the ledgers when the operator stops. The limit is short, because the next leader cannot take over before these
 * writes have ended.
 */
const LAST_SAVE_TIMEOUT_MS = 2_000;
const LOGGED_NAMES_MAX = 20;

/** Decides when the clusters' ledgers are written. No recovery waits for a write. */
export class Ledgers {
  private readonly options: LedgersOptions;
  private readonly opened = new WeakMap<TimelineTable, Open>();
  /** For each cluster, the monotonic time at which the API server began to forbid reading the cluster's ledger. */
  private readonly refusedSinceMs = new Map<ObjectKey, number>();

  constructor(options: LedgersOptions) {
    this.options = options;
  }

  /**
   * Reads the cluster's ledger into its `TimelineTable`. Throws while the ledger cannot be read, because without the ledger the operator
   * could mistake a replica that was rolled back for a healthy one.
   */
  async load(cluster: SafekeeperCluster, table: TimelineTable, signal: AbortSignal): Promise<void> {
    const { metadata } = cluster;
    const { client, clock, log } = this.options;
    const ledger = new Ledger(table, configMapPages(client, metadata.namespace, metadata.uid ?? ''), (page) => {
      const fields = { cluster: keyOf(cluster), configMap: configMapName(page) };
      log.warn(
        fields,
        "A ConfigMap with the timelines' positions is damaged. The operator rewrites that ConfigMap with the positions that are still known",
      );
    });
    try {
      await ledger.load(signal);
    } catch (error) {
      // Go on without the ledger if the operator may not read its ConfigMaps. An operator without that permission has probably never stored
      // a ledger. The first attempt to write the ledger will report the missing permission.
      if (!isApiError(error, 'Forbidden') || this.awaitsPermission(cluster)) throw error;
    }
    this.refusedSinceMs.delete(keyOf(cluster));
    this.opened.set(table, { table, ledger, checkedAtMs: undefined, savedAtMs: clock.monotonicMs() });
  }

  readonly reconcile = async (key: ObjectKey, signal: AbortSignal): Promise<ReconcileResult> => {
    const { clusters, clock } = this.options;
    if (clusters.get(key) === undefined) {
      this.refusedSinceMs.delete(key);
      await this.removeOrphans(key, signal);
      return { kind: 'Done' };
    }
    const open = this.writable(key);
    if (open === undefined) return { kind: 'RequeueAfter', delayMs: IDLE_PAUSE_MS };
    try {
      const delayMs = await this.update(key, open, signal);
      open.savedAtMs = clock.monotonicMs();
      open.table.noteLedgerProblem(undefined);
      return { kind: 'RequeueAfter', delayMs };
    } catch (error) {
      if (signal.aborted || !(error instanceof Failure)) throw error;
      const isRefused = error instanceof KubeApiError && [400, 403, 413, 422].includes(error.code);
      if (isRefused || clock.monotonicMs() - open.savedAtMs > LAG_MS_MAX)
        open.table.noteLedgerProblem(describeError(error));
      return { kind: 'RequeueAfter', delayMs: isRefused ? WRITE_PAUSE_MS : IDLE_PAUSE_MS };
    }
  };

  /** Writes all changed ledgers at an orderly stop, after the controllers have ended. Never rejects. */
  async saveAll(signal: AbortSignal): Promise<void> {
    using deadline = startDeadline(LAST_SAVE_TIMEOUT_MS, 'the last write of the ledgers', signal);
    const ledgers = [...this.options.clusters.values()].flatMap((each) => this.writable(keyOf(each))?.ledger ?? []);
    await Promise.allSettled(ledgers.filter(({ needsSave }) => needsSave).map((each) => each.save(deadline.signal)));
  }

  /**
   * The API server has forbidden reading the ledger. Returns true if the operator should wait and retry, instead of going on without it.
   *
   * The operator waits for up to `PERMISSION_WAIT_MS` if the cluster's status shows that a ledger exists. The permission may soon be back,
   * for example if roles are being replaced. An operator that went on would then overwrite the entries that it has never read.
   */
  private awaitsPermission(cluster: SafekeeperCluster): boolean {
    const nowMs = this.options.clock.monotonicMs();
    const sinceMs = this.refusedSinceMs.get(keyOf(cluster)) ?? nowMs;
    this.refusedSinceMs.set(keyOf(cluster), sinceMs);
    return wasLedgerKept(cluster.status ?? {}) && nowMs - sinceMs < PERMISSION_WAIT_MS;
  }

  /** Does the work that is due on one ledger, and returns the pause in ms until the next call. */
  private async update(key: ObjectKey, open: Open, signal: AbortSignal): Promise<number> {
    const nowMs = this.options.clock.monotonicMs();
    if (open.checkedAtMs === undefined) await this.removeOrphans(key, signal);
    open.checkedAtMs ??= nowMs;
    const { ledger, table } = open;
    const forgotten = table.takeForgotten();
    if (forgotten.length > 0) {
      const fields = { cluster: key, count: forgotten.length, first: forgotten.slice(0, LOGGED_NAMES_MAX) };
      this.options.log.warn(
        fields,
        "The ledger (the ConfigMaps with the timelines' positions) lists timelines that no safekeeper has. The previous operator did not keep the ledger up to date, so these timelines are assumed to have been deleted",
      );
    }
    const isCheckDue = nowMs - open.checkedAtMs >= CHECK_INTERVAL_MS;
    if (isCheckDue) {
      await ledger.check(signal);
      open.checkedAtMs = nowMs;
    }
    if (ledger.needsSave) {
      const foldCount = (await ledger.save(signal)) + (await this.compact(key, ledger, signal));
      return WRITE_PAUSE_MS + SHARD_PAUSE_MS * Math.min(foldCount, SHARD_COUNT);
    }
    if (isCheckDue && ledger.isJournalShared) await this.compact(key, ledger, signal);
    return IDLE_PAUSE_MS;
  }

  /**
   * Moves entries from the ledger's ConfigMap for recent changes to the ledger's long-term ConfigMaps. A failure is only logged, because
   * the entries then stay in the ConfigMap for recent changes, and nothing is lost.
   */
  private async compact(key: ObjectKey, ledger: Ledger, signal: AbortSignal): Promise<number> {
    try {
      return await ledger.compact(signal);
    } catch (error) {
      if (signal.aborted || !(error instanceof Failure)) throw error;
      const fields = { cluster: key, detail: describeError(error) };
      this.options.log.warn(
        fields,
        "One of the ConfigMaps with the timelines' positions was not written. Nothing is lost: its entries stay in the ConfigMap for recent changes",
      );
      return 0;
    }
  }

  private writable(key: ObjectKey): Open | undefined {
    const { clusters, registry, isLeading } = this.options;
    const table = registry.timelinesOf(key);
    const isCurrent = table !== undefined && table.uid === clusters.get(key)?.metadata.uid;
    return isCurrent && isLeading() ? this.opened.get(table) : undefined;
  }

  private async removeOrphans(key: ObjectKey, signal: AbortSignal): Promise<void> {
    const { client, clusters } = this.options;
    const exists = (uid: string) => [...clusters.values()].some(({ metadata }) => metadata.uid === uid);
    await removeOrphanedPages(client, nameOf(key).namespace ?? '', exists, signal);
  }
}
