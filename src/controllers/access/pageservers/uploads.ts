import { isDeepStrictEqual } from 'node:util';
import { LRUCache } from 'lru-cache';
import type { Clock } from '../../../base/clock.ts';
import { Failure } from '../../../base/failure.ts';
import type { TenantId, TenantTimelineId, TimelineId } from '../../../domain/ids.ts';
import type { PageserverClient } from '../../../safekeeper/pageserver.ts';
import { forcedInPlaceOf, isForced, replacedBy } from './forced-timeout.ts';
import type { ShardDirectory } from './shard-directory.ts';

export interface UploadsOptions {
  readonly directory: ShardDirectory;
  /** It would undo a setting that is made at a pageserver, and only it can set one for all shards. */
  readonly controller: PageserverClient | undefined;
  readonly clock: Clock;
}

/** Longer than the default `compaction_period`, so that the upload has begun. */
const WANTED_MS = 30_000;
const LOOK_MS = 5_000;
/** The timelines of a tenant are rescued together, and share its requests. */
const SHARED_MS = 2_000;
const TENANTS_MAX = 10_000;

/** Has a pageserver upload what it has in memory: the only changes that the operator makes there, and only in a rescue. */
export class Uploads {
  private readonly options: UploadsOptions;
  private readonly recent = new LRUCache<string, { readonly atMs: number; readonly done: Promise<unknown> }>({
    max: TENANTS_MAX,
  });
  /** Tenants whose setting may be forced, and when that was last wanted. */
  private readonly watched = new Map<TenantId, number>();

  constructor(options: UploadsOptions) {
    this.options = options;
  }

  /** The tenant's own `checkpoint_timeout`, empty without one. It may be a forced one. */
  setting(tenant: TenantId, signal: AbortSignal): Promise<string> {
    return this.shared(`read ${tenant}`, () =>
      this.atOwner(tenant, (owner) => owner.checkpointTimeout(tenant, signal)),
    );
  }

  /** `own` is the setting, which was stored before. The upload follows within the tenant's `compaction_period`. */
  async force(tenant: TenantId, own: string, signal: AbortSignal): Promise<void> {
    await this.set(tenant, forcedInPlaceOf(own), signal);
  }

  /** A value that somebody has set meanwhile stays, and so does a forced one of which nothing says what it has replaced. */
  async reset(tenant: TenantId, stored: string | undefined, signal: AbortSignal): Promise<void> {
    const setting = await this.setting(tenant, signal);
    const own = stored ?? replacedBy(setting);
    if (isForced(setting) && own !== undefined) await this.set(tenant, own, signal);
  }

  /** The tenant's setting is put back half a minute after the last call, if no rescue has done that. */
  watch(tenant: TenantId): void {
    this.watched.set(tenant, this.options.clock.monotonicMs());
  }

  /** Until the cluster is closed. Never rejects. */
  async resetLeftSettings(closed: AbortSignal): Promise<void> {
    const { clock } = this.options;
    while (!closed.aborted) {
      for (const [tenant, wantedAtMs] of this.watched) {
        if (closed.aborted || clock.monotonicMs() - wantedAtMs < WANTED_MS) continue;
        this.watched.delete(tenant);
        const isFinal = (error: unknown) =>
          error instanceof Failure && ['TenantNotFound', 'BadUsage', 'CredentialsInvalid'].includes(error.reason);
        await this.reset(tenant, undefined, closed).catch((error: unknown) => isFinal(error) || this.watch(tenant));
      }
      await clock.sleep(LOOK_MS, closed).catch(() => undefined);
    }
  }

  /**
   * Set if the pageserver is beyond its upload by records without data alone. It never uploads such a position. `Needed`: a branch
   * of the tenant begins within such records.
   */
  async judgeEmptyRecords({ tenantId, timelineId }: TenantTimelineId, signal: AbortSignal) {
    if (!(await this.areEmpty(tenantId, (each) => each === timelineId, signal))) return undefined;
    return (await this.hasBranchInMemory(tenantId, signal)) ? 'Needed' : 'Droppable';
  }

