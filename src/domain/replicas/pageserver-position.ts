import type { Baseline } from '../history/baseline.ts';
import { PAGE_HEADER_BYTES_MAX } from '../history/history.ts';
import { differsFromPageserver, hasTakenCommit, type Ingested } from '../history/ingested.ts';
import { unseenForkOf } from '../history/joined.ts';
import type { SafekeeperId } from '../ids.ts';
import { formatLsn, INVALID_LSN, maxLsn } from '../lsn.ts';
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
 * Whether the replica must stay hollow, because its WAL is not yet proven to continue the pageserver's WAL. Say that all replicas had lost
 * WAL and were behind the pageserver, and a compute has since filled this replica past the pageserver's position. The compute's WAL may
 * differ from the WAL that was lost. Either of these counts as proof that it is the same:
 * - The replica has the pageserver's last commit.
 * - Every shard of the pageserver has read more WAL since the loss was found.
 */
export function awaitsPageserver(
  { id, status }: Replica,
  recorded: ReadonlyMap<SafekeeperId, RecordedReplica>,
  ingested: Ingested | undefined,
): boolean {
  if (status === undefined || ingested?.shortfall === undefined) return false;
  const { lowestLsn, highestLsn, shortfall } = ingested;
  // A replica that has the pageserver's last commit needs no further proof, provided that all shards are at the same position. That
  // condition is needed because the commit is known only for the first shard.
  if (lowestLsn === highestLsn && hasTakenCommit(status, status.timelineStartLsn, ingested)) return false;
  const hasReadOn = lowestLsn > shortfall.lsn && !differsFromPageserver(status);
  if (hasReadOn || status.timelineStartLsn >= lowestLsn || !needsProof(status, ingested)) return false;
  if (id === shortfall.source?.id && status.commitLsn <= shortfall.source.lsn) return false;
  // Only a replica that a compute may have filled again must prove that its WAL continues the pageserver's. There are two signs of that:
  // - The replica was hollow at the last read.
  // - A compute streams to the replica, and so may have created and filled it between two reads. This sign is ignored for a member that was
  //   unreachable when the loss was found, because that member may have come back with its old disk.
  return recorded.get(id)?.isHollow === true || (!shortfall.absent.includes(id) && status.compute === 'Streaming');
}

/**
 * Whether the replica has commits that might conflict with the pageserver's WAL, so that it needs proof of having the same history. That is
 * so in two cases:
 * - The replica has commits after the pageserver's position. Uncommitted WAL does not count, because the pageserver never reads it.
 * - The replica's commits end exactly at the pageserver's position, but differ from the pageserver's.
 * A replica that is behind the furthest shard is handled by `judgeByPageserver` instead.
 */
function needsProof(status: ReplicaStatus, { lowestLsn, highestLsn }: Ingested): boolean {
  if (status.commitLsn === lowestLsn && differsFromPageserver(status)) return true;
  return status.commitLsn > lowestLsn && maxLsn(status.commitLsn, status.flushLsn) >= highestLsn;
}

/**
 * Whether the pageserver may have joined two histories by reading from this replica. That can happen after all replicas were behind the
 * pageserver, if a compute then writes other WAL to them. history/joined.ts searches for such a join, and the result here is true if that
 * search was inconclusive. The checks in {@link awaitsPageserver} are not enough, because they pass after a join too.
 */
export function mayHideJoin({ status }: Replica, ingested: Ingested | undefined): boolean {
  return ingested?.shortfall !== undefined && status?.sharedCommit?.join?.kind === 'Unknown';
}

/**
 * Whether a new compute may have overwritten commits on the replica. The suspicion arises when the replica has a new term that begins
 * before a known commit (`unseenForkOf`). The replica is then compared with the pageserver's last commit:
 * - If the replica has that commit, the result is false.
 * - If it has different WAL there, the result is true.
 * - If the comparison is inconclusive, the result is true only if all replicas were once found behind the pageserver (`shortfall`).
 *   Otherwise the members were merely unreachable, and probably have their original WAL.
 */
function mayReplaceUnseenCommits({ status }: Replica, baseline: Baseline | undefined, ingested: Ingested | undefined) {
  if (status === undefined || baseline === undefined || unseenForkOf(baseline, status, ingested) === undefined)
    return false;
  return ingested?.shortfall === undefined ? differsFromPageserver(status) : status.sharedCommit?.continuity !== 'Yes';
}

