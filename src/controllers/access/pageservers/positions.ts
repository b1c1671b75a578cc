import type { Clock } from '../../../base/clock.ts';
import { Semaphore } from '../../../base/concurrency.ts';
import { aborted, startDeadline } from '../../../base/deadline.ts';
import { describeError } from '../../../base/failure.ts';
import { limits } from '../../../base/limits.ts';
import { formatTenantTimelineId, type TenantId, type TenantTimelineId, type TimelineId } from '../../../domain/ids.ts';
import { INVALID_LSN, type Lsn } from '../../../domain/lsn.ts';
import type { PageserverAnswer, PageserverPosition } from '../../../domain/rescue/pageserver.ts';
import type { BranchPoint, Ingested } from '../../../domain/history/ingested.ts';
import { type Family, readShards, type TenantPositions } from './read-shards.ts';
import { LASTING_MS, type ShardDirectory } from './shard-directory.ts';

export interface PositionsOptions {
  readonly directory: ShardDirectory;
  /** The tenants of the cluster's timelines. */
  readonly tenants: () => Iterable<TenantId>;
  /** Called when the pageserver's position in a timeline has changed. */
  readonly onMoved: (key: string, position: Ingested) => void;
  /** The LSN up to which the pageserver could read: the end of the committed WAL on the intact replicas. */
  readonly offeredLsn?: (key: string) => Lsn | undefined;
  /** Whether the previous operator process reported that a pageserver had stopped reading WAL. */
  readonly wasStuck?: boolean;
  /** Called when the pageservers' positions in a tenant's timelines have been fetched for the first time. */
  readonly onFound: (tenant: TenantId) => void;
  readonly clock: Clock;
  readonly closed: AbortSignal;
}

/** What the pageservers last reported about a timeline. */
export interface PageserverReading {
  readonly answer: PageserverAnswer;
  readonly ageMs: number;
  /** For how many ms the pageservers have reported the same position. */
  readonly unmovedMs: number;
}

interface Known extends PageserverPosition {
  readonly movedAtMs: number;
  /** Since when (monotonic time) the pageserver has been at this position, although the replicas had more WAL for it to read. */
  readonly behindSinceMs: number | undefined;
  /**
   * Whether the pageserver is known to have the same WAL history as the replicas.
   * - `Advanced`: yes, because the pageserver has just read WAL from the replicas.
   * - `Checked`: yes, because the replicas' WAL was checked at the pageserver's position.
   * - `Outdated`: unknown, because the replicas may have changed, for example in a restart of a safekeeper. Even if the next response shows
   *   a higher position, that proves nothing: the pageserver may have read that WAL before the change.
   * - undefined: unknown.
   */
  fit: 'Advanced' | 'Checked' | 'Outdated' | undefined;
}

interface TenantReading {
  /** Monotonic time at which the operator asked the pageservers about this tenant. If the request failed, the time at which it ended. */
  readonly readAtMs: number;
  /** The tenant's timelines, from the last request to the pageservers that succeeded. */
  readonly timelines: ReadonlyMap<TimelineId, Known | 'Inactive'>;
  readonly family: Family | undefined;
  readonly problem: string | undefined;
}

const SWEEP_INTERVAL_MS = 5 * 60_000;
const SWEEP_RETRY_MS = 30_000;
/**
 * A *sweep* reads the positions of all tenants. It pauses between tenants, so that a pageserver spends at most this fraction of its time on
 * the sweep's requests.
 */
const SWEEP_SHARE_MAX = 1 / 20;
const LOOK_AGAIN_MS = 10_000;
const TICK_MS = 1_000;
const READS_MAX = 4;
const READING_AGE_MIN_MS = 1_000;
/**
 * A pageserver's response counts as recent for this long. The time is longer than a reconcile's wait for an unreachable safekeeper.
 * Otherwise a response could already be too old when the reconcile gets to use it.
 */
const RECENT_MS = 20_000;
/**
 * A pageserver counts as behind the replicas only if it lacks more committed WAL than this. A small gap is normal: the committed WAL can
 * end in the middle of a record, and a pageserver reads only whole records.
 */
const BEHIND_BYTES = 1024n * 1024n;
const STUCK_MS = 4 * 60_000;

