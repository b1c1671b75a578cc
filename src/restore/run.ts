import { Semaphore } from '../base/concurrency.ts';
import { startDeadline } from '../base/deadline.ts';
import { describeError, Failure } from '../base/failure.ts';
import type { Fence } from '../domain/recovery/fence.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import { INTERRUPTED, knowsWhatIsOwed } from '../domain/start/start-rule.ts';
import type { Term } from '../domain/term.ts';
import { localSpace } from '../recovery/access/disk-space.ts';
import { Ownership } from '../recovery/access/ownership.ts';
import { Peers } from '../recovery/access/peers.ts';
import { TimelineNames } from '../recovery/access/timeline-names.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import { ControllerWaits } from './controller-waits.ts';
import type { Debts } from './debts.ts';
import type { Faults } from './disk-check.ts';
import { Inventory, type KnownTimeline, type TimelineSource } from './inventory.ts';
import type { RestoreSummary, Stop } from './outcome.ts';
import { RestoringPeerClient } from './peer-server.ts';
import type { RestoreContext } from './restore-context.ts';
import type { RestoreOptions } from './restore-options.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';
import { type Again, TaskQueue } from './task-queue.ts';
import { TimelineRestore } from './timeline-restore.ts';

export interface RunOptions
  extends Omit<RestoreOptions, 'safekeeperId' | 'mode' | 'readList'>,
    Pick<RestoreContext, 'told'> {
  readonly own: StoppedSafekeeper;
  /**
   * The timelines to restore: a person's list, or `Debts` for only those that are known to be bad or missing. Undefined means all
   * that belong on this safekeeper.
   */
  readonly list: readonly TenantTimelineId[] | 'Debts' | undefined;
  readonly debts: Debts;
  readonly map: TimelineMap;
  readonly faults: Faults;
  /** Whether the data directory has no `safekeeper.id`, so that only the command line says which safekeeper it belongs to. */
  readonly isNewId: boolean;
  /** Monotonic time at which the data directory was locked. */
  readonly sinceMs: number;
  readonly quarantinedTerms: ReadonlyMap<string, Term>;
  /** See {@link RestoreContext.fences}. */
  readonly fences: Map<string, Fence>;
}

const ALL_EMPTY =
  "no safekeeper has a timeline, though the operator knows that timelines exist: look for the safekeepers' old volumes";
/**
 * How many searches for WAL in remote storage run at once. Each search holds a segment in memory, and two would take
 * the process past the 128 MiB that a refill may use.
 */
const PROBES_AT_ONCE = 1;
const RESCAN_FIRST_MS = 1_000;
/**
 * The longest pause between two scans of the peers. A peer that is in `restore` too may therefore need this long to
 * learn that this disk is empty.
 */
export const RESCAN_MAX_MS = 2_000;

/** One run over a locked and loaded data directory: finds the timelines and restores as many at once as allowed. */
export class Run {
  private readonly options: RunOptions;
  private readonly inventory: Inventory;
  private readonly queue: TaskQueue<TimelineRestore>;
  private readonly context: RestoreContext;
  /** The timelines whose restore has begun and not ended. They may have files in `tmp`. */
  private readonly open = new Set<TimelineRestore>();

  constructor(options: RunOptions) {
    const { map, http, peerUrls, clock, perDonorMax, storageController } = options;
    const ownId = map.safekeeperId;
    const peers = new Peers({ urls: peerUrls, ownId, clock, connect: (url) => new RestoringPeerClient({ http, url }) });
    const ownership =
      storageController === undefined
        ? undefined
        : new Ownership({
            client: storageController,
            names: new TimelineNames(),
            waitMs: Infinity,
            clock,
            log: options.log,
          });
    const readOwnership =
      ownership === undefined ? undefined : (signal: AbortSignal) => ownership.listOf(ownId, signal);
    const source = sourceOf(options, readOwnership);
    const waits = new ControllerWaits();
    const permits = new Map<SafekeeperId, Semaphore>();
    let claiming: Promise<void> | undefined;
    this.options = options;
    this.inventory = new Inventory({ source, peers, ownId, hasDisk: options.hasDisk });
    this.queue = new TaskQueue(clock, ({ known }) => known.walBytes);
    this.context = {
      ...options,
      peers,
      space: localSpace(() => options.diskUsage(options.dataDirectory), clock),
      readOwnership: async (id, question, signal) =>
        ownership === undefined
          ? 'NotConfigured'
          : await waits.ask(id.tenantId, () => ownership.of(ownId, id, -Infinity, signal, question), signal),
      claimDirectory: () => (claiming ??= options.own.claim(ownId)),
      probes: new Semaphore(PROBES_AT_ONCE),
      permitsOf: (donor) => permits.getOrInsertComputed(donor, () => new Semaphore(perDonorMax)),
    };
  }

