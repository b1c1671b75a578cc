import type { Clock } from '../base/clock.ts';

/** How the parts of protection ask for a cluster's next reconcile. */
export interface WakeUps {
  readonly clock: Clock;
  /** The earliest request wins. A reconcile clears them all, so it has to repeat each deadline that is still ahead. */
  readonly requestReconcile: (delayMs?: number) => void;
  /** For changes that come in bursts: at once, but no sooner than `STEP_MS` after the last reconcile began. */
  readonly noteChange: () => void;
}

/**
 * Also the interval of reconciles during a restart or a new volume. Those wait for things that no watch reports: reads
 * of timelines, claims, backoffs.
 */
export const STEP_MS = 2_000;
/** Takes the place of `STEP_MS` after a change during a rescue: commits wait, and each restart takes three reconciles. */
export const RESCUE_STEP_MS = 250;
/** The longest pause between two reconciles. Deadlines that are further away need no request. */
export const RESYNC_MS = 30_000;