/**
 * How far the pageservers have read each timeline. The positions are fetched in the background, so that a routine
 * reconcile does not wait for a pageserver.
 */
export class Positions {
  private readonly options: PositionsOptions;
  private readonly tenants = new Map<TenantId, TenantReading>();
  /**
   * The tenants for which a caller has requested the pageservers' positions now, instead of waiting for the next periodic read. The inner
   * map has the callbacks to run when the answer arrives, one for each `tenant/timeline`.
   */
  private readonly wanted = new Map<TenantId, Map<string, () => void>>();
  private readonly permits = new Semaphore(READS_MAX);
  private sweepAtMs = Number.NEGATIVE_INFINITY;
  /** Tenants that no pageserver has, and since when. */
  private readonly missing = new Map<TenantId, number>();
  private lookedAtMs = Number.NEGATIVE_INFINITY;
  private hasSwept = false;
  private isSweeping = false;

  constructor(options: PositionsOptions) {
    this.options = options;
  }

  /**
   * Why the operator cannot get the pageservers' positions, for example because no pageserver has a tenant. A problem is returned only
   * after it has lasted for `LASTING_MS`, so that a pageserver's restart or a tenant's move raises no alarm.
   */
  get lastingProblem(): string | undefined {
    const [first, ...others] = [...this.missing].filter(([, sinceMs]) => this.lookedAtMs - sinceMs >= LASTING_MS);
    if (first === undefined) return this.options.directory.lastingProblem;
    const more = others.length === 0 ? '' : ` (other missing tenants: ${others.length})`;
    return `no pageserver of spec.pageservers has tenant ${first[0]}${more}`;
  }

  /**
   * Keeps the alarm about a stuck pageserver on when the operator restarts. True if the previous process reported that alarm, until this
   * process has read the positions of all tenants. Meanwhile, a pageserver that is behind the replicas counts as stuck at once.
   */
  get mayStillBeStuck(): boolean {
    return this.options.wasStuck === true && !this.hasSwept;
  }

  /** The timelines whose pageserver responds, but has stopped reading their WAL. */
  *stuck(): Generator<TenantTimelineId> {
    for (const [tenantId, { timelines, readAtMs, problem }] of this.tenants) {
      if (problem !== undefined) continue;
      for (const [timelineId, known] of timelines)
        if (known !== 'Inactive' && readAtMs - (known.behindSinceMs ?? readAtMs) >= STUCK_MS)
          yield { tenantId, timelineId };
    }
  }

  /**
   * The pageserver's last known position, however old. The WAL up to there was committed, so a majority of the replicas should reach at
   * least that LSN.
   */
  ingested({ tenantId, timelineId }: TenantTimelineId): PageserverPosition | undefined {
    const known = this.tenants.get(tenantId)?.timelines.get(timelineId);
    return known === 'Inactive' ? undefined : known;
  }

  ancestorOf({ tenantId, timelineId }: TenantTimelineId): BranchPoint | undefined {
    return this.tenants.get(tenantId)?.family?.ancestors.get(timelineId);
  }

  branchesOf({ tenantId, timelineId }: TenantTimelineId): readonly BranchPoint[] {
    return this.tenants.get(tenantId)?.family?.branches.get(timelineId) ?? [];
  }

  /**
   * Returns the pageservers' last answer about the timeline, or undefined if they have not been asked yet. The method also asks them again
   * in the background if that answer is at least a second old, or was requested before the monotonic time `sinceMs`. `onRead` is called
   * when the new request has ended.
   */
  read(timeline: TenantTimelineId, onRead?: () => void, sinceMs = -Infinity): PageserverReading | undefined {
    const nowMs = this.options.clock.monotonicMs();
    const reading = this.tenants.get(timeline.tenantId);
    const readAtMs = reading?.readAtMs ?? Number.NEGATIVE_INFINITY;
    const ageMs = nowMs - readAtMs;
    if (ageMs >= READING_AGE_MIN_MS || readAtMs < sinceMs) this.want(timeline, onRead);
    if (reading === undefined) return undefined;
    const known = reading.timelines.get(timeline.timelineId);
    const problem =
      reading.problem ??
      (known === 'Inactive'
        ? 'the pageserver has not activated the timeline'
        : this.options.directory.doubtAbout(timeline.tenantId));
    if (problem !== undefined) return { answer: { kind: 'Unknown', problem }, ageMs, unmovedMs: 0 };
    if (typeof known !== 'object') return { answer: { kind: 'NoTimeline' }, ageMs, unmovedMs: 0 };
    return { answer: { kind: 'Position', ...known }, ageMs, unmovedMs: reading.readAtMs - known.movedAtMs };
  }