  /** Ends when every timeline is done, the time is up, or nothing can be written. Never throws. */
  async run(signal: AbortSignal): Promise<RestoreSummary> {
    const { timeoutMs, concurrencyMax, clock, tally, transfers, map, sinceMs, debts, told } = this.options;
    using deadline = startDeadline(timeoutMs, 'restoring everything', signal);
    using scan = startDeadline(timeoutMs, 'looking for timelines', deadline.signal);
    let isOver = false;
    const scanning = this.scan(scan.signal).catch((error: unknown) => {
      if (!isOver) deadline.cancel(asError(error));
    });
    let stopped: Stop | undefined;
    try {
      await this.queue.run(concurrencyMax, (task) => this.step(task, deadline.signal), deadline.signal);
    } catch (error) {
      stopped = signal.aborted ? interrupted(signal) : toStop(error);
      deadline.cancel(asError(error));
    }
    isOver = true;
    scan.cancel(new Failure('Stopped', 'all restores have ended'));
    await scanning;
    for (const task of this.open) await task[Symbol.asyncDispose]();
    this.options.onFailure?.(debts.failure(stopped));
    return {
      safekeeperId: map.safekeeperId,
      ...tally.counts,
      onDisk: map.count,
      untried: tally.known - tally.ended,
      keepingFromStart: debts.countAwaited(this.inventory.hearsay.holderCount, told),
      unknown: this.unknown,
      mayLackMore: !this.knowsWhatIsOwed,
      stopped,
      bytes: transfers.totals('Pull').bytes,
      durationMs: clock.monotonicMs() - sinceMs,
      lacking: tally.lacking,
      ...(this.hasUnconfirmedId() ? { hasUnconfirmedId: true } : {}),
    };
  }

  private get knowsWhatIsOwed(): boolean {
    const { list, told, map } = this.options;
    const expectsTimelines = told.expectsTimelines && map.count === 0;
    return list === 'Debts' || knowsWhatIsOwed({ ...this.inventory.hearsay, expectsTimelines });
  }

  /** The reasons why there may be timelines that this run does not know of; empty if it knows all. */
  private get unknown(): readonly string[] {
    const missing = this.options.list === 'Debts' ? [] : this.inventory.missing;
    return missing.length === 0 && !this.knowsWhatIsOwed ? [ALL_EMPTY] : missing;
  }

  /**
   * Whether nothing confirms the id from the command line. If neither a configuration, nor a person, nor the operator names the
   * members, any id is accepted as that of the missing member.
   */
  private hasUnconfirmedId(): boolean {
    const { isNewId, declared, memberSets, map } = this.options;
    const isGuessed = map.count > 0 && map.list().every(({ controlFile }) => controlFile.membership.generation === 0);
    return isNewId && (declared ?? memberSets) === undefined && isGuessed;
  }

