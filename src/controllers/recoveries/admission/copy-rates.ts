import type { Clock } from '../../../base/clock.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';

/**
 * Limits the average rate of the copies to each recipient, by pausing between copies. A single copy cannot be slowed down, because a
 * safekeeper copies as fast as it can. So a large copy is followed by a long pause.
 */
export class CopyRates {
  private readonly clock: Clock;
  /** Called when the rate limit allows the next copy to a recipient. */
  private readonly onFree: () => void;
  private readonly closed: AbortSignal;
  private bytesPerSecond: number | undefined;
  /** For each recipient, the monotonic time in ms from which the rate limit allows the next copy. */
  private readonly usedUntilMs = new Map<SafekeeperId, number>();

  constructor(clock: Clock, onFree: () => void, closed: AbortSignal) {
    this.clock = clock;
    this.onFree = onFree;
    this.closed = closed;
  }

  /**
   * Sets the rate; undefined means no limit. Copies that have already started keep the rate that applied at their
   * start.
   */
  setRate(bytesPerSecond: number | undefined): void {
    if (bytesPerSecond === undefined) this.usedUntilMs.clear();
    this.bytesPerSecond = bytesPerSecond;
  }

  /** Whether another copy to the recipient may start now. */
  isFree(recipient: SafekeeperId): boolean {
    return (this.usedUntilMs.get(recipient) ?? 0) <= this.clock.monotonicMs();
  }

  /**
   * Delays the recipient's next copy by the time needed to copy `sizeBytes` at the allowed rate. Returns a function that cancels the delay.
   * Call that function if these bytes are not copied after all.
   */
  count(recipient: SafekeeperId, sizeBytes: number): () => void {
    if (this.bytesPerSecond === undefined) return () => undefined;
    const durationMs = (sizeBytes / this.bytesPerSecond) * 1_000;
    const sinceMs = Math.max(this.usedUntilMs.get(recipient) ?? 0, this.clock.monotonicMs());
    this.pauseUntil(recipient, sinceMs + durationMs);
    return () => {
      const untilMs = this.usedUntilMs.get(recipient);
      if (untilMs !== undefined) this.pauseUntil(recipient, untilMs - durationMs);
    };
  }

  private pauseUntil(recipient: SafekeeperId, untilMs: number): void {
    this.usedUntilMs.set(recipient, untilMs);
    const announceEnd = async () => {
      do await this.clock.sleep(Math.max(0, untilMs - this.clock.monotonicMs()), this.closed);
      while (this.usedUntilMs.get(recipient) === untilMs && !this.isFree(recipient));
      if (this.usedUntilMs.get(recipient) === untilMs) this.onFree();
    };
    // Ignore the error: `clock.sleep` rejects only when the operator has stopped managing the cluster.
    announceEnd().catch(() => undefined);
  }
}
