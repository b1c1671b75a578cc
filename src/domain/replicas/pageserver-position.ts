import { PAGE_HEADER_BYTES_MAX } from '../history/history.ts';
import { hasTakenCommit, type Ingested } from '../history/ingested.ts';
import type { SafekeeperId } from '../ids.ts';
import { formatLsn, INVALID_LSN } from '../lsn.ts';
import { witnessBound } from '../membership.ts';
import type { RecordedReplica, ReplicaStatus } from '../observation.ts';
import { isWitness, type Replica } from './replica-state.ts';

// Judges replicas by what the pageserver has ("The pageserver's position" in docs/internals/histories.md).

/** Whether the pageserver can go on from this replica, and a compute start on it. */
export function reachesPageserver(status: ReplicaStatus, ingested: Ingested): boolean {
  return describeMisfit(status, ingested) === undefined;
}

/**
 * Whether a compute has filled the replica past the pageserver's position, and nothing shows yet that it continues the pageserver's
 * WAL. Either the pageserver's last commit in that replica shows it, or the pageserver takes more.
 */
export function awaitsPageserver(
  { id, status }: Replica,
  recorded: ReadonlyMap<SafekeeperId, RecordedReplica>,
  ingested: Ingested | undefined,
): boolean {
  if (status === undefined || ingested?.shortfall === undefined) return false;
  if (hasTakenCommit(status, status.timelineStartLsn, ingested)) return false;
  const { lowestLsn, highestLsn, shortfall } = ingested;
  // The pageserver takes only what is committed.
  if (lowestLsn > shortfall.lsn || status.timelineStartLsn >= lowestLsn || status.commitLsn <= highestLsn) return false;
  if (id === shortfall.source?.id && status.commitLsn <= shortfall.source.lsn) return false;
  // It may have been created and filled between two reads. A disk that has come back needs no compute.
  return recorded.get(id)?.isHollow === true || (!shortfall.absent.includes(id) && status.compute === 'Streaming');
}

/** Makes those witnesses hollow. */
export function judgeByShortfall(
  ingested: Ingested | undefined,
  recorded: ReadonlyMap<SafekeeperId, RecordedReplica>,
  replicas: readonly Replica[],
): readonly Replica[] {
  const message = 'a compute has filled it again, and the pageserver has taken none of that WAL';
  return replicas.map((replica) =>
    isWitness(replica) && awaitsPageserver(replica, recorded, ingested)
      ? { ...replica, state: 'Hollow', message }
      : replica,
  );
}

/**
 * Makes witnesses hollow that do not reach the pageserver, unless they may merely lag. The pageserver takes only committed
 * WAL, so a majority once had it. It must have been read before the replicas.
 */
export function judgeByPageserver(ingested: Ingested | undefined, replicas: readonly Replica[]): readonly Replica[] {
  if (ingested === undefined || mayBeNew(ingested, replicas)) return replicas;
  const isBehind = ({ status }: Replica) => status !== undefined && status.flushLsn < ingested.highestLsn;
  const mayReach = ({ state, status }: Replica) =>
    status === undefined ? state === 'Unreachable' || state === 'Unknown' : reachesPageserver(status, ingested);
  const isAnyLeft = replicas.some(mayReach);
  // One that is hollow already may have been of that majority, and then says nothing against the others.
  if (isAnyLeft && replicas.filter(isWitness).filter(isBehind).length < witnessBound(replicas.length)) return replicas;
  return replicas.map((replica) => {
    const message = isWitness(replica) ? describeMisfit(replica.status, ingested) : undefined;
    return message === undefined || (isAnyLeft && !isBehind(replica))
      ? replica
      : { ...replica, state: 'Hollow', message };
  });
}

/** A compute begins a timeline at the pageserver's position while no replica has one. But WAL since the last upload has come from replicas. */
function mayBeNew({ lowestLsn, uploadedLsn, shortfall }: Ingested, replicas: readonly Replica[]): boolean {
  // Until a restarted operator has read the pageserver, the stored plan says that.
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
