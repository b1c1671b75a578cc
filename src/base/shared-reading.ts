import type { Clock } from './clock.ts';
import { NEVER_ABORTED, untilAborted } from './deadline.ts';

/** Callers share a read that started at most this long ago. One request may take just as long. */
const AGE_MAX_MS = 200;

/** A value that many callers need at once and that is read once for all of them. */
export class SharedReading<Value> {
  private readonly read: (signal: AbortSignal) => Promise<Value>;
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private latest: { readonly startedMs: number; readonly value: Promise<Value> } | undefined;
  private next: Promise<Value> | undefined;

  /** `read` must have a deadline of its own. */
  constructor(read: (signal: AbortSignal) => Promise<Value>, clock: Pick<Clock, 'monotonicMs'>) {
    this.read = read;
    this.clock = clock;
  }

  /**
   * Returns the result of a recent read, or starts a new read. Rejects with the read's error or the signal's reason.
   * Aborting the signal does not cancel the read for other callers.
   */
  async get(signal: AbortSignal): Promise<Value> {
    signal.throwIfAborted();
    const nowMs = this.clock.monotonicMs();
    if (this.latest !== undefined && nowMs - this.latest.startedMs <= AGE_MAX_MS) {
      return await untilAborted(this.latest.value, signal);
    }
    return await untilAborted(this.begin(), signal);
  }

  /**
   * Returns the result of a read that starts after this call. If a read is running, the new one starts when that has
   * ended. All callers that arrive before then share the new read.
   */
  async getNew(signal: AbortSignal): Promise<Value> {
    signal.throwIfAborted();
    this.next ??= Promise.allSettled([this.latest?.value]).then(() => {
      this.next = undefined;
      return this.begin();
    });
    return await untilAborted(this.next, signal);
  }

  private begin(): Promise<Value> {
    const value = this.read(NEVER_ABORTED);
    this.latest = { startedMs: this.clock.monotonicMs(), value };
    return value;
  }
}