  /**
   * Fetches the pageserver's position in a newly found timeline, so that the timeline's first status can take the position into account. No
   * request is sent in three cases:
   * - The position is already known.
   * - The periodic read of all tenants is running or due. That read is throttled to spare the pageservers. Right after the operator has
   *   started, every timeline may be new, and a request for each would bypass the throttling.
   * - The last attempt to list the pageservers' shards has failed. A request might then hold up the reconcile until it times out.
   */
  async readNew(timeline: TenantTimelineId, signal: AbortSignal): Promise<void> {
    const { clock, directory } = this.options;
    if (this.isSweeping || clock.monotonicMs() >= this.sweepAtMs || directory.problem !== undefined) return;
    if (this.ingested(timeline) === undefined) await this.readNow(timeline, signal);
  }

  /** Asks the pageservers for the timeline's position, and waits for the request to end. False if it does not end within a few seconds. */
  async readNow(timeline: TenantTimelineId, signal: AbortSignal): Promise<boolean> {
    using deadline = startDeadline(limits.probeTimeoutMs, "reading the pageserver's position", signal);
    const ended = new Promise<void>((resolve) => this.want(timeline, resolve));
    await Promise.race([ended, aborted(deadline.signal)]);
    signal.throwIfAborted();
    return !deadline.signal.aborted;
  }

  /**
   * A pageserver that reads no more WAL may have a different history than the replicas. Returns true if a recent response shows the
   * pageserver standing still at `lsn`, and the histories have not been compared yet.
   *
   * If the last response is too old, the method returns false and asks again. It calls `onStill` if the new response shows `lsn` too.
   */
  standsUnchecked(timeline: TenantTimelineId, lsn: Lsn, onStill: () => void): boolean {
    const known = this.knownAt(timeline, lsn);
    if (known === undefined || known.fit !== undefined) return false;
    const isRecent = () => {
      const { readAtMs = -Infinity, problem } = this.tenants.get(timeline.tenantId) ?? {};
      return problem === undefined && this.options.clock.monotonicMs() - readAtMs <= RECENT_MS;
    };
    if (isRecent()) return true;
    this.read(timeline, () => isRecent() && this.knownAt(timeline, lsn) !== undefined && onStill());
    return false;
  }

  noteChecked(timeline: TenantTimelineId, lsn: Lsn): void {
    const known = this.knownAt(timeline, lsn);
    // The caller has found that the replicas' WAL matches the pageserver at `lsn`. Store that result only if all the tenant's shards are at
    // `lsn`, because it says nothing about a shard that has read further.
    if (known?.highestLsn === lsn) known.fit ??= 'Checked';
  }

  private knownAt({ tenantId, timelineId }: TenantTimelineId, lsn: Lsn): Known | undefined {
    const known = this.tenants.get(tenantId)?.timelines.get(timelineId);
    return typeof known === 'object' && known.lowestLsn === lsn ? known : undefined;
  }

  /**
   * Schedules a new read of the pageservers' positions in all tenants. The positions show how far the commits reach, and so reveal replicas
   * that have lost WAL. Call this method in two cases:
   * - A safekeeper may have just started. Its disk could have been rolled back to a snapshot.
   * - A majority of the safekeepers may have stopped. The positions are needed before these safekeepers return: if their disks are empty, a
   *   compute can at once write new WAL in place of the last commits.
   */
  sweepSoon(): void {
    this.sweepAtMs = Number.NEGATIVE_INFINITY;
    for (const { timelines } of this.tenants.values())
      for (const known of timelines.values()) if (known !== 'Inactive') known.fit = 'Outdated';
  }

