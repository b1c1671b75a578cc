import { stat } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import type { Clock } from '../../src/base/clock.ts';
import { Sleepers } from './sleepers.ts';

/** Real time of one step. */
const STEP_MS = 4;
/** After so many steps in which nobody has slept or asked for the time, it stands still until somebody does. */
const IDLE_STEPS_MAX = 250;

/**
 * Time that passes only as fast as this process gets things done. On a busy machine the work of a test takes longer, and
 * so does its second. Otherwise a clock that runs 25 times too fast would turn a few busy seconds into minutes.
 */
class Pace {
  private passedMs = 0;
  private stepStartMs = performance.now();
  private stepsLeft = 0;
  private readonly sleepers = new Sleepers();

  nowMs(): number {
    if (this.stepsLeft === 0) void this.run();
    this.stepsLeft = IDLE_STEPS_MAX;
    return this.passedMs + Math.min(performance.now() - this.stepStartMs, STEP_MS);
  }

  sleep(durationMs: number, signal: AbortSignal): Promise<void> {
    return this.sleepers.sleepUntil(this.nowMs() + durationMs, signal);
  }

  /** A step ends when a timer has fired, a file was looked at in the thread pool, and all that was due has run. */
  private async run(): Promise<void> {
    do {
      await delay(STEP_MS, undefined, { ref: this.sleepers.count > 0 });
      await stat(import.meta.filename);
      await new Promise((resolve) => setImmediate(resolve));
      this.passedMs += Math.min(performance.now() - this.stepStartMs, STEP_MS);
      this.stepStartMs = performance.now();
      for (let next = this.sleepers.due(this.passedMs); next !== undefined; next = this.sleepers.due(this.passedMs)) {
        next.wake();
      }
    } while (this.sleepers.count > 0 || --this.stepsLeft > 0);
  }
}

let pace: Pace | undefined;

/** A clock that runs up to `factor` times as fast as real time, so that a grace period of 15 s takes less than one. */
export function fastClock(factor: number): Clock {
  const steps = (pace ??= new Pace());
  const startWallMs = Date.now();
  const startMs = steps.nowMs();
  const monotonicMs = () => (steps.nowMs() - startMs) * factor;
  return {
    monotonicMs,
    wallTimeMs: () => startWallMs + monotonicMs(),
    sleep: (durationMs, signal) => steps.sleep(durationMs / factor, signal),
  };
}