/**
 * Marks replicas as hollow if they look intact, but may have different WAL than the pageserver. That is possible if a replica lost WAL and
 * a compute has filled it again, or if a new compute may have overwritten commits on it. Such a replica stays hollow until its WAL is
 * proven to continue the pageserver's.
 */
export function judgeByShortfall(
  baseline: Baseline | undefined,
  ingested: Ingested | undefined,
  recorded: ReadonlyMap<SafekeeperId, RecordedReplica>,
  replicas: readonly Replica[],
): readonly Replica[] {
  const whyHollow = (replica: Replica) => {
    if (awaitsPageserver(replica, recorded, ingested) || mayHideJoin(replica, ingested))
      return "a compute has sent WAL to this replica again, but that WAL is not proven to continue the pageserver's history";
    return mayReplaceUnseenCommits(replica, baseline, ingested)
      ? 'a new compute may have overwritten commits on this replica: the replica is not proven to have the same WAL as the pageserver'
      : undefined;
  };
  return replicas.map((replica) => {
    const message = isWitness(replica) ? whyHollow(replica) : undefined;
    return message === undefined ? replica : { ...replica, state: 'Hollow', message };
  });
}

/**
 * Marks witnesses as hollow if their WAL does not reach the pageserver's position, unless they may merely lag. The pageserver reads only
 * committed WAL, so a majority of the members once had the WAL up to that position. The caller must read the pageserver's position first,
 * and the replicas afterwards.
 */
export function judgeByPageserver(ingested: Ingested | undefined, replicas: readonly Replica[]): readonly Replica[] {
  if (ingested === undefined || mayBeNew(ingested, replicas)) return replicas;
  const isBehind = ({ status }: Replica) => status !== undefined && status.flushLsn < ingested.highestLsn;
  const mayReach = ({ state, status }: Replica) =>
    status === undefined ? state === 'Unreachable' || state === 'Unknown' : reachesPageserver(status, ingested);
  const isAnyLeft = replicas.some(mayReach);
  // A replica that is behind the pageserver may merely lag, if the other members are a majority and so could have committed the WAL without
  // it. So one intact replica of three may be behind, but not two. Hollow replicas count toward the majority, because they may have had the
  // WAL before they lost it.
  if (isAnyLeft && replicas.filter(isWitness).filter(isBehind).length < witnessBound(replicas.length)) return replicas;
  return replicas.map((replica) => {
    const message = isWitness(replica) ? describeMisfit(replica.status, ingested) : undefined;
    return message === undefined || (isAnyLeft && !isBehind(replica))
      ? replica
      : { ...replica, state: 'Hollow', message };
  });
}

/**
 * Whether the replicas may be empty merely because the timeline is new: no replica has WAL, and the pageserver has read no WAL since the
 * timeline was created. Empty replicas are normal then, because a starting compute creates them before it writes.
 */
function mayBeNew({ isUnwritten, shortfall }: Ingested, replicas: readonly Replica[]): boolean {
  // After a restart of the operator, `isUnwritten` is undefined until the pageserver responds. Until then, assume that the timeline is new,
  // unless its replicas were once found to be behind the pageserver (`shortfall`).
  const hasNoWal = ({ status }: Replica) => (status?.flushLsn ?? INVALID_LSN) === INVALID_LSN;
  return (isUnwritten ?? shortfall === undefined) && replicas.every(hasNoWal);
}

function describeMisfit(
  { flushLsn, timelineStartLsn }: ReplicaStatus,
  { lowestLsn, highestLsn, lacksRecord }: Ingested,
) {
  if (flushLsn < highestLsn)
    return `its WAL ends at ${formatLsn(flushLsn)}, though the pageserver has WAL up to ${formatLsn(highestLsn)}`;
  if (timelineStartLsn > lowestLsn + PAGE_HEADER_BYTES_MAX)
    return `its WAL begins at ${formatLsn(timelineStartLsn)}, though the pageserver needs the WAL from ${formatLsn(lowestLsn)} on`;
  if (lacksRecord === true && flushLsn === highestLsn)
    return `a rescue was interrupted before it wrote the WAL record that Postgres needs to start at ${formatLsn(flushLsn)}`;
  return undefined;
}
