import { isDeepStrictEqual } from 'node:util';
import { LRUCache } from 'lru-cache';
import type { Clock } from '../../../base/clock.ts';
import { Failure } from '../../../base/failure.ts';
import type { TenantId, TenantTimelineId, TimelineId } from '../../../domain/ids.ts';
import type { Lsn } from '../../../domain/lsn.ts';
import type { PageserverClient } from '../../../safekeeper/pageserver.ts';
import { forcedInPlaceOf, isForced, replacedBy } from './forced-timeout.ts';
import type { ShardDirectory } from './shard-directory.ts';

export interface UploadsOptions {
  readonly directory: ShardDirectory;
  /**
   * The storage controller, if there is one. A tenant's settings are then changed through the controller, for two reasons: the controller
   * would undo a change made directly at a pageserver, and only the controller can change all shards.
   */
  readonly controller: PageserverClient | undefined;
  readonly clock: Clock;
}

/**
 * A rescue forces an upload by shortening the tenant's `checkpoint_timeout`. The short value stays for this long after the rescue's last
 * request. That must be longer than the default `compaction_period`, because a pageserver checks the timeout only once in that period.
 */
const WANTED_MS = 30_000;
const LOOK_MS = 5_000;
/**
 * How long the result of a request is reused. The timelines of a tenant are rescued together, and would send the same
 * requests.
 */
const SHARED_MS = 2_000;
const TENANTS_MAX = 10_000;

/**
 * Does the only two things that the operator ever changes on a pageserver, both after a timeline has lost its quorum:
 * - It makes the pageserver upload the WAL that is only in the pageserver's memory.
 * - It makes the pageserver forget WAL records that change no data. A pageserver never uploads such records alone.
 */
export class Uploads {
  private readonly options: UploadsOptions;
  private readonly recent = new LRUCache<string, { readonly atMs: number; readonly done: Promise<unknown> }>({
    max: TENANTS_MAX,
  });
  /** Tenants whose `checkpoint_timeout` may have been shortened to force an upload, each with the time of the last call of `watch`. */
  private readonly watched = new Map<TenantId, number>();

  constructor(options: UploadsOptions) {
    this.options = options;
  }

  /**
   * Asks the pageserver to upload the timeline's WAL at once. `position` is the LSN up to which the pageserver has read. False if the
   * pageserver refuses or does not respond in time. The caller then has to use {@link force}, which is slower.
   */
  async flush(timeline: TenantTimelineId, position: Lsn, signal: AbortSignal): Promise<boolean> {
    const [shard] = this.options.directory.shardsOf(timeline.tenantId);
    // Give up if the tenant is sharded, because Neon's request for an upload accepts only a tenant's id, not a shard's.
    if (shard?.id !== timeline.tenantId) return false;
    return await shard.client.flush(timeline, position, signal).catch((error: unknown) => {
      signal.throwIfAborted();
      if (!(error instanceof Failure)) throw error;
      return false;
    });
  }

  /**
   * Makes the pageserver upload the timeline's WAL, at once if it can, and otherwise soon. `position` is the LSN up to which the pageserver
   * has read. This is for callers that cannot store the tenant's `checkpoint_timeout`, so the setting is shortened only if the short value
   * can encode the original one.
   */
  async hasten(timeline: TenantTimelineId, position: Lsn, signal: AbortSignal): Promise<void> {
    const { tenantId } = timeline;
    if ((await this.judgeEmptyRecords(timeline, signal)) !== undefined) return;
    if (await this.flush(timeline, position, signal)) return;
    this.watch(tenantId);
    const own = await this.setting(tenantId, signal);
    if (!isForced(own) && replacedBy(forcedInPlaceOf(own)) !== undefined) await this.force(tenantId, own, signal);
  }

  /** The tenant's current `checkpoint_timeout`, which may be the short one that a rescue sets. Empty if the tenant has none. */
  setting(tenant: TenantId, signal: AbortSignal): Promise<string> {
    return this.shared(`read ${tenant}`, () =>
      this.atOwner(tenant, (owner) => owner.checkpointTimeout(tenant, signal)),
    );
  }

