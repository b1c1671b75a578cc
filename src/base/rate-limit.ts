import type { Clock } from './clock.ts';

/**
 * How much unused time a caller may make up for later by exceeding the rate. Timers count whole milliseconds and fire
 * late, so the wait after a small piece of data is often too long. Without this allowance, a safekeeper's snapshot,
 * which arrives in pieces of 8 KiB, reached only a quarter of the rate.
 */
const SAVED_MS_MAX = 100;

/** Limits all its users together to one average rate. Each user counts an amount after using it, and then waits. */
export class RateLimit {
  private readonly perSecond: number;
  private readonly clock: Clock;
  /** The monotonic time until which users must wait, so that the amounts counted so far stay within the rate. */
  private paidAtMs = 0;

  constructor(perSecond: number, clock: Clock) {
    this.perSecond = perSecond;
    this.clock = clock;
  }

  count(amount: number): void {
    const earliestMs = this.clock.monotonicMs() - SAVED_MS_MAX;
    this.paidAtMs = Math.max(this.paidAtMs, earliestMs) + (amount / this.perSecond) * 1_000;
  }

  /** Resolves when more may be used, or rejects with the signal's reason. */
  async wait(signal: AbortSignal): Promise<void> {
    for (;;) {
      const waitMs = this.paidAtMs - this.clock.monotonicMs();
      if (waitMs <= 0) return;
      await this.clock.sleep(waitMs, signal);
    }
  }
}
