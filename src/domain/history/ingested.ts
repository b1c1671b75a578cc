import type { SafekeeperId, TimelineId } from '../ids.ts';
import { INVALID_LSN, type Lsn } from '../lsn.ts';
import { type Log, PAGE_HEADER_BYTES_MAX } from './history.ts';

// What the pageserver shows of a timeline's history ("The pageserver's position" in docs/internals/histories.md).

/** How far the pageserver has read a timeline's WAL: the lowest and the highest position (`last_record_lsn`) of the timeline's shards. */
export interface Ingested {
  readonly lowestLsn: Lsn;
  readonly highestLsn: Lsn;
  readonly uploadedLsn?: Lsn;
  /** Whether the pageserver is still at the position at which the timeline was created. Undefined if only a stored position is known. */
  readonly isUnwritten?: boolean;
  /** Wall time at which the pageserver of shard 0 has started. It identifies the process that has reported this position. */
  readonly startedMs?: number | undefined;
  /** Whether the tenant has more than one shard. */
  readonly isSharded?: boolean;
  /** The timelines that branch off this one, with their branch points. Archived ones are included. */
  readonly branches?: readonly BranchPoint[] | undefined;
  /**
   * Set if a rescue was planned without a replica to copy, usually because all replicas are behind the pageserver. It has the pageserver's
   * position at that time, so that the operator notices if the pageserver reads more WAL after all. Cleared once the rescue has created its
   * new replicas.
   */
  readonly shortfall?: Shortfall | undefined;
  /**
   * Set if a shard's position falls in the middle of a WAL record on the replicas. The value is that position. A shard always stops at a
   * record boundary, so this shard must have read another history.
   */
  readonly withinRecordLsn?: Lsn | undefined;
  /**
   * True if Postgres cannot start at the pageserver's position, because a rescue was interrupted before it wrote a WAL record that Postgres
   * needs there. This happens if the SafekeeperTimeline is deleted after the rescue has created its seeds.
   */
  readonly lacksRecord?: boolean;
}

export interface Shortfall {
  /** The pageserver's position when the operator found that no replica reaches it. */
  readonly lsn: Lsn;
  /**
   * Whether the pageserver may have lost some of the WAL that it once had. That is assumed if the pageserver has restarted since the rescue
   * was planned, or if the rescue's plan knows of a commit after the pageserver's position.
   */
  readonly mayHaveForgotten?: boolean | undefined;
  /** Members that did not report a replica when the operator found that all replicas are behind the pageserver. */
  readonly absent: readonly SafekeeperId[];
  /** The replica from which the rescue plans to let the pageserver read WAL. `lsn` is where that WAL ended when the plan was made. */
  readonly source?: { readonly id: SafekeeperId; readonly lsn: Lsn } | undefined;
}

export interface BranchPoint {
  readonly timelineId: TimelineId;
  readonly lsn: Lsn;
}

/**
 * Whether the pageserver has gone on reading from this replica (`log`) after a loss. Say that the operator found all replicas behind the
 * pageserver, which was at 0/400. Now the pageserver is at 0/500, and the replica has commits up to there. So the pageserver is reading the
 * replica's history.
 *
 * Usually the pageserver's WAL before 0/400 belongs to that history too, because the pageserver can go on only if one of the replica's
 * records begins exactly at 0/400. A different history can have a record there by chance. joined.ts deals with that case.
 */
export function hasFed({ commitLsn }: Log, ingested: Ingested | undefined): boolean {
  return (
    ingested?.shortfall !== undefined && ingested.lowestLsn > ingested.shortfall.lsn && commitLsn >= ingested.lowestLsn
  );
}

/** Whether the replica (`log`) is proven to have the pageserver's last commit. A commit before the LSN `position` does not count. */
export function hasTakenCommit({ sharedCommit }: Log, position: Lsn, ingested: Ingested | undefined): boolean {
  return (
    sharedCommit?.continuity === 'Yes' && sharedCommit.askedLsn === ingested?.lowestLsn && sharedCommit.lsn >= position
  );
}

/**
 * Whether all replicas begin after the pageserver's last upload, so that only the pageserver's memory has the WAL in between. `starts` has
 * the LSN at which each replica begins.
 */
export function dependsOnMemory(starts: readonly Lsn[], { uploadedLsn = INVALID_LSN }: Ingested): boolean {
  return (
    uploadedLsn !== INVALID_LSN && starts.length > 0 && starts.every((lsn) => lsn > uploadedLsn + PAGE_HEADER_BYTES_MAX)
  );
}

/**
 * Finds the branches that a crash of the pageserver would make unreadable. That is the case if both of these hold:
 * - The pageserver has not uploaded the WAL up to the branch point, so after a crash it would have to read that WAL again.
 * - The WAL is on a replica, but no replica knows that it is committed. Safekeepers send the pageserver only committed WAL.
 */
export function branchesAfterCommit(logs: readonly Log[], { branches = [], uploadedLsn }: Ingested): BranchPoint[] {
  return branches.filter(
    ({ lsn }) =>
      lsn > (uploadedLsn ?? lsn) &&
      logs.every(({ commitLsn }) => commitLsn < lsn) &&
      logs.some(({ flushLsn }) => flushLsn >= lsn),
  );
}

/** The branches that begin in WAL which every shard has read, but which is not uploaded yet. */
export function branchesInMemory({ branches = [], uploadedLsn, lowestLsn }: Ingested): BranchPoint[] {
  return branches.filter(({ lsn }) => lsn > (uploadedLsn ?? lsn) && lsn <= lowestLsn);
}

/** Whether the pageserver is proven to have other WAL than this log. */
export function differsFromPageserver({ sharedCommit }: Log): boolean {
  return sharedCommit?.continuity === 'No';
}
