import type { Clock } from '../base/clock.ts';

/** The callbacks with which the code in src/protection/ requests a cluster's next reconcile. */
export interface WakeUps {
  readonly clock: Clock;
  /**
   * Requests a reconcile after the delay. If there are several requests, the earliest counts. Every reconcile clears all pending requests.
   * So a caller that is still waiting must repeat its request in each reconcile.
   */
  readonly requestReconcile: (delayMs?: number) => void;
  /**
   * Requests a reconcile after a change. It starts as soon as possible, but no sooner than `STEP_MS` after the last reconcile began, so
   * that a burst of changes causes only a few reconciles.
   */
  readonly noteChange: () => void;
}

/**
 * The minimum time between two reconciles that are triggered by changes. While a pod restart or a volume replacement is under way, the
 * cluster is reconciled at this interval even without a change. That is needed because no watch reports what those procedures wait for: a
 * finished read of a timeline, a changed claim, or the end of a backoff.
 */
export const STEP_MS = 2_000;
/**
 * Used instead of `STEP_MS` during a rescue. The interval is short because commits wait until the rescue ends, and each restart of a pod
 * takes three reconciles.
 */
export const RESCUE_STEP_MS = 250;
/** The longest pause between two reconciles of a cluster. Code that can wait this long need not request a reconcile. */
export const RESYNC_MS = 30_000;
