import { PAGE_HEADER_BYTES_MAX } from '../history/history.ts';
import { hasTakenCommit, type Ingested } from '../history/ingested.ts';
import type { SafekeeperId } from '../ids.ts';
import { formatLsn, INVALID_LSN } from '../lsn.ts';
import { witnessBound } from '../membership.ts';
import type { RecordedReplica, ReplicaStatus } from '../observation.ts';
import { isWitness, type Replica } from './replica-state.ts';

// Judges replicas by what the pageserver has ("The pageserver's position" in docs/internals/histories.md).

/**
 * Whether the replica's WAL covers the pageserver's position, so that the pageserver can go on reading from it, and a
 * compute can start on it.
 */
export function reachesPageserver(status: ReplicaStatus, ingested: Ingested): boolean {
  return describeMisfit(status, ingested) === undefined;
}

/**
 * Whether a compute has filled the replica past the pageserver's position, and it is still unproven that this WAL
 * continues the pageserver's. There are two proofs: the replica has the pageserver's last commit, or the pageserver
 * reads more WAL.
 */
export function awaitsPageserver(
  { id, status }: Replica,
  recorded: ReadonlyMap<SafekeeperId, RecordedReplica>,
  ingested: Ingested | undefined,
): boolean {
  if (status === undefined || ingested?.shortfall === undefined) return false;
  if (hasTakenCommit(status, status.timelineStartLsn, ingested)) return false;
  const { lowestLsn, highestLsn, shortfall } = ingested;
  // The pageserver reads only committed WAL, so only the replica's commit position matters.
  if (lowestLsn > shortfall.lsn || status.timelineStartLsn >= lowestLsn || status.commitLsn <= highestLsn) return false;
  if (id === shortfall.source?.id && status.commitLsn <= shortfall.source.lsn) return false;
  // Wait for proof if the replica was hollow at the last read. Also wait if a compute streams to it, because it may have been
  // created and filled between two reads. A streaming compute is no reason to wait if the member was unreachable, because that
  // member's own disk may have come back.
  return recorded.get(id)?.isHollow === true || (!shortfall.absent.includes(id) && status.compute === 'Streaming');
}

/** Marks witnesses as hollow while {@link awaitsPageserver} holds for them. */
export function judgeByShortfall(
  ingested: Ingested | undefined,
  recorded: ReadonlyMap<SafekeeperId, RecordedReplica>,
  replicas: readonly Replica[],
): readonly Replica[] {
  const message = 'a compute has sent this replica WAL again, but the pageserver has read none of it';
  return replicas.map((replica) =>
    isWitness(replica) && awaitsPageserver(replica, recorded, ingested)
      ? { ...replica, state: 'Hollow', message }
      : replica,
  );
}

/**
 * Marks witnesses as hollow if they do not reach the pageserver's position, unless they may merely lag. The pageserver
 * reads only committed WAL, so a majority once had that position. The caller must read the pageserver before the
 * replicas.
 */
export function judgeByPageserver(ingested: Ingested | undefined, replicas: readonly Replica[]): readonly Replica[] {
  if (ingested === undefined || mayBeNew(ingested, replicas)) return replicas;
  const isBehind = ({ status }: Replica) => status !== undefined && status.flushLsn < ingested.highestLsn;
  const mayReach = ({ state, status }: Replica) =>
    status === undefined ? state === 'Unreachable' || state === 'Unknown' : reachesPageserver(status, ingested);
  const isAnyLeft = replicas.some(mayReach);
  // Only witnesses that are behind are counted. A replica that is already hollow may have been in the majority that had
  // the WAL, so the others may still merely lag.
  if (isAnyLeft && replicas.filter(isWitness).filter(isBehind).length < witnessBound(replicas.length)) return replicas;
  return replicas.map((replica) => {
    const message = isWitness(replica) ? describeMisfit(replica.status, ingested) : undefined;
    return message === undefined || (isAnyLeft && !isBehind(replica))
      ? replica
      : { ...replica, state: 'Hollow', message };
  });
}

/**
 * Whether the timeline may just be new: no replica has WAL, and the pageserver has nothing after its last upload. A
 * compute begins a new timeline at the pageserver's position. But any WAL after the last upload must have come from
 * replicas.
 */
function mayBeNew({ lowestLsn, uploadedLsn, shortfall }: Ingested, replicas: readonly Replica[]): boolean {
  // If a restarted operator has not read the pageserver yet, a stored rescue plan (`shortfall`) shows that the timeline
  // is not new.
  const hasIngested =
    uploadedLsn === undefined
      ? shortfall !== undefined
      : uploadedLsn !== INVALID_LSN && lowestLsn > uploadedLsn + PAGE_HEADER_BYTES_MAX;
  return !hasIngested && replicas.every(({ status }) => (status?.flushLsn ?? INVALID_LSN) === INVALID_LSN);
}

function describeMisfit({ flushLsn, timelineStartLsn }: ReplicaStatus, { lowestLsn, highestLsn }: Ingested) {
  if (flushLsn < highestLsn)
    return `its WAL ends at ${formatLsn(flushLsn)}, though the pageserver has WAL up to ${formatLsn(highestLsn)}`;
  if (timelineStartLsn > lowestLsn + PAGE_HEADER_BYTES_MAX)
    return `its WAL begins at ${formatLsn(timelineStartLsn)}, though the pageserver needs it from ${formatLsn(lowestLsn)}`;
  return undefined;
}
