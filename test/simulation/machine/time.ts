import type { Clock } from '../../../src/base/clock.ts';
import { type Timer, useTimers } from '../../../src/base/deadline.ts';

const EPOCH_MS = Date.UTC(2030, 0, 1);
/** More timers than this in one run are a busy loop. */
const TIMERS_MAX = 5_000_000;

/** Virtual time: it stands still while code runs, and then jumps to the next timer. */
export class Time {
  nowMs = 0;
  /** By so much the calendar has jumped, on all machines at once. */
  skippedMs = 0;
  private realWork: Promise<unknown> | undefined;
  /** The next one last. */
  private readonly due: Array<{ atMs: number; readonly fire: () => void }> = [];

  get wallMs(): number {
    return EPOCH_MS + this.skippedMs + Math.floor(this.nowMs);
  }

  get timerCount(): number {
    return this.due.length;
  }

  readonly after = (delayMs: number, fire: () => void): Timer => {
    const entry = { atMs: 0, fire };
    const start = () => {
      entry.atMs = this.nowMs + Math.max(1, delayMs);
      this.due.splice(this.due.findLastIndex(({ atMs }) => atMs > entry.atMs) + 1, 0, entry);
    };
    const cancel = () => {
      const index = this.due.lastIndexOf(entry);
      if (index >= 0) this.due.splice(index, 1);
    };
    const restart = () => {
      cancel();
      start();
    };
    start();
    return { cancel, restart };
  };

  every(intervalMs: number, fire: () => void): void {
    const timer = this.after(intervalMs, () => {
      timer.restart();
      fire();
    });
  }

  readonly sleep = (durationMs: number, signal?: AbortSignal): Promise<void> =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const onAbort = () => {
        timer.cancel();
        reject(signal?.reason);
      };
      const timer = this.after(durationMs, () => {
        signal?.removeEventListener('abort', onAbort);
        resolve();
      });
      signal?.addEventListener('abort', onAbort, { once: true });
    });

  /** The clock of a machine, whose time of day is off by `errorMs()`. */
  clock(errorMs: () => number): Clock {
    return { monotonicMs: () => this.nowMs, wallTimeMs: () => this.wallMs + errorMs(), sleep: this.sleep };
  }

  /** No timer fires until `work`, which takes real time, has ended. */
  standStill<Value>(work: () => Promise<Value>): Promise<Value> {
    const result = work().finally(() => (this.realWork = undefined));
    this.realWork = result;
    return result;
  }

  /** Fires timers until `body` has ended. What still waits then is dropped. One run at a time in a process. */
  async run<Value>(body: () => Promise<Value>): Promise<Value> {
    using _timers = useTimers(this.after);
    let isOver = false;
    const result = body();
    const end = () => (isOver = true);
    result.then(end, end);
    for (let fired = 0; fired < TIMERS_MAX; fired++) {
      await promisesSettled();
      while (this.realWork) await this.realWork.then(promisesSettled);
      if (isOver) return await result;
      const next = this.due.pop();
      if (next === undefined) throw new Error('everything waits, and no timer is left');
      this.nowMs = next.atMs;
      next.fire();
    }
    throw new Error(`${TIMERS_MAX} timers have fired within ${this.nowMs} ms`);
  }
}

/** Node runs a tick that a promise job has queued only when no such job is left. That needs no turn of its event loop. */
function promisesSettled(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
