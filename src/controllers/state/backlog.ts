import type { Clock } from '../../base/clock.ts';
import { DelayHeap } from '../../kube/queue/delay-heap.ts';

/** While no recovery can begin, this many waiting timelines are still read each second, to keep their state current. */
const REFRESHES_PER_SECOND = 20;
/** The maximum number of timelines that are read at once. The limit keeps these reads from delaying the requests of running recoveries. */
const READING_MAX = 8;

/**
 * The timelines that wait for their recovery after very many replicas were lost at once, by `tenant/timeline`. Only timelines without a
 * compute wait here. They are rarely read while they wait, because the scans already show whether their replicas are still missing. A
 * timeline is read again when its recovery can begin.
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

  /** Whether the timeline's delay is over, so that it only waits for other recoveries to end. */
  isDue(key: string): boolean {
    return this.taken.has(key) || this.waiting.timeOf(key) <= this.clock.monotonicMs();
  }

  advance(passedMs: number): void {
    // Compute how many waiting timelines may now be read just to refresh their state. Subtract the reads that were made to begin a
    // recovery, so that refreshes stop while many recoveries begin.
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
