import type { Clock } from '../../base/clock.ts';
import { describeError } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { formatTenantTimelineId, type SafekeeperId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { compareSummary, hasStraggler } from '../../domain/replicas/screening.ts';
import type { SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import { Backlog } from './backlog.ts';
import type { TimelineRecord } from './record.ts';
import type { TimelineTable } from './table.ts';

export interface ScheduleOptions {
  readonly table: Pick<TimelineTable, 'values' | 'size' | 'inventory'>;
  readonly verifyIntervalMs: () => number;
  /**
   * Whether recoveries are running or queued. While they are, the periodic checks of WAL files pause. A recovery itself checks the disks
   * that it uses.
   */
  readonly areRecoveriesBusy: () => boolean;
  readonly isMassLoss: () => boolean;
  /** How many recoveries could begin now. */
  readonly freeSlots: () => number;
  /**
   * Finds the timelines that may have a problem, so that they are read before their periodic check is due. For that, each safekeeper is
   * asked for one summary of all its replicas, which is much cheaper than reading every timeline. Never rejects.
   */
  readonly screen: (signal: AbortSignal) => Promise<Iterable<TimelineRecord>>;
  /** Requests a reconcile of the timeline, given as `tenant/timeline`. */
  readonly enqueue: (key: string) => void;
  readonly clock: Clock;
  /** Returns a random number, uniform in [0, 1). */
  readonly random: () => number;
}

/** Tells one running reconcile what it should check. Dispose it when the reconcile has ended, so that the next check can begin. */
export interface Check extends Disposable {
  /**
   * Set if this reconcile should also check the timeline's WAL files. One check reads only some segments of a long timeline, and this
   * number selects them. The number grows by one each time that all timelines have been checked.
   */
  readonly fileRound: number | undefined;
}

/**
 * At most this many checks are queued or running at once. Without the limit, recoveries and other clusters would have to wait until all
 * timelines of this cluster are checked.
 */
const CHECKS_MAX = 64;
/**
 * While very many timelines are being recovered at once, at most this many periodic checks are queued or running. The next check starts as
 * soon as one ends, so the checks never stop altogether, even during slow copies.
 */
const CHECKS_BESIDE_MASS_RECOVERY = 2;
const INTERVAL_MS_MIN = 60_000;
/**
 * The periodic checks get this many ms for each timeline in the cluster. So with 10,000 timelines, each timeline is read once an hour,
 * which is the default of `verifyInterval`.
 */
const INTERVAL_MS_EACH = 360;
/**
 * How many times each safekeeper is asked for a summary of its replicas ({@link screen}) in the time that it takes to read all timelines
 * once. If reading all timelines takes an hour, the summaries are read every five minutes.
 */
const SCREENS_PER_ROUND = 12;
/**
 * The interval between checks of a timeline's WAL files, as a multiple of the interval between reads of its status. Files are checked less
 * often because that is more work for a safekeeper.
 */
export const FILE_INTERVALS = 6;
/** The largest share of its time that a safekeeper spends on checks of WAL files. Such a check mostly waits for the disk. */
const FILE_SHARE_MAX = 1 / 20;
const FILE_BURST_MS = 5_000;
/**
 * The checks of WAL files run in numbered passes, and a pass's number selects which segments of a long timeline are read. The first pass
 * gets a random number below this limit. The limit must be large enough that every segment, even of the longest timeline, has a chance of
 * being read in the first pass.
 */
const FIRST_ROUND_MAX = 10_000;
const SETTLING_MS_MAX = 5_000;
const SETTLING_COUNT_MAX = 500;
const TICK_MS_MIN = 1_000;
const TICK_MS_MAX = 10_000;

/**
 * Schedules all periodic checks of a cluster's timelines, evenly spread and under one common limit. Each check is an
 * ordinary reconcile.
 */
export class CheckSchedule {
  readonly backlog: Backlog;
  private readonly options: ScheduleOptions;
  private readonly statuses: Round;
  private readonly files: Round;
  /** The timelines whose check is queued, as `tenant/timeline`. */
  private readonly queued = new Set<string>();
  private runningCount = 0;
  private awaited = { keys: new Set<string>(), untilMs: 0 };
  private readingFiles: string | undefined;
  /** The remaining time budget in ms for checks of WAL files. It is negative after a check that took longer than the budget allowed. */
  private fileBudgetMs = 0;
  /** Time in ms since the safekeepers' summaries of their replicas were last read; undefined while they are being read. */
  private unscreenedMs: number | undefined = 0;

  constructor(options: ScheduleOptions) {
    this.options = options;
    this.backlog = new Backlog(options.clock, options.freeSlots);
    this.statuses = new Round(options.table, 0);
    // Give the first pass over the WAL files a random number, because that number selects the files. Otherwise an operator that restarts
    // often would always check the same files.
    this.files = new Round(options.table, options.random() * FIRST_ROUND_MAX);
  }

  /**
   * The time in ms within which each timeline is read once. It is at most `verifyInterval`, and shorter in a cluster with few timelines.
   */
  get intervalMs(): number {
    const { table, verifyIntervalMs } = this.options;
    return Math.min(verifyIntervalMs(), Math.max(INTERVAL_MS_MIN, table.size * INTERVAL_MS_EACH));
  }

  /**
   * Whether the update of the cluster's status should wait, because a few timelines are still being read after the last scan. Without the
   * wait, every new or deleted branch would make the cluster's condition `Ready` change for a moment.
   */
  get isSettling(): boolean {
    return this.awaited.keys.size > 0 && this.options.clock.monotonicMs() < this.awaited.untilMs;
  }

  /** Delays the cluster's status update ({@link isSettling}) until these timelines are reconciled, unless there are very many of them. */
  expect(records: readonly TimelineRecord[]): void {
    const keys = records.length > SETTLING_COUNT_MAX ? [] : records.map(({ name }) => name.key);
    this.awaited = { keys: new Set(keys), untilMs: this.options.clock.monotonicMs() + SETTLING_MS_MAX };
  }

  /** Enqueues the checks that are due, until the signal is aborted. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, table } = this.options;
    for (;;) {
      const tickMs = Math.min(TICK_MS_MAX, Math.max(TICK_MS_MIN, this.intervalMs / table.size));
      await clock.sleep(tickMs, signal).catch(() => undefined);
      if (signal.aborted) return;
      this.backlog.advance(tickMs);
      this.statuses.advance(tickMs / this.intervalMs);
      this.files.advance(tickMs / this.intervalMs / FILE_INTERVALS);
      const share = FILE_SHARE_MAX * Math.max(1, table.inventory.views.size / USUAL_MEMBER_COUNT);
      this.fileBudgetMs = Math.min(FILE_BURST_MS, this.fileBudgetMs + tickMs * share);
      this.fill();
      void this.screenIfDue(tickMs, signal);
    }
  }

  /** Schedules a check of these timelines now. These checks run before the periodic ones. */
  prioritize(records: Iterable<TimelineRecord>, what: 'statuses' | 'files' = 'statuses'): void {
    for (const record of records) this[what].prioritize(record);
    this.fill();
  }

  /** Notes the start of a reconcile. Call it for every reconcile, whatever has caused it. */
  begin(key: string): Check {
    const { clock } = this.options;
    const startedMs = clock.monotonicMs();
    const { awaited } = this;
    const readsFiles = this.readingFiles === key;
    const leaveBacklog = this.backlog.begin(key);
    const places = Number(this.queued.delete(key));
    this.runningCount += places;
    this.statuses.withdraw(key);
    return {
      fileRound: readsFiles ? this.files.number : undefined,
      [Symbol.dispose]: () => {
        awaited.keys.delete(key);
        leaveBacklog();
        this.runningCount -= places;
        if (readsFiles) {
          this.fileBudgetMs -= clock.monotonicMs() - startedMs;
          this.readingFiles = undefined;
        }
        this.fill();
      },
    };
  }

  /**
   * From time to time, reads the safekeepers' summaries of their replicas, and has the timelines that look wrong checked first. Small
   * clusters skip that, because each of their timelines is read often enough anyway.
   */
  private async screenIfDue(passedMs: number, signal: AbortSignal): Promise<void> {
    const { intervalMs } = this;
    const screenMs = Math.max(INTERVAL_MS_MIN, intervalMs / SCREENS_PER_ROUND);
    if (this.unscreenedMs === undefined || intervalMs < 2 * screenMs) return;
    this.unscreenedMs += passedMs;
    if (this.unscreenedMs < screenMs || this.options.areRecoveriesBusy()) return;
    this.unscreenedMs = undefined;
    this.prioritize(await this.options.screen(signal));
    this.unscreenedMs = 0;
  }

  private fill(): void {
    const { enqueue, isMassLoss, areRecoveriesBusy } = this.options;
    for (let key = this.backlog.take(); key !== undefined; key = this.backlog.take()) enqueue(key);
    const places = isMassLoss() && areRecoveriesBusy() ? CHECKS_BESIDE_MASS_RECOVERY : CHECKS_MAX;
    while (this.queued.size + this.runningCount < places) {
      const mayReadFiles = this.readingFiles === undefined && this.fileBudgetMs > 0 && !areRecoveriesBusy();
      const withFiles = mayReadFiles ? this.files.take() : undefined;
      const record = withFiles ?? this.statuses.take();
      if (record === undefined) return;
      this.readingFiles ??= withFiles?.name.key;
      this.queued.add(record.name.key);
      enqueue(record.name.key);
    }
  }
}

/** Hands out all timelines of a cluster one after another, again and again. Timelines passed to `prioritize` come first. */
class Round {
  /**
   * The number of the current pass over all timelines. The initial value may have a fractional part, which is the share of the timelines
   * that the first pass skips.
   */
  private rounds: number;
  private readonly table: ScheduleOptions['table'];
  private readonly first = new Map<string, TimelineRecord>();
  /**
   * An iterator over `first`. It is kept between calls, because a new iterator would have to skip all deleted entries
   * of the map again.
   */
  private nextFirst: Iterator<TimelineRecord, undefined> | undefined;
  private rest: Iterator<TimelineRecord, undefined> | undefined;
  private dueCount = 0;

  constructor(table: ScheduleOptions['table'], start: number) {
    this.table = table;
    this.rounds = start;
  }

  get number(): number {
    return Math.floor(this.rounds);
  }

  /**
   * Makes more timelines due, so that `take` returns them. `part` is a fraction of all timelines: 0.01 makes 10 of 1,000 timelines due. The
   * number of due timelines never exceeds the number of timelines.
   */
  advance(part: number): void {
    this.dueCount = Math.min(this.table.size, this.dueCount + part * this.table.size);
  }

  prioritize(record: TimelineRecord): void {
    this.first.set(record.name.key, record);
  }

  withdraw(key: string): void {
    this.first.delete(key);
  }

  take(): TimelineRecord | undefined {
    this.nextFirst ??= this.first.values();
    const { value: first } = this.nextFirst.next();
    if (first !== undefined) {
      this.withdraw(first.name.key);
      return first;
    }
    this.nextFirst = undefined;
    if (this.dueCount < 1) return undefined;
    this.dueCount--;
    return this.rest?.next().value ?? this.beginRound();
  }

  private beginRound(): TimelineRecord | undefined {
    this.rest = this.table.values();
    for (let skipped = Math.floor((this.rounds % 1) * this.table.size); skipped > 0; skipped--) this.rest.next();
    this.rounds = this.number + 1;
    return this.rest.next().value;
  }
}

/**
 * Reads each safekeeper's summary of its replicas, one safekeeper after another. Returns the timelines that look wrong in a summary, so
 * that they can be read before their periodic check is due. Never rejects: if a summary cannot be read, its timelines are read at their
 * usual time.
 */
export async function screen(
  table: Pick<TimelineTable, 'get' | 'inventory'>,
  safekeepers: Iterable<Pick<SafekeeperHandle, 'id' | 'client'>>,
  log: Logger,
  signal: AbortSignal,
): Promise<Set<TimelineRecord>> {
  const due = new Set<TimelineRecord>();
  const moving = new Map<TimelineRecord, { readonly segmentBytes: number; readonly ends: Map<SafekeeperId, Lsn> }>();
  for (const { id, client } of safekeepers) {
    if (table.inventory.views.get(id)?.state.kind !== 'Reachable') continue;
    try {
      for await (const batch of client.listActivity(signal, { withTimes: false })) {
        for (const replica of batch) {
          const { membership, segmentBytes, flushLsn } = replica;
          const record = table.get(formatTenantTimelineId(replica));
          if (record === undefined || !needsScreening(record, id)) continue;
          const change = compareSummary(record.positions, id, { ...replica, generation: membership.generation });
          if (change === 'Different') due.add(record);
          if (change !== 'Advanced') continue;
          const ends = moving.get(record)?.ends ?? new Map<SafekeeperId, Lsn>();
          moving.set(record, { segmentBytes, ends: ends.set(id, flushLsn) });
        }
      }
    } catch (error) {
      log.debug(
        { safekeeper: id, error: describeError(error) },
        "The summary of a safekeeper's replicas cannot be read",
      );
    }
  }
  for (const [record, { ends, segmentBytes }] of moving) {
    if (hasStraggler(record.positions, ends, segmentBytes)) due.add(record);
  }
  return due;
}

/**
 * Whether the quick check for problems (`screen`) should look at the timeline's replica on safekeeper `id`. It looks only at intact
 * replicas of healthy timelines, because all other timelines are read in full soon anyway.
 */
function needsScreening({ verdict, isStale }: TimelineRecord, id: SafekeeperId): boolean {
  return !isStale && verdict?.needsAttention === false && verdict.witnesses.includes(id);
}