  /**
   * Attaches the tenant again, which takes every timeline back to its upload. That is done only if none loses data by it, but
   * those that `hasQuorum`, which get it again.
   */
  async dropEmptyRecords(
    { tenantId, timelineId }: TenantTimelineId,
    hasQuorum: (other: TenantTimelineId) => boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const isExposed = (each: TimelineId) => each === timelineId || !hasQuorum({ tenantId, timelineId: each });
    await this.shared(`reset ${tenantId}`, async () => {
      const [shard] = this.options.directory.shardsOf(tenantId);
      if ((await this.areEmpty(tenantId, isExposed, signal)) && !(await this.hasBranchInMemory(tenantId, signal)))
        await shard?.client.reset(shard, signal);
    });
  }

  private async hasBranchInMemory(tenant: TenantId, signal: AbortSignal): Promise<boolean> {
    const [shard] = this.options.directory.shardsOf(tenant);
    const timelines = (await shard?.client.timelinesOf(shard, signal)) ?? [];
    const uploaded = new Map(timelines.map(({ timelineId, uploadedLsn }) => [timelineId, uploadedLsn]));
    return timelines.some(
      ({ ancestor }) => ancestor !== undefined && ancestor.lsn > (uploaded.get(ancestor.timelineId) ?? ancestor.lsn),
    );
  }

  /** Whether some of these timelines are beyond their upload, and all of them by records without data. */
  private async areEmpty(
    tenant: TenantId,
    fits: (timeline: TimelineId) => boolean,
    signal: AbortSignal,
  ): Promise<boolean> {
    const [shard, ...others] = this.options.directory.shardsOf(tenant);
    // Shards do upload such positions.
    if (shard === undefined || others.length > 0) return false;
    const listOpen = async () =>
      (await shard.client.timelinesOf(shard, signal))
        .filter((each) => fits(each.timelineId) && each.uploadedLsn < each.lastRecordLsn)
        .sort((a, b) => (a.timelineId < b.timelineId ? -1 : 1));
    const open = await listOpen();
    if (open.length === 0 || open.some((each) => each.flushedLsn > each.uploadedLsn)) return false;
    for (const each of open) if (await shard.client.hasLayersInMemory(shard, each.timelineId, signal)) return false;
    // A layer may have left the memory meanwhile.
    return isDeepStrictEqual(await listOpen(), open);
  }

  private async set(tenant: TenantId, value: string, signal: AbortSignal): Promise<void> {
    const [own, other] = isForced(value) ? ['force', 'reset setting'] : ['reset setting', 'force'];
    await this.shared(`${own} ${tenant}`, async () => {
      this.recent.delete(`${other} ${tenant}`);
      try {
        await this.atOwner(tenant, (owner) => owner.setCheckpointTimeout(tenant, value, signal));
      } finally {
        this.recent.delete(`read ${tenant}`);
      }
    });
  }

  private async atOwner<Value>(tenant: TenantId, call: (owner: PageserverClient) => Promise<Value>): Promise<Value> {
    const { controller, directory } = this.options;
    try {
      if (controller !== undefined) return await call(controller);
    } catch (error) {
      if (!(error instanceof Failure) || error.reason !== 'TenantNotFound') throw error;
    }
    const [shard] = directory.shardsOf(tenant);
    if (shard?.id === tenant) return await call(shard.client);
    throw new Failure(
      'BadUsage',
      'only a storage controller can have a sharded tenant upload: set spec.storageController',
    );
  }

  /** Callers that come while a request runs, or right after it, get its result. */
  private async shared<Value>(key: string, request: () => Promise<Value>): Promise<Value> {
    const { clock } = this.options;
    const known = this.recent.get(key);
    if (known !== undefined && clock.monotonicMs() - known.atMs < SHARED_MS) return (await known.done) as Value;
    const entry = { atMs: Number.POSITIVE_INFINITY, done: request() };
    this.recent.set(key, entry);
    try {
      return await entry.done;
    } finally {
      entry.atMs = clock.monotonicMs();
    }
  }
}