  /** Periodically fetches the pageservers' positions for all tenants, until the operator stops managing the cluster. Never rejects. */
  async run(): Promise<void> {
    const { clock, closed } = this.options;
    while (!closed.aborted) {
      this.isSweeping = clock.monotonicMs() >= this.sweepAtMs;
      if (this.isSweeping) await this.sweep();
      else if (this.missing.size > 0 && clock.monotonicMs() - this.lookedAtMs >= LOOK_AGAIN_MS) await this.lookAgain();
      this.isSweeping = false;
      await clock.sleep(TICK_MS, closed).catch(() => undefined);
    }
  }

  private async sweep(): Promise<void> {
    const { directory, clock, closed } = this.options;
    const tenants = new Set(this.options.tenants());
    this.sweepAtMs = clock.monotonicMs() + SWEEP_INTERVAL_MS;
    await directory.refresh(closed);
    directory.keepOnly(tenants);
    this.noteMissing(tenants);
    for (const tenant of this.tenants.keys()) if (!tenants.has(tenant)) this.tenants.delete(tenant);
    let owedMs = 0;
    for (const tenant of tenants) {
      if (closed.aborted) return;
      const startedMs = clock.monotonicMs();
      await this.readTenant(tenant);
      // A slow request suggests that this tenant's pageserver is dead. List the shards again, which marks a dead pageserver's shards as
      // gone. Requests for its other tenants then fail at once, instead of each waiting for a timeout.
      if (clock.monotonicMs() - startedMs >= RECENT_MS) await directory.refresh(closed);
      owedMs += (clock.monotonicMs() - startedMs) * (1 / SWEEP_SHARE_MAX - 1);
      if (owedMs < TICK_MS) continue;
      await clock.sleep(Math.min(owedMs, SWEEP_RETRY_MS), closed).catch(() => undefined);
      owedMs = 0;
    }
    this.hasSwept = true;
    // Retry soon if a tenant could not be read. A pageserver that is starting lists its tenants before it serves them.
    const isAnyUnread = [...this.tenants].some(([id, { problem }]) => problem !== undefined && !this.missing.has(id));
    // While a pageserver is stuck, also read again soon, so that the alarm ends soon after the pageserver has recovered.
    if (isAnyUnread || this.stuck().next().done !== true)
      this.sweepAtMs = Math.min(this.sweepAtMs, clock.monotonicMs() + SWEEP_RETRY_MS);
  }

  /** Looks again for the tenants that were missing on all pageservers, and reads the positions of those that have turned up. */
  private async lookAgain(): Promise<void> {
    const { directory, tenants, closed } = this.options;
    const before = [...this.missing.keys()];
    await directory.refresh(closed);
    this.noteMissing(new Set(tenants()));
    for (const tenant of before) if (!directory.lacks(tenant) && !closed.aborted) await this.readTenant(tenant);
  }

  private noteMissing(tenants: ReadonlySet<TenantId>): void {
    const { directory, clock } = this.options;
    this.lookedAtMs = clock.monotonicMs();
    for (const tenant of this.missing.keys())
      if (!tenants.has(tenant) || !directory.lacks(tenant)) this.missing.delete(tenant);
    for (const tenant of tenants)
      if (directory.lacks(tenant) && !this.missing.has(tenant)) this.missing.set(tenant, this.lookedAtMs);
    if (directory.problem !== undefined) this.sweepAtMs = Math.min(this.sweepAtMs, this.lookedAtMs + SWEEP_RETRY_MS);
  }

  private want(timeline: TenantTimelineId, onRead: (() => void) | undefined): void {
    const { tenantId } = timeline;
    const isUnderWay = this.wanted.has(tenantId);
    const listeners = this.wanted.get(tenantId) ?? new Map<string, () => void>();
    if (onRead !== undefined) listeners.set(formatTenantTimelineId(timeline), onRead);
    this.wanted.set(tenantId, listeners);
    if (isUnderWay) return;
    const { directory, closed } = this.options;
    const readNow = async () => {
      const last = this.tenants.get(tenantId);
      // List the pageservers' shards again, because the tenant may have moved. Do so before acquiring the semaphore that limits concurrent
      // reads, because the listing may wait long for a dead pageserver.
      if (last === undefined || last.problem !== undefined) await directory.refresh(closed);
      using _permit = await this.permits.acquire(closed);
      await this.readTenant(tenantId);
    };
    const end = () => {
      this.wanted.delete(tenantId);
      for (const listener of listeners.values()) listener();
    };
    void readNow().then(end, () => undefined);
  }

