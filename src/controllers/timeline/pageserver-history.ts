import { Failure } from '../../base/failure.ts';
import { answersOf, type Observation } from '../../domain/observation.ts';
import { possibleFork } from '../../domain/replicas/conflict.ts';
import type { Ingested } from '../../domain/history/ingested.ts';
import { SEGMENT_BYTES } from '../../domain/lsn.ts';
import { isWithinRecord } from '../../safekeeper/wal/record-boundary.ts';
import { byteReaderOf } from './pageserver-commits.ts';
import type { ReconcileContext } from './steps.ts';

// Detects a pageserver that is stuck because it has another history than the replicas ("The pageserver's history" in
// docs/internals/histories.md).

/**
 * Checks whether a pageserver that has stopped advancing is stuck in the middle of one of the replicas' WAL records,
 * which would show another history. Returns the pageserver's position, with the result in `isWithinRecord`.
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
  const { lowestLsn, shortfall } = ingested;
  const { baseline } = record.positions;
  const replicas = answersOf(observation).filter(({ status }) => {
    const fork = status.walSegmentSize === SEGMENT_BYTES ? possibleFork(baseline, status, lowestLsn) : undefined;
    // Once a rescue is planned, check only replicas whose history may diverge before the last WAL that the baseline knows. A history that
    // diverges later was written in a term that the baseline does not have. The rescue's plan recognizes that without this check.
    return fork !== undefined && (shortfall === undefined || fork.lsn < (baseline?.endLsn ?? fork.lsn));
  });
  const onStill = () => cluster.enqueue(record, 'user');
  if (replicas.length === 0 || !positions.standsUnchecked(timeline, lowestLsn, onStill)) return ingested;
  let isProven = false;
  for (const { id } of replicas) {
    const readByte = byteReaderOf(context, id, signal);
    const isWithin = await isWithinRecord(readByte, lowestLsn, SEGMENT_BYTES).catch(ignoreFailure);
    signal.throwIfAborted();
    if (isWithin === false) {
      positions.noteChecked(timeline, lowestLsn);
      return ingested;
    }
    // Wrong bytes in a damaged replica can look like the middle of a record, so such a replica proves nothing.
    isProven ||= isWithin === true && !record.memberFacts.damaged.includes(id);
  }
  return { ...ingested, isWithinRecord: isProven };
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof Failure)) throw error;
}
