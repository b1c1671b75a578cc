import type { Outcome } from '../../domain/conditions/conditions.ts';
import { dependsOnMemory } from '../../domain/history/ingested.ts';
import { formatLsn, minLsn } from '../../domain/lsn.ts';
import { answersOf } from '../../domain/observation.ts';
import { blocked } from '../../domain/recovery/plan.ts';
import type { Observed } from './steps.ts';

/**
 * Returns a problem to report if the timeline's replicas are intact, but all begin at a higher LSN than the pageserver has uploaded. The
 * WAL in between then exists only in the pageserver's memory ("The pageserver's upload" in docs/internals/histories.md). Otherwise returns
 * undefined.
 */
export function judgeUpload({ cluster, record, timeline, observation }: Observed): Outcome | undefined {
  const positions = cluster.pageservers?.positions;
  const ingested = positions?.ingested(timeline);
  const starts = answersOf(observation).map(({ status }) => status.timelineStartLsn);
  if (positions === undefined || ingested === undefined || !dependsOnMemory(starts, ingested)) return undefined;
  // Ask the pageserver again, and reconcile the timeline if the uploaded LSN has changed. The safekeepers' statuses would show neither that
  // the pageserver has uploaded the WAL, nor that it has crashed.
  positions.read(
    timeline,
    () => positions.ingested(timeline)?.uploadedLsn !== ingested.uploadedLsn && cluster.enqueue(record, 'user'),
  );
  return blocked(
    'PageserverHasLastCopy',
    `The WAL from ${formatLsn(ingested.uploadedLsn)} to ${formatLsn(starts.reduce(minLsn))} exists only in the pageserver's memory. The pageserver has not uploaded that WAL yet. The replicas were created again, and have only later WAL. A restart of the pageserver would lose that WAL, and break the timeline.`,
    undefined,
    { kind: 'NotUploaded' },
  );
}
