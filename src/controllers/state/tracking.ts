import type { SharedCommit } from '../../domain/fingerprint.ts';
import { bounds } from '../../api/bounds.ts';
import type { FenceEntry, HistoryEntry, RecoveryEntry, SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import type { Clock } from '../../base/clock.ts';
import { Failure } from '../../base/failure.ts';
import { parseSafekeeperId, type SafekeeperId } from '../../domain/ids.ts';
import type { RescueInput } from '../../domain/rescue/rescue-plan.ts';
import type { Observation, Placement, ProcessStart, Reading } from '../../domain/observation.ts';
import type { Fence } from '../../domain/recovery/fence.ts';
import type { FailedAttempts } from '../../domain/recovery/plan.ts';
import { answeredSince, EMPTY_MEMORY, remember } from '../../domain/recovery/recovery-memory.ts';
import { retryDelayMs } from '../../domain/recovery/recovery-policy.ts';
import type { MemberFacts } from '../../domain/replicas/timeline-facts.ts';
import { parseTerm, type Term } from '../../domain/term.ts';
import { KnownDisks } from '../../recovery/known-disks.ts';
import type { SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import type { RecoveryTask } from '../recoveries/recovery-task.ts';
import type { TimelineRecord } from './record.ts';

/** The failed attempts to restore a replica. `entry` is the last attempt, in the form that the status shows. */
export interface FailedRecovery extends FailedAttempts {
  readonly entry: RecoveryEntry;
}

/** What a rescue has found out about the membership configuration that its new replicas must get. */
export interface MembershipAnswer extends Pick<RescueInput, 'membership' | 'movedTo'> {
  /** The timeline's members as the storage controller stores them. */
  readonly placement?: Placement | undefined;
}

interface KnownPlacement {
  /**
   * The membership generation and the members that the replicas reported when the storage controller was asked. The cached `answer` is
   * valid only while the replicas report the same.
   */
  readonly askedFor: string;
  /** Monotonic time in ms at which the storage controller was asked. */
  readonly atMs: number;
  readonly answer: MembershipAnswer;
}

/**
 * The temporary state of the work on one timeline, such as a running recovery or a backoff. Losing this state only delays healing:
 * everything that safety depends on is in the `TimelineRecord`. Other code may change the fields only through the methods.
 */
export class Tracking {
  memory = EMPTY_MEMORY;
  /** Monotonic time in ms at which the operator last finished reading the timeline's replicas. */
  readUntilMs = 0;
  readonly disks: KnownDisks;
  /** The safekeepers' clients and addresses at the last reconcile. They are kept to notice when a safekeeper gets a new address. */
  safekeepers: ReadonlyMap<SafekeeperId, SafekeeperHandle> | undefined;
  /** Set after a failed attempt to read the timeline's offloaded WAL: the monotonic time in ms at which to try again. */
  rereadsOffloadedAtMs: number | undefined;
  task: RecoveryTask | undefined;
  failed: FailedRecovery | undefined;
  /**
   * The last fence for this timeline: the raise of the members' term that precedes a copy. A retry of the recovery reuses it, because each
   * new fence interrupts the compute.
   */
  fence: Fence | undefined;
  /**
   * The term to which the last recovery raised the members (its *fence*), for display in the status. Unlike `fence`, this field is not
   * cleared when the recovery ends, because a quick recovery can end before the status is written.
   */
  fencedTerm: Term | undefined;
  /** Ended recoveries that are not reported yet, newest first. */
  ended: readonly HistoryEntry[] = [];
  /**
   * Set if the API server has refused to store the timeline's status. Holds the refused status, and the monotonic time in ms of the next
   * attempt to write it.
   */
  refused: { readonly status: SafekeeperTimelineStatus; readonly againMs: number } | undefined;
  /**
   * The storage controller's last answer about the timeline's members. A rescue needs it to give its new replicas a
   * membership configuration.
   */
  placement: KnownPlacement | undefined;
  /**
   * Cached results of `withPageserverCommits`, which checks whether a replica's last commit is the same as the pageserver's. Each such
   * check costs dozens of requests.
   */
  sharedCommits: ReadonlyMap<string, SharedCommit> | undefined;
  private wait: { readonly kind: string | undefined; readonly sinceMs: number } | undefined;

  /** Takes the last fence and the failed recovery attempts from the timeline's status, so that they survive a restart of the operator. */
  constructor({ damaged }: Pick<MemberFacts, 'damaged'>, status: SafekeeperTimelineStatus, clock: Clock) {
    this.disks = new KnownDisks(clock, damaged);
    this.failed = failedBefore(status, clock);
    this.fence = rememberedFence(status);
  }

  /**
   * Remembers each safekeeper's latest response about its replica, and since when the safekeeper has given that same response. If the
   * caller knows that time better, for example from the scans, `knownSinceMs` returns it.
   */
  remember(observation: Observation, nowMs: number, knownSinceMs: (reading: Reading) => number | undefined): void {
    this.readUntilMs = nowMs;
    this.memory = remember(this.memory, observation, nowMs);
    for (const reading of observation.values()) {
      const sinceMs = knownSinceMs(reading);
      if (sinceMs !== undefined) this.memory = answeredSince(this.memory, reading.id, sinceMs);
    }
  }

  rereadOffloaded(atMs: number | undefined): void {
    this.rereadsOffloadedAtMs = atMs;
  }

  keepPlacement(placement: KnownPlacement | undefined): void {
    this.placement = placement;
  }

  keepSharedCommits(answers: ReadonlyMap<string, SharedCommit> | undefined): void {
    this.sharedCommits = answers;
  }

  begin(task: RecoveryTask): void {
    this.task = task;
    this.keepFence(task.intent.fence);
  }

  keepFence(fence: Fence): void {
    this.fence = fence;
    this.fencedTerm = fence.term;
  }

  /**
   * Notes that the running recovery has ended. `entry` describes it for `status.history`, and is undefined if it should not appear there.
   */
  endTask(entry?: HistoryEntry): void {
    this.task = undefined;
    if (entry !== undefined) this.ended = [entry, ...this.ended].slice(0, bounds.historyCountMax);
  }

  /** Stores the failed attempt; pass undefined after a success. */
  noteFailure(failed: FailedRecovery | undefined): void {
    this.failed = failed;
  }

  endBackoff(nowMs: number): void {
    if (this.failed !== undefined) this.failed = { ...this.failed, nextAttemptAtMs: nowMs };
  }

  /** Called once every member has its replica. Forgets the failed attempts and the fence, so that they do not affect a later recovery. */
  settle(): void {
    if (this.task !== undefined) return;
    this.failed = undefined;
    this.fence = undefined;
  }

  markReported(): void {
    this.ended = [];
  }

  /** Keeps a status that the API server has refused to store. Pass undefined once the API server has accepted a status again. */
  noteRefusal(refused: Tracking['refused']): void {
    this.refused = refused;
  }

  /**
   * Returns for how many ms the timeline has been waiting for the same reason. `kind` names the reason, and a call with a different `kind`
   * restarts the count at 0. Call it once in each reconcile.
   */
  waitedMs(kind: string | undefined, nowMs: number): number {
    if (this.wait === undefined || this.wait.kind !== kind) this.wait = { kind, sinceMs: nowMs };
    return nowMs - this.wait.sinceMs;
  }

  /**
   * Checks whether a safekeeper's address has changed. If so, the operator forgets what it observed at the old address, and cancels a
   * running pull that relies on the old address.
   */
  follow(safekeepers: ReadonlyMap<SafekeeperId, SafekeeperHandle>): void {
    const before = this.safekeepers ?? safekeepers;
    this.safekeepers = safekeepers;
    const isSame = (id: SafekeeperId) => !before.has(id) || before.get(id) === safekeepers.get(id);
    if (before === safekeepers || [...before.keys()].every(isSame)) return;
    const kept = <Value>(values: ReadonlyMap<SafekeeperId, Value>) => new Map([...values].filter(([id]) => isSame(id)));
    this.memory = { ...this.memory, since: kept(this.memory.since), positions: kept(this.memory.positions) };
    this.disks.expire();
    const gone = this.task?.reliesOn.find((id) => !isSame(id));
    if (gone !== undefined)
      this.task?.cancel(new Failure('SafekeeperMoved', `safekeeper ${gone} is gone, or its address has changed`));
  }
}

/**
 * The operator works on at most this many timelines at once. Each needs a `Tracking` object, which takes a few KiB. Further timelines with
 * a problem are counted and reported, but have to wait until the work on another timeline ends.
 */
const COUNT_MAX = 25_000;
/** If more timelines than this have a problem, they are reported together as one *mass loss*. Nobody would read so many single reports. */
const ITEMIZED_COUNT_MAX = 100;

/** The `Tracking` of each timeline that is being worked on. A healthy timeline has one only during its reconcile. */
export class Trackings {
  private readonly all = new Map<TimelineRecord, Tracking>();
  private wasMassLossScanned = false;

  get size(): number {
    return this.all.size;
  }

  get freeCount(): number {
    return COUNT_MAX - this.all.size;
  }

  /**
   * Whether more than half of the `COUNT_MAX` places for timelines are taken. The operator then keeps no place for a timeline that only
   * needs its status refreshed, to leave room for timelines that need attention.
   */
  get isCrowded(): boolean {
    return this.all.size > COUNT_MAX / 2;
  }

  /** Whether so many timelines have a problem that their routine recoveries are reported together (a *mass loss*), not one by one. */
  get isMassLoss(): boolean {
    return this.wasMassLossScanned || this.all.size > ITEMIZED_COUNT_MAX;
  }

  /** True if there is no mass loss now, but the cluster has enough timelines for one. */
  mayBecomeMassLoss(timelineCount: number): boolean {
    return !this.isMassLoss && timelineCount > ITEMIZED_COUNT_MAX;
  }

  /**
   * Detects from a scan that very many timelines have a problem (a *mass loss*), even before those timelines are read. The mass loss then
   * lasts until no recovery is running or queued.
   */
  followScan(suspected: readonly TimelineRecord[], areRecoveriesBusy: boolean): void {
    const count = this.all.size + suspected.filter((record) => !this.all.has(record)).length;
    this.wasMassLossScanned = count > ITEMIZED_COUNT_MAX || (this.wasMassLossScanned && areRecoveriesBusy);
  }

  has(record: TimelineRecord): boolean {
    return this.all.has(record);
  }

  records(): Iterable<TimelineRecord> {
    return this.all.keys();
  }

  of(record: TimelineRecord, status: SafekeeperTimelineStatus, clock: Clock): Readonly<Tracking> {
    return this.all.getOrInsertComputed(record, () => new Tracking(record.memberFacts, status, clock));
  }

  /** Drops the timeline's tracking, and cancels its recovery if one is running. */
  end(record: TimelineRecord, why: string): void {
    this.all.get(record)?.task?.cancel(new Failure('ResourceGone', why));
    this.all.delete(record);
  }
}

function failedBefore(status: SafekeeperTimelineStatus, clock: Clock): FailedRecovery | undefined {
  const { recovery, history } = status;
  if (recovery === undefined) return undefined;
  // Do not count an attempt as failed if it was still running when the previous operator process stopped.
  const count = recovery.nextAttemptAt === undefined ? recovery.attempt - 1 : recovery.attempt;
  if (count === 0) return undefined;
  const waitMs = Date.parse(recovery.nextAttemptAt ?? '') - clock.wallTimeMs() || 0;
  const last = history?.find(({ outcome }) => outcome === 'Failed');
  return {
    count,
    nextAttemptAtMs: clock.monotonicMs() + Math.min(waitMs, retryDelayMs(count)),
    reason: last?.reason === 'DonorAtSegmentBoundary' ? last.reason : 'RecoveryFailed',
    message: last?.message ?? 'the last attempt failed',
    entry: { ...recovery, attempt: count, nextAttemptAt: recovery.nextAttemptAt ?? recovery.startedAt },
  };
}

/** Converts a fence to the form in which the status stores it. */
export function fenceEntry({ term, decidedAtMs, lost }: Fence): FenceEntry {
  return {
    term: String(term),
    decidedAt: new Date(decidedAtMs).toISOString(),
    lost: [...lost].map(([id, process]) => ({
      safekeeperId: Number(id),
      processStartedAt: new Date(process).toISOString(),
    })),
  };
}

/**
 * The fence that is stored in the timeline's status, if any. If no fence is stored, the next recovery raises a new fence, which pauses
 * commits briefly but loses no commit.
 */
function rememberedFence({ fence }: SafekeeperTimelineStatus): Fence | undefined {
  const term = parseTerm(fence?.term ?? '');
  const decidedAtMs = Date.parse(fence?.decidedAt ?? '');
  if (fence === undefined || term === undefined || Number.isNaN(decidedAtMs)) return undefined;
  const lost = fence.lost.flatMap(({ safekeeperId, processStartedAt }) => {
    const id = parseSafekeeperId(safekeeperId);
    const process = Date.parse(processStartedAt);
    return id === undefined || Number.isNaN(process) ? [] : [[id, process as ProcessStart] as const];
  });
  return { term, decidedAtMs, lost: new Map(lost) };
}
