import type { SafekeeperId, TimelineId } from '../ids.ts';
import type { Lsn } from '../lsn.ts';
import type { Log } from './history.ts';

// What the pageserver shows of a timeline's history ("The pageserver's position" in docs/internals/histories.md).

/** The lowest and the highest `last_record_lsn` of a timeline's shards. */
export interface Ingested {
  readonly lowestLsn: Lsn;
  readonly highestLsn: Lsn;
  readonly uploadedLsn?: Lsn;
  /** The timelines that branch off it, and where; also archived ones. */
  readonly branches?: readonly BranchPoint[] | undefined;
  /** Set from when no replica reached the pageserver, as long as the plan for that is stored. */
  readonly shortfall?: Shortfall | undefined;
  /** Whether `lowestLsn` is in the middle of a WAL record on the replicas that have the recorded history. */
  readonly isWithinRecord?: boolean | undefined;
}

export interface Shortfall {
  /** The pageserver's position at that time. */
  readonly lsn: Lsn;
  /** Whether the pageserver has restarted since, or lacks a commit that the plan knew of. */
  readonly mayHaveForgotten?: boolean | undefined;
  /** Members that did not say what they have. */
  readonly absent: readonly SafekeeperId[];
  /** The plan's source, and the end of the WAL that it had already. */
  readonly source?: { readonly id: SafekeeperId; readonly lsn: Lsn } | undefined;
}

export interface BranchPoint {
  readonly timelineId: TimelineId;
  readonly lsn: Lsn;
}

/** Whether the pageserver has taken WAL from this log since the shortfall. It takes only WAL that continues its own. */
export function hasFed({ commitLsn }: Log, ingested: Ingested | undefined): boolean {
  return (
    ingested?.shortfall !== undefined && ingested.lowestLsn > ingested.shortfall.lsn && commitLsn >= ingested.lowestLsn
  );
}

/** Whether the pageserver has a commit that this log has written at `position` or later, and no other one since. */
export function hasTakenCommit({ sharedCommit }: Log, position: Lsn, ingested: Ingested | undefined): boolean {
  return (
    sharedCommit?.continuity === 'Yes' && sharedCommit.askedLsn === ingested?.lowestLsn && sharedCommit.lsn >= position
  );
}

/** Whether the pageserver is proven to have other WAL than this log. */
export function differsFromPageserver({ sharedCommit }: Log): boolean {
  return sharedCommit?.continuity === 'No';
}
