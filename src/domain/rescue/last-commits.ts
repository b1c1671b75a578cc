import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import { beginsLater } from '../history/history.ts';
import { type RescueInput, type RescuePlan, showsCompute } from './rescue-plan.ts';

// Whether commits may have followed the operator's last read ("The last commits" in docs/internals/rescue.md). The baseline is
// always older than the loss, so a plan that keeps all of it may still give commits up.

/** The last read of a quorum that nobody was writing to. */
export interface Rest {
  /** Wall time. */
  readonly atMs: number;
  readonly endLsn: Lsn;
}

export interface Watch {
  /** Only a read by this process counts: a stored time does not show that anybody has watched since. */
  readonly lastRead: Rest | undefined;
  /** Time in ms in which every timeline is read once. */
  readonly roundMs: number;
  readonly pageserverStartedMs: number;
  readonly wallTimeMs: number;
}

/** Time for pods to come back and show their loss. */
const UNSEEN_MS_MAX = 3 * 60_000;

/** Whether the timeline was read shortly before its loss showed, and a pageserver that has run since has seen no later WAL. */
export function wasAtRest(plan: RescuePlan, { lastRead, roundMs, pageserverStartedMs, wallTimeMs }: Watch): boolean {
  return (
    lastRead !== undefined &&
    Math.abs(wallTimeMs - lastRead.atMs) <= roundMs + UNSEEN_MS_MAX &&
    pageserverStartedMs < lastRead.atMs &&
    showsNothingAfter(plan, lastRead.endLsn)
  );
}

export function showsNothingAfter(plan: RescuePlan, endLsn: Lsn): boolean {
  const { lsn, committedLsn, pageserverLsn, remoteLsn = INVALID_LSN, absent } = plan;
  return (
    pageserverLsn !== undefined &&
    absent.length === 0 &&
    [lsn, committedLsn, pageserverLsn, remoteLsn].reduce(maxLsn) <= endLsn
  );
}

/**
 * Whether the compute that wrote last has connected since the loss. A survivor does not show that: it lists a dead compute for
 * minutes.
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
