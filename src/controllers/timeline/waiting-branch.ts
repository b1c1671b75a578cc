import type { Outcome } from '../../domain/conditions/conditions.ts';
import { branchesAfterCommit } from '../../domain/history/ingested.ts';
import { formatLsn } from '../../domain/lsn.ts';
import { answersOf } from '../../domain/observation.ts';
import { blocked } from '../../domain/recovery/plan.ts';
import { causeOfLoss } from '../../domain/rescue/branch-facts.ts';
import type { Observed } from './steps.ts';

/**
 * Returns a problem to report if a branch of this timeline cannot be read, because the pageserver lacks the WAL up to the branch point. The
 * replicas are intact and have that WAL. But a safekeeper sends only WAL that it knows to be committed, and these replicas have forgotten
 * their latest commit position ("A branch that waits" in docs/internals/histories.md). Otherwise returns undefined.
 */
export function judgeWaitingBranch({ cluster, record, timeline, observation }: Observed): Outcome | undefined {
  const positions = cluster.pageservers?.positions;
  const ingested = positions?.ingested(timeline);
  const statuses = answersOf(observation).map(({ status }) => status);
  // Report nothing while a compute streams WAL. That compute is about to tell the replicas the commit position, which ends the problem.
  if (positions === undefined || ingested === undefined || statuses.some(({ compute }) => compute === 'Streaming'))
    return undefined;
  const exposed = branchesAfterCommit(statuses, ingested).filter(
    ({ timelineId }) => causeOfLoss(record.branches, timelineId) === undefined,
  );
  if (exposed.length === 0) return undefined;
  // These branches become unreadable if a crash takes the pageserver back to an LSN before their branch points. The safekeepers' statuses
  // would not show such a crash. So ask the pageserver again, and reconcile the timeline if the pageserver's position has changed.
  const { lowestLsn } = ingested;
  positions.read(
    timeline,
    () => positions.ingested(timeline)?.lowestLsn !== lowestLsn && cluster.enqueue(record, 'user'),
  );
  const waiting = exposed.find(({ lsn }) => lsn > lowestLsn);
  if (waiting === undefined) return undefined;
  return blocked(
    'BranchWaitsForWal',
    `Branch ${waiting.timelineId} cannot be read: it begins at ${formatLsn(waiting.lsn)}, and the pageserver has this timeline's WAL only up to ${formatLsn(lowestLsn)}. The replicas have the rest, but do not send it, because they no longer know that it is committed.`,
    undefined,
    { kind: 'CommitForgotten' },
  );
}
