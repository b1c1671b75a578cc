import type { Clock } from '../base/clock.ts';

/** How the parts of protection ask for a cluster's next reconcile. */
export interface WakeUps {
  readonly clock: Clock;
  /**
   * Requests a reconcile after the delay. The earliest request wins. A reconcile clears all requests, so it has to
   * repeat those that are not due yet.
   */
  readonly requestReconcile: (delayMs?: number) => void;
  /**
   * Requests a reconcile for changes that come in bursts: at once, but no sooner than `STEP_MS` after the last one
   * began.
   */
  readonly noteChange: () => void;
}

/**
 * The least time between reconciles that changes trigger. It is also the interval of reconciles during a restart or a
 * volume replacement, which wait for things that no watch reports: reads of timelines, claims and backoffs.
 */
export const STEP_MS = 2_000;
/**
 * Replaces `STEP_MS` after a change during a rescue. It is short because commits are waiting, and each restart takes
 * three reconciles.
 */
export const RESCUE_STEP_MS = 250;
/** The longest pause between two reconciles. A request for a later time is therefore never needed. */
export const RESYNC_MS = 30_000;
