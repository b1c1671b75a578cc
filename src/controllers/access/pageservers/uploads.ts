import { isDeepStrictEqual } from 'node:util';
import { LRUCache } from 'lru-cache';
import type { Clock } from '../../../base/clock.ts';
import { Failure } from '../../../base/failure.ts';
import type { TenantId, TenantTimelineId, TimelineId } from '../../../domain/ids.ts';
import type { PageserverClient } from '../../../safekeeper/pageserver.ts';
import type { ShardDirectory } from './shard-directory.ts';

export interface UploadsOptions {
  readonly directory: ShardDirectory;
  /** It would undo a setting that is made at a pageserver, and only it can set one for all shards. */
  readonly controller: PageserverClient | undefined;
  readonly clock: Clock;
}

/** No person chooses this value, so it is never taken for the one to put back. */
export const HURRIED = '1s 1ms';
/** The timelines of a tenant are rescued together, and share its requests. */
const SHARED_MS = 2_000;
const TENANTS_MAX = 10_000;

/** Has a pageserver upload what it has in memory: the only changes that the operator makes there, and only in a rescue. */
export class Uploads {
  private readonly options: UploadsOptions;
  private readonly recent = new LRUCache<string, { readonly atMs: number; readonly done: Promise<unknown> }>({
    max: TENANTS_MAX,
  });

  constructor(options: UploadsOptions) {
    this.options = options;
  }

  /** The tenant's own `checkpoint_timeout`: empty without one, or {@link HURRIED}. */
  setting(tenant: TenantId, signal: AbortSignal): Promise<string> {
    return this.shared(`read ${tenant}`, () =>
      this.atOwner(tenant, (owner) => owner.checkpointTimeout(tenant, signal)),
    );
  }

  /** Store the setting before. The upload follows within the tenant's `compaction_period`. */
  async hurry(tenant: TenantId, signal: AbortSignal): Promise<void> {
    await this.set(tenant, HURRIED, signal);
  }

  /** A value that somebody has set meanwhile stays. */
  async putBack(tenant: TenantId, value: string, signal: AbortSignal): Promise<void> {
    if ((await this.setting(tenant, signal)) === HURRIED) await this.set(tenant, value, signal);
  }

  /** Whether the pageserver is beyond its upload by records without data alone. It never uploads such a position. */
  async hasOnlyEmptyRecords({ tenantId, timelineId }: TenantTimelineId, signal: AbortSignal): Promise<boolean> {
    return await this.areEmpty(tenantId, (each) => each === timelineId, signal);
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
      if (await this.areEmpty(tenantId, isExposed, signal)) await shard?.client.reset(shard, signal);
    });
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
    const [own, other] = value === HURRIED ? ['hurry', 'put back'] : ['put back', 'hurry'];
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
