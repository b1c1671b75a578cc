import type { Outcome } from '../../domain/conditions/conditions.ts';
import { branchesAfterCommit } from '../../domain/history/ingested.ts';
import { formatLsn } from '../../domain/lsn.ts';
import { answersOf } from '../../domain/observation.ts';
import { blocked } from '../../domain/recovery/plan.ts';
import { causeOfLoss } from '../../domain/rescue/branch-facts.ts';
import type { Observed } from './steps.ts';

/**
 * The outcome for a timeline whose replicas are intact, but do not send the pageserver the WAL up to a branch point; otherwise undefined
 * ("A branch that waits" in docs/internals/histories.md).
 */
export function judgeWaitingBranch({ cluster, record, timeline, observation }: Observed): Outcome | undefined {
  const positions = cluster.pageservers?.positions;
  const ingested = positions?.ingested(timeline);
  const statuses = answersOf(observation).map(({ status }) => status);
  // A compute that streams is about to tell the replicas the commit position.
  if (positions === undefined || ingested === undefined || statuses.some(({ compute }) => compute === 'Streaming'))
    return undefined;
  const exposed = branchesAfterCommit(statuses, ingested).filter(
    ({ timelineId }) => causeOfLoss(record.branches, timelineId) === undefined,
  );
  if (exposed.length === 0) return undefined;
  // Ask the pageserver again, because the safekeepers' statuses would not show that it has crashed.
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
