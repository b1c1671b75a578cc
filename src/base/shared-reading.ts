import type { Clock } from './clock.ts';
import { NEVER_ABORTED, untilAborted } from './deadline.ts';

/** Age in ms up to which a reading is shared; one request may take as long. */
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
   * Rejects with the reading's failure or the signal's reason. A caller that leaves does not end the reading for the
   * others.
   */
  async get(signal: AbortSignal): Promise<Value> {
    signal.throwIfAborted();
    const nowMs = this.clock.monotonicMs();
    if (this.latest !== undefined && nowMs - this.latest.startedMs <= AGE_MAX_MS) {
      return await untilAborted(this.latest.value, signal);
    }
    return await untilAborted(this.begin(), signal);
  }

  /** Starts a new reading, after the one under way if there is one. Callers share it until it starts. */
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
