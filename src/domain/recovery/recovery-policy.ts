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
const BACKOFF_FIRST_MS = 5_000;
const BACKOFF_MAX_MS = 5 * 60_000;
/** While commits wait, a retry does no harm that is worse than waiting. */
const URGENT_BACKOFF_SHARE = 0.01;

/** Wait after this number of failed attempts: 5 s, doubling up to 5 min. */
export function retryDelayMs(failedAttempts: number): number {
  return Math.min(BACKOFF_FIRST_MS * 2 ** Math.max(0, failedAttempts - 1), BACKOFF_MAX_MS);
}

/** What is left of a wait before a retry while commits wait: 50 ms of 5 s, 3 s of 5 min. */
export function urgentDelayMs(delayMs: number): number {
  return delayMs * URGENT_BACKOFF_SHARE;
}
