/** When a fence may restart a connected compute's walproposer. */
export const FENCING_POLICIES = ['Always', 'WhenIdle', 'Never'] as const;

/** The recovery settings of a timeline: the cluster's settings, except where the timeline overrides them. Times are in ms. */
export interface RecoveryPolicy {
  readonly mode: 'Automatic' | 'Propose' | 'Disabled';
  readonly gracePeriodMs: number;
  readonly witnesses: 'All' | 'Quorum';
  readonly unknownTimeoutMs: number;
  /**
   * When a fence may be raised, given that it interrupts a connected compute:
   * - `Always`: as soon as the grace period is over.
   * - `WhenIdle`: while no compute is connected, or else after one more grace period.
   * - `Never`: only while no compute is connected.
   */
  readonly fencing: (typeof FENCING_POLICIES)[number];
}

/** A recovery is reported as stalled after this many failed attempts. The operator keeps trying all the same. */
export const ATTEMPTS_BEFORE_STALLED = 5;
/**
 * The delays between attempts to copy, for a running and for a stopped recipient. They are shorter for a stopped safekeeper, which serves
 * no timeline while it waits.
 */
const BACKOFF = {
  Running: { firstMs: 5_000, maxMs: 5 * 60_000 },
  Stopped: { firstMs: 1_000, maxMs: 30_000 },
};
const REPLAN_MS = 500;
const PLANS_DISCARDED_MAX = 20;
/** While commits wait, retry delays shrink to this fraction. Commits have stopped already, so an early retry cannot make things worse. */
const URGENT_BACKOFF_SHARE = 0.01;

/** The delay before the next attempt, after `failedAttempts` failed copies. It doubles with each failure. */
export function retryDelayMs(failedAttempts: number, recipient: keyof typeof BACKOFF = 'Running'): number {
  const { firstMs, maxMs } = BACKOFF[recipient];
  return Math.min(firstMs * 2 ** Math.max(0, failedAttempts - 1), maxMs);
}

/**
 * How long `restore` waits before it plans a copy again; undefined if it should give up. Each plan is checked once more just before the
 * copy. `discardedCount` says how many plans have failed that check so far.
 */
export function replanDelayMs(discardedCount: number): number | undefined {
  return discardedCount < PLANS_DISCARDED_MAX ? REPLAN_MS : undefined;
}

/** The shortened retry delay while commits wait: 50 ms instead of 5 s, 3 s instead of 5 min. */
export function urgentDelayMs(delayMs: number): number {
  return delayMs * URGENT_BACKOFF_SHARE;
}
