import { Failure } from '../../base/failure.ts';
import { answersOf, type Observation } from '../../domain/observation.ts';
import { possibleFork } from '../../domain/replicas/conflict.ts';
import { dependsOnMemory, type Ingested } from '../../domain/history/ingested.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { type Lsn, SEGMENT_BYTES } from '../../domain/lsn.ts';
import { isWithinRecord } from '../../safekeeper/wal/record-boundary.ts';
import { byteReaderOf } from './pageserver-commits.ts';
import type { ReconcileContext } from './steps.ts';

// Detects a pageserver that is stuck because it has another history than the replicas ("The pageserver's history" in
// docs/internals/histories.md).

/**
 * If the pageserver has stopped advancing, checks whether its position lies in the middle of a WAL record of a replica. Such a position
 * shows that the pageserver and the replica have different histories. Both the slowest and the furthest shard are checked. Returns the
 * pageserver's position, with the result of the check in `withinRecordLsn`.
 */
export async function checkPageserverHistory(
  context: ReconcileContext,
  observation: Observation,
  ingested: Ingested | undefined,
  signal: AbortSignal,
): Promise<Ingested | undefined> {
  const { cluster, record, timeline } = context;
  const positions = cluster.pageservers?.positions;
  if (positions === undefined || ingested === undefined) return ingested;
  const { lowestLsn, highestLsn, shortfall } = ingested;
  // If some WAL exists only in the pageserver's memory, read the pageserver's position now, without waiting for the periodic read. A crash
  // of the pageserver would lose that WAL, and the safekeepers' statuses would not show the crash.
  const starts = answersOf(observation).map(({ status }) => status.timelineStartLsn);
  if (shortfall === undefined && dependsOnMemory(starts, ingested)) positions.read(timeline);
  const { baseline } = record.positions;
  const replicasAt = (position: Lsn) =>
    answersOf(observation).flatMap(({ id, status }) => {
      const fork = status.walSegmentSize === SEGMENT_BYTES ? possibleFork(baseline, status, position) : undefined;
      // Check a replica only if its WAL may diverge from the pageserver's. Once a rescue is planned (`shortfall` is set), ignore a
      // divergence at or after the end of the baseline. Such WAL has a term that the baseline lacks, so the rescue's planning notices it
      // anyway.
      return fork !== undefined && (shortfall === undefined || fork.lsn < (baseline?.endLsn ?? fork.lsn)) ? id : [];
    });
  const open = [...new Set([lowestLsn, highestLsn])].filter((position) => replicasAt(position).length > 0);
  const onStill = () => cluster.enqueue(record, 'user');
  if (open.length === 0 || !positions.standsUnchecked(timeline, lowestLsn, onStill)) return ingested;
  for (const position of open) {
    const isWithin = await splitsRecordOn(context, replicasAt(position), position, signal);
    if (isWithin === true) return { ...ingested, withinRecordLsn: position };
    if (isWithin === false) positions.noteChecked(timeline, position);
  }
  return ingested;
}

/**
 * Whether `position` lies inside a WAL record on the replicas `ids`. False if a record begins at `position` on any of them. Undefined if no
 * replica gives a reliable answer.
 */
async function splitsRecordOn(
  context: ReconcileContext,
  ids: readonly SafekeeperId[],
  position: Lsn,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  let isProven = false;
  for (const id of ids) {
    const readByte = byteReaderOf(context, id, signal);
    const isWithin = await isWithinRecord(readByte, position, SEGMENT_BYTES).catch(ignoreFailure);
    signal.throwIfAborted();
    if (isWithin === false) return false;
    // Wrong bytes in a damaged replica can look like the middle of a record, so such a replica proves nothing.
    isProven ||= isWithin === true && !context.record.memberFacts.damaged.includes(id);
  }
  return isProven ? true : undefined;
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof Failure)) throw error;
}
