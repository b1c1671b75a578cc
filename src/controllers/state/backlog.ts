import type { Clock } from '../../base/clock.ts';
import { DelayHeap } from '../../kube/queue/delay-heap.ts';

/** While no recovery can begin, this many waiting timelines are still read each second, to keep their state current. */
const REFRESHES_PER_SECOND = 20;
/** The maximum number of timelines that are read at once. The limit keeps these reads from delaying the requests of running recoveries. */
const READING_MAX = 8;

/**
 * When very many replicas are lost at once, the timelines without a compute wait here for their recovery. The operator rarely reads their
 * replicas meanwhile, because the scans already show which replicas are still missing. It reads them again when the recovery can begin. The
 * keys are `tenant/timeline`.
 */
export class Backlog {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly freeSlots: () => number;
  private readonly waiting = new DelayHeap<string>();
  private readonly taken = new Set<string>();
  private runningCount = 0;
  private refreshCount = 0;
  private admittedCount = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, freeSlots: () => number) {
    this.clock = clock;
    this.freeSlots = freeSlots;
  }

  add(key: string, delayMs: number): void {
    this.waiting.addEarliest(key, this.clock.monotonicMs() + delayMs);
  }

  /** Whether the timeline is due for a reconcile, and only waits for other recoveries to end. It is not due during its grace period. */
  isDue(key: string): boolean {
    return this.taken.has(key) || this.waiting.timeOf(key) <= this.clock.monotonicMs();
  }

  advance(passedMs: number): void {
    // Waiting timelines are read at a limited rate, to keep their state current. Reads that were made to begin a recovery count against the
    // same rate, so these refreshes stop while many recoveries begin.
    this.refreshCount = (REFRESHES_PER_SECOND * passedMs) / 1_000 - this.admittedCount;
    this.admittedCount = 0;
  }

  /** The next timeline to reconcile, if one is due and the limits allow it. */
  take(): string | undefined {
    const next = this.waiting.peek();
    const readingCount = this.taken.size + this.runningCount;
    if (next === undefined || next.atMs > this.clock.monotonicMs() || readingCount >= READING_MAX) return undefined;
    if (readingCount < this.freeSlots()) this.admittedCount++;
    else if (this.refreshCount >= 1) this.refreshCount--;
    else return undefined;
    this.waiting.delete(next.key);
    this.taken.add(next.key);
    return next.key;
  }

  /**
   * Notes the start of a reconcile. Call it for every reconcile, whatever has caused it, and call the returned function
   * when the reconcile ends.
   */
  begin(key: string): () => void {
    const count = Number(this.taken.delete(key));
    this.waiting.delete(key);
    this.runningCount += count;
    return () => void (this.runningCount -= count);
  }
}