  /** Reads the positions of all the tenant's timelines. Never rejects. */
  private async readTenant(tenantId: TenantId): Promise<void> {
    const { directory, clock, closed } = this.options;
    const readAtMs = clock.monotonicMs();
    const found = await readShards(directory, tenantId, closed).catch(describeError);
    const before = this.tenants.get(tenantId);
    if ((before?.readAtMs ?? readAtMs) > readAtMs) return;
    if (typeof found === 'string') {
      // Store the time at which the request ended, not the time at which it began. Otherwise, after a timeout, the stored failure would
      // already look old, and the pageserver would be asked again at once.
      const failed = {
        readAtMs: clock.monotonicMs(),
        timelines: before?.timelines ?? new Map(),
        family: before?.family,
        problem: found,
      };
      this.tenants.set(tenantId, failed);
      return;
    }
    if ((before?.timelines.size ?? 0) === 0) this.options.onFound(tenantId);
    this.keep(tenantId, readAtMs, found);
  }

  private keep(tenantId: TenantId, readAtMs: number, { positions, family }: TenantPositions): void {
    const { onMoved, offeredLsn } = this.options;
    const before = this.tenants.get(tenantId);
    const timelines = new Map<TimelineId, Known | 'Inactive'>();
    this.tenants.set(tenantId, { readAtMs, timelines, family, problem: undefined });
    for (const [timelineId, position] of positions) {
      if (position === undefined) {
        timelines.set(timelineId, 'Inactive');
        continue;
      }
      const key = formatTenantTimelineId({ tenantId, timelineId });
      const last = before?.timelines.get(timelineId);
      const unmoved = ifUnmoved(last, position);
      // Check whether the pageserver is behind the replicas. Use the slowest shard, because one shard can be stuck while the others go on.
      const isBehind = (offeredLsn?.(key) ?? INVALID_LSN) > position.lowestLsn + BEHIND_BYTES;
      const { behindSinceMs = this.mayStillBeStuck ? readAtMs - STUCK_MS : readAtMs } =
        typeof last === 'object' && last.lowestLsn === position.lowestLsn ? last : {};
      const { movedAtMs = readAtMs } = unmoved ?? {};
      timelines.set(timelineId, {
        ...position,
        movedAtMs,
        behindSinceMs: isBehind ? behindSinceMs : undefined,
        fit: fitOf(last, position),
      });
      if (hasChanged(position, unmoved)) onMoved(key, position);
    }
  }
}

function ifUnmoved(last: Known | 'Inactive' | undefined, { lowestLsn, highestLsn }: Ingested): Known | undefined {
  return typeof last === 'object' && last.lowestLsn === lowestLsn && last.highestLsn === highestLsn ? last : undefined;
}

function fitOf(last: Known | 'Inactive' | undefined, { lowestLsn, highestLsn }: Ingested): Known['fit'] {
  if (typeof last !== 'object' || last.fit === 'Outdated') return undefined;
  // `lowestLsn` is the position of the slowest shard, and can rise even though one shard is stuck. That happens when the slowest shard
  // overtakes the stuck one, whose position then becomes the lowest.
  const mayBeOvertaken = lowestLsn <= last.highestLsn && lowestLsn < highestLsn;
  if (lowestLsn > last.lowestLsn && !mayBeOvertaken) return 'Advanced';
  return lowestLsn === last.lowestLsn && last.fit === 'Checked' ? 'Checked' : undefined;
}

/**
 * Whether the timeline's replicas should be compared with the pageserver again. That is so in three cases:
 * - The pageserver's position has moved.
 * - The replicas may have changed.
 * - The number of branches has changed. A new branch point can lie past the pageserver's position, if the pageserver created the branch and
 *   then crashed. The branch point then reveals WAL that the position does not show.
 */
function hasChanged({ branches }: Ingested, unmoved: Known | undefined): boolean {
  return unmoved === undefined || unmoved.fit === 'Outdated' || branches?.length !== unmoved.branches?.length;
}