  /**
   * Sets a short `checkpoint_timeout`, so that the pageserver uploads within the tenant's `compaction_period`. `own` is the tenant's
   * original `checkpoint_timeout`. The caller must have stored that value, so that it can be put back.
   */
  async force(tenant: TenantId, own: string, signal: AbortSignal): Promise<void> {
    await this.set(tenant, forcedInPlaceOf(own), signal);
  }

  /**
   * Puts the tenant's original `checkpoint_timeout` back, after a rescue has shortened the setting. The original value is taken from
   * `stored`, or else decoded from the short value (see forced-timeout.ts). Nothing is changed if the original value is unknown, or if
   * somebody has set another value meanwhile.
   */
  async reset(tenant: TenantId, stored: string | undefined, signal: AbortSignal): Promise<void> {
    const setting = await this.setting(tenant, signal);
    const own = stored ?? replacedBy(setting);
    if (isForced(setting) && own !== undefined) await this.set(tenant, own, signal);
  }

  /**
   * Arranges for the tenant's original `checkpoint_timeout` to be put back half a minute after the last call of this method, unless a
   * rescue has put it back by then.
   */
  watch(tenant: TenantId): void {
    this.watched.set(tenant, this.options.clock.monotonicMs());
  }

  /**
   * Puts a tenant's original `checkpoint_timeout` back once no rescue needs the shortened value. Runs until the cluster is closed, and
   * never rejects.
   */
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
   * A timeline can end in *empty* WAL, whose records change no data. A pageserver never uploads such WAL. This method checks for that case:
   * - `Droppable`: the timeline ends in empty WAL, and the pageserver may forget that WAL.
   * - `Needed`: it ends in empty WAL, but the pageserver must keep it, because a branch of the tenant begins in WAL that is not uploaded.
   * - undefined: all WAL is uploaded, or the WAL that is not uploaded changes data, or the tenant is sharded.
   */
  async judgeEmptyRecords({ tenantId, timelineId }: TenantTimelineId, signal: AbortSignal) {
    if (!(await this.areEmpty(tenantId, (each) => each === timelineId, signal))) return undefined;
    return (await this.hasBranchInMemory(tenantId, signal)) ? 'Needed' : 'Droppable';
  }

  /**
   * Makes the pageserver forget the WAL that it has not uploaded, if that WAL changes no data.
   *
   * The method reloads the tenant, which sets *all* its timelines back to their last upload. So it does nothing if another timeline would
   * lose data. Timelines that still have a quorum are safe, because the pageserver can read their WAL from the safekeepers again.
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

  /**
   * Looks at the WAL that the pageserver has not uploaded, in the timelines that `fits` selects. True if there is such WAL, and none of its
   * records changes data.
   */
  private async areEmpty(
    tenant: TenantId,
    fits: (timeline: TimelineId) => boolean,
    signal: AbortSignal,
  ): Promise<boolean> {
    const [shard, ...others] = this.options.directory.shardsOf(tenant);
    // Only an unsharded tenant can be left with WAL that changes no data and is never uploaded. Shards report such WAL as uploaded.
    if (shard === undefined || others.length > 0) return false;
    const listOpen = async () =>
      (await shard.client.timelinesOf(shard, signal))
        .filter((each) => fits(each.timelineId) && each.uploadedLsn < each.lastRecordLsn)
        .sort((a, b) => (a.timelineId < b.timelineId ? -1 : 1));
    const open = await listOpen();
    if (open.length === 0 || open.some((each) => each.flushedLsn > each.uploadedLsn)) return false;
    for (const each of open) if (await shard.client.hasLayersInMemory(shard, each.timelineId, signal)) return false;
    // The code above has looked for data that is not uploaded, first on the pageserver's disk and then in its memory. It would miss data
    // that moved to disk in between. So make sure that the pageserver's LSNs have not changed meanwhile.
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
      'the tenant is sharded, so only a storage controller can make its pageservers upload: set spec.storageController',
    );
  }

  /**
   * Sends a request once for several callers. Callers that ask while the request runs, or right after it has ended, get the same result.
   */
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
