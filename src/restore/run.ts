import { Semaphore } from '../base/concurrency.ts';
import { startDeadline } from '../base/deadline.ts';
import { describeError, Failure } from '../base/failure.ts';
import type { Fence } from '../domain/recovery/fence.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import { INVALID_LSN } from '../domain/lsn.ts';
import type { Term } from '../domain/term.ts';
import { Peers } from '../recovery/peers.ts';
import { claimDataDirectory } from '../transfer/timelines/safekeeper-identity.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import type { Faults } from './disk-check.ts';
import { Inventory, type KnownTimeline, type TimelineSource } from './inventory.ts';
import { INTERRUPTED, type RestoreSummary, type Stop } from './outcome.ts';
import { OwnershipList } from './ownership-list.ts';
import { RestoringPeerClient } from './peer-server.ts';
import type { RestoreContext } from './restore-context.ts';
import type { RestoreOptions } from './restore-options.ts';
import { FreeSpace } from './free-space.ts';
import { keepsFromStart } from './start-rule.ts';
import { type Again, TaskQueue } from './task-queue.ts';
import { TimelineRestore } from './timeline-restore.ts';

export interface RunOptions
  extends Omit<RestoreOptions, 'safekeeperId' | 'mode' | 'readList'>,
    Pick<RestoreContext, 'pull' | 'copyAhead'> {
  readonly list: readonly TenantTimelineId[] | undefined;
  readonly map: TimelineMap;
  readonly faults: Faults;
  /** The data directory has no `safekeeper.id`, so only the command line says whose it is. */
  readonly isNewId: boolean;
  /** Monotonic time at which the data directory was locked. */
  readonly sinceMs: number;
  readonly quarantinedTerms: ReadonlyMap<string, Term>;
  /** See {@link RestoreContext.fences}. */
  readonly fences: Map<string, Fence>;
  /** Timelines that have kept the safekeeper from starting in earlier runs. Only an unreachable peer may have them now. */
  readonly awaited?: Set<string>;
}

/** Defaults for a bad replica, whose timeline no peer need have reported. */
const UNKNOWN = {
  listedBy: [],
  isReported: false,
  hasGeneration: undefined,
  flushLsn: INVALID_LSN,
  peerHorizonLsn: INVALID_LSN,
  walBytes: 0,
};
const RESCAN_FIRST_MS = 1_000;
/** Also the time that a peer may need to notice that this disk is empty like its own. */
export const RESCAN_MAX_MS = 2_000;

/** One run over a locked and loaded data directory: finds the timelines and restores as many at once as allowed. */
export class Run {
  private readonly options: RunOptions;
  private readonly inventory: Inventory;
  private readonly queue: TaskQueue<TimelineRestore>;
  private readonly context: RestoreContext;
  /** Begun and not ended, so they may have files in `tmp`. */
  private readonly open = new Set<TimelineRestore>();
  private readonly awaited: Set<string>;
  private keepingFromStart = 0;

  constructor(options: RunOptions) {
    const { map, http, peerUrls, clock, perDonorMax, storageController, list } = options;
    const ownId = map.safekeeperId;
    const peers = new Peers({ urls: peerUrls, ownId, clock, connect: (url) => new RestoringPeerClient({ http, url }) });
    const ownership =
      storageController === undefined ? undefined : new OwnershipList(storageController, ownId, clock, options.log);
    const readOwnership = ownership === undefined ? undefined : (signal: AbortSignal) => ownership.read(signal);
    const read = list === undefined ? readOwnership : async () => list;
    const source: TimelineSource = read === undefined ? { kind: 'Peers' } : { kind: 'List', read };
    const permits = new Map<SafekeeperId, Semaphore>();
    let claiming: Promise<void> | undefined;
    this.options = options;
    this.awaited = options.awaited ?? new Set();
    this.inventory = new Inventory({ source, peers, ownId, hasDisk: options.hasDisk });
    this.queue = new TaskQueue(clock, ({ known }) => known.walBytes);
    this.context = {
      ...options,
      peers,
      space: new FreeSpace(options.diskUsage, options.dataDirectory),
      readOwnership: async (id, signal) => (ownership === undefined ? 'NotConfigured' : await ownership.of(id, signal)),
      readHolders: (signal) => this.inventory.readHolders(signal),
      claimDirectory: () => (claiming ??= claimDataDirectory(map.files, map.dataDirectory, ownId)),
      permitsOf: (donor) => {
        const known = permits.get(donor) ?? new Semaphore(perDonorMax);
        permits.set(donor, known);
        return known;
      },
    };
  }

