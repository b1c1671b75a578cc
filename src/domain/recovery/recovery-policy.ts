/** When a fence may restart a connected compute's walproposer. */
export const FENCING_POLICIES = ['Always', 'WhenIdle', 'Never'] as const;

/** Recovery settings of a timeline: its cluster's, with its own overrides. Times are in ms. */
export interface RecoveryPolicy {
  readonly mode: 'Automatic' | 'Propose' | 'Disabled';
  readonly gracePeriodMs: number;
  readonly witnesses: 'All' | 'Quorum';
  readonly unknownTimeoutMs: number;
  /**
   * `Always`: as soon as the grace period is over.
   * `WhenIdle`: in a moment without a compute, or after one more grace period.
   * `Never`: only while no compute is connected.
   */
  readonly fencing: (typeof FENCING_POLICIES)[number];
}

/** Failed attempts after which a recovery is reported as stalled. It still continues. */
export const ATTEMPTS_BEFORE_STALLED = 5;
/** By the recipient's state: a stopped safekeeper serves none of its timelines while it waits. */
const BACKOFF = {
  Running: { firstMs: 5_000, maxMs: 5 * 60_000 },
  Stopped: { firstMs: 1_000, maxMs: 30_000 },
};
const REPLAN_MS = 500;
const PLANS_DISCARDED_MAX = 20;
/** While commits wait, a retry does no harm that is worse than waiting. */
const URGENT_BACKOFF_SHARE = 0.01;

/** Wait after this number of failed copies. It doubles each time. */
export function retryDelayMs(failedAttempts: number, recipient: keyof typeof BACKOFF = 'Running'): number {
  const { firstMs, maxMs } = BACKOFF[recipient];
  return Math.min(firstMs * 2 ** Math.max(0, failedAttempts - 1), maxMs);
}

/** Wait after the final read has discarded this number of plans for a stopped safekeeper. Undefined: give up. */
export function replanDelayMs(discardedCount: number): number | undefined {
  return discardedCount < PLANS_DISCARDED_MAX ? REPLAN_MS : undefined;
}

/** What is left of a wait before a retry while commits wait: 50 ms of 5 s, 3 s of 5 min. */
export function urgentDelayMs(delayMs: number): number {
  return delayMs * URGENT_BACKOFF_SHARE;
}
