import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import { beginsLater } from '../history/history.ts';
import { type RescueInput, type RescuePlan, showsCompute } from './rescue-plan.ts';

// Decides whether there may have been commits after the operator last read the replicas ("The last commits" in docs/internals/rescue.md).
// The baseline is always older than the loss, so a plan that keeps all commits in the baseline may still lose later commits.

/** The last time that the operator saw the timeline idle: a quorum of the replicas responded, and no compute was writing. */
export interface Rest {
  /** Wall time at which the operator saw the timeline idle. */
  readonly atMs: number;
  readonly endLsn: Lsn;
}

export interface Watch {
  /**
   * The last read of the replicas that found the timeline idle. Only reads by the current operator process count, because the timeline may
   * have gone unwatched between two processes.
   */
  readonly lastRead: Rest | undefined;
  /** How long the operator takes to read every timeline once, in ms. */
  readonly roundMs: number;
  readonly pageserverStartedMs: number;
  readonly wallTimeMs: number;
}

/** The time that is allowed for the operator to notice a loss. Noticing can take a while, because a restarting pod does not respond. */
const UNSEEN_MS_MAX = 3 * 60_000;

/**
 * Whether the operator saw the timeline idle shortly before it noticed the loss, and the pageserver has neither restarted nor received more
 * WAL since.
 */
export function wasAtRest(plan: RescuePlan, { lastRead, roundMs, pageserverStartedMs, wallTimeMs }: Watch): boolean {
  return (
    lastRead !== undefined &&
    Math.abs(wallTimeMs - lastRead.atMs) <= roundMs + UNSEEN_MS_MAX &&
    pageserverStartedMs < lastRead.atMs &&
    showsNothingAfter(plan, lastRead.endLsn)
  );
}

export function showsNothingAfter(plan: RescuePlan, endLsn: Lsn): boolean {
  const { lsn, committedLsn, pageserverLsn, remoteLsn = INVALID_LSN, unusedRemoteLsn = INVALID_LSN, absent } = plan;
  return (
    pageserverLsn !== undefined &&
    absent.length === 0 &&
    [lsn, committedLsn, pageserverLsn, remoteLsn, unusedRemoteLsn].reduce(maxLsn) <= endLsn
  );
}

/**
 * Whether the compute that wrote the last known WAL has outlived the loss of the replicas. Only a connection that the compute has made
 * since the loss proves that, so this function looks at outdated and empty replicas. An intact replica may report a connection from before
 * the loss, because a safekeeper goes on listing a dead compute for minutes.
 */
export function hasLastWriter({ replicas, baseline }: RescueInput): boolean {
  if (baseline === undefined || baseline.replacedBytes !== undefined) return false;
  return replicas.some(
    ({ status }) =>
      status !== undefined &&
      status.flushLsn < baseline.commitLsn &&
      status.computes > 0 &&
      showsCompute(status) &&
      status.term === baseline.term &&
      !beginsLater(status, baseline),
  );
}