  /** Ends when every timeline is done, the time is up, or nothing can be written. Never throws. */
  async run(signal: AbortSignal): Promise<RestoreSummary> {
    const { timeoutMs, concurrencyMax, clock, tally, transfers, map, sinceMs } = this.options;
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
    scan.cancel(new Failure('Stopped', 'everything has ended'));
    await scanning;
    for (const task of this.open) await task[Symbol.asyncDispose]();
    return {
      safekeeperId: map.safekeeperId,
      ...tally.counts,
      onDisk: map.count,
      untried: tally.known - tally.ended,
      keepingFromStart: this.keepingFromStart,
      unknown: this.inventory.missing,
      mayLackMore: this.inventory.mayLackTimelines(this.awaited),
      stopped,
      bytes: transfers.totals('Pull').bytes,
      durationMs: clock.monotonicMs() - sinceMs,
      lacking: tally.lacking,
      ...(this.hasUnconfirmedId() ? { hasUnconfirmedId: true } : {}),
    };
  }

  /** True unless a configuration or a person names the members. Then the given id passes for the missing member. */
  private hasUnconfirmedId(): boolean {
    const { isNewId, declared, memberSets, map } = this.options;
    const isGuessed = map.list().some(({ controlFile }) => controlFile.membership.generation === 0);
    return isNewId && (declared ?? memberSets) === undefined && isGuessed;
  }

  /**
   * Repeats while a peer has not reported its timelines or its id. Timelines that wait for that peer then continue.
   * Bad replicas count also when nobody lists their timelines.
   */
  private async scan(signal: AbortSignal): Promise<void> {
    const { clock, tally, sinceMs, unknownTimeoutMs, map } = this.options;
    const bad = new Map(
      [...map.unloaded, ...this.options.faults.values()].map(({ id }) => [formatTenantTimelineId(id), id]),
    );
    const badOnes = [...bad];
    for (let pauseMs = RESCAN_FIRST_MS; ; pauseMs = Math.min(2 * pauseMs, RESCAN_MAX_MS)) {
      const found = await this.inventory.scan(signal);
      tally.ofOthers(this.inventory.ofOthers);
      const byKey = new Map(found.map((known) => [formatTenantTimelineId(known), known]));
      const first = badOnes.splice(0).map(([key, id]) => ({ ...id, ...UNKNOWN, ...byKey.get(key), isNamed: true }));
      this.take([...first, ...found.filter((known) => !bad.has(formatTenantTimelineId(known)))]);
      const { missing } = this.inventory;
      tally.silent(missing);
      const isTimeOver = clock.monotonicMs() - sinceMs >= unknownTimeoutMs;
      if (missing.length === 0 || isTimeOver) this.queue.close();
      if (isTimeOver || (missing.length === 0 && this.context.peers.silent.length === 0)) return;
      await clock.sleep(pauseMs, signal);
    }
  }

  private take(found: readonly KnownTimeline[]): void {
    this.options.tally.found(found.length);
    this.queue.add(found.map((known) => new TimelineRestore(this.context, known)));
  }

  private async step(task: TimelineRestore, signal: AbortSignal): Promise<Again> {
    const { tally } = this.options;
    this.open.add(task);
    const step = await task.step(signal);
    if (step.kind === 'Later') {
      tally.later(task.known, step.reason, step.message);
      return step.atMs;
    }
    this.open.delete(task);
    await task[Symbol.asyncDispose]();
    const { kind } = step.outcome;
    const isLacking = kind === 'Refused' || kind === 'Failed';
    const key = formatTenantTimelineId(task.known);
    if (isLacking && step.allowsStart !== true && keepsFromStart(this.options.map, task.known)) {
      this.keepingFromStart++;
      this.awaited.add(key);
    } else this.awaited.delete(key);
    tally.end(task.known, step.outcome);
    return undefined;
  }
}

/** A signal may be aborted with the name of a system signal. */
function asError(error: unknown): Error {
  return error instanceof Error ? error : new Failure('Stopped', describeError(error));
}

/** A system signal is the reason, whatever failed because of it. */
function interrupted({ reason }: AbortSignal): Stop {
  return { reason: INTERRUPTED, message: `interrupted (${describeError(reason)})` };
}

function toStop(error: unknown): Stop {
  return { reason: error instanceof Failure ? error.reason : 'Stopped', message: describeError(error) };
}