  /**
   * Looks for timelines and queues them, and repeats that while a peer has not reported its timelines or its id. Timelines that
   * are known to belong here are queued even if no peer lists them.
   */
  private async scan(signal: AbortSignal): Promise<void> {
    const { clock, tally, sinceMs, unknownTimeoutMs, onPartial } = this.options;
    const owed = this.knownToBeOwed();
    for (let pauseMs = RESCAN_FIRST_MS; ; pauseMs = Math.min(2 * pauseMs, RESCAN_MAX_MS)) {
      const found = await this.inventory.scan(signal);
      tally.ofOthers(this.inventory.ofOthers);
      const listed = new Set(found.map(formatTenantTimelineId));
      const unlisted = owed.splice(0).filter((id) => !listed.has(formatTenantTimelineId(id)));
      this.take([...found, ...unlisted.map((id) => ({ ...this.inventory.claim(id), isNamed: false }))]);
      const missing = this.options.list === 'Debts' ? [] : this.inventory.missing;
      tally.silent(this.unknown);
      const isTimeOver = clock.monotonicMs() - sinceMs >= unknownTimeoutMs;
      if (isTimeOver && onPartial === 'wait' && this.inventory.doWithoutList()) continue;
      if (missing.length === 0 || isTimeOver) this.queue.close();
      if (isTimeOver || (missing.length === 0 && this.context.peers.silent.length === 0)) return;
      await clock.sleep(pauseMs, signal);
    }
  }

  /**
   * The timelines that are known to need a restore: bad replicas, timelines that earlier runs left incomplete, and missing ones
   * that the operator names.
   */
  private knownToBeOwed(): TenantTimelineId[] {
    const { map, debts, told, list } = this.options;
    for (const { id } of map.unloaded) debts.add(id, 'Unjudged');
    for (const { id, members, hasGeneration, isDeleted } of list === undefined ? told.timelines.values() : []) {
      const isOwed = !isDeleted && members?.includes(map.safekeeperId) !== false;
      if (isOwed && map.find(id).kind === 'NotFound') debts.add(id, 'Missing', hasGeneration);
    }
    return debts.ids;
  }

  private take(found: readonly KnownTimeline[]): void {
    const { tally, debts, map, faults } = this.options;
    for (const known of found)
      debts.add(known, map.find(known).kind === 'Present' ? 'Unjudged' : 'Missing', known.hasGeneration);
    tally.found(found.length);
    // Set `isNamed` for a timeline whose replica needs a repair. If the repair is refused, the result then says why,
    // instead of skipping the timeline silently.
    const isRequested = (known: KnownTimeline) =>
      (faults.get(formatTenantTimelineId(known))?.state ?? 'Sealed') !== 'Sealed';
    const named = found.map((known) => (isRequested(known) ? { ...known, isNamed: true } : known));
    this.queue.add(named.map((known) => new TimelineRestore(this.context, known)));
  }

  private async step(task: TimelineRestore, signal: AbortSignal): Promise<Again> {
    const { tally, debts } = this.options;
    this.open.add(task);
    const step = await task.step(signal);
    if (step.kind === 'Later') {
      tally.later(task.known, step.reason, step.message);
      return step.atMs;
    }
    this.open.delete(task);
    await task[Symbol.asyncDispose]();
    debts.end(task.known, step.isOwed === false ? { kind: 'NotOurs' } : step.outcome, task.others);
    tally.end(task.known, task.explain(step.outcome));
    return undefined;
  }
}

function sourceOf({ list, debts }: RunOptions, readOwnership: ListReader | undefined): TimelineSource {
  if (list === 'Debts') return { kind: 'Peers', only: new Set(debts.ids.map(formatTenantTimelineId)) };
  const read = list === undefined ? readOwnership : async () => list;
  return read === undefined ? { kind: 'Peers' } : { kind: 'List', read };
}

type ListReader = Extract<TimelineSource, { kind: 'List' }>['read'];

/** Converts the reason of an abort into an Error. The reason may be a plain string, such as `SIGTERM`. */
function asError(error: unknown): Error {
  return error instanceof Error ? error : new Failure('Stopped', describeError(error));
}

/** Reports the interruption itself as the reason for the stop, and not an error that it has caused. */
function interrupted({ reason }: AbortSignal): Stop {
  return { reason: INTERRUPTED, message: `interrupted (${describeError(reason)})` };
}

function toStop(error: unknown): Stop {
  return { reason: error instanceof Failure ? error.reason : 'Stopped', message: describeError(error) };
}
