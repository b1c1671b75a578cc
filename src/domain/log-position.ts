import type { SafekeeperId } from './ids.ts';
import type { Lsn } from './lsn.ts';
import type { Term } from './term.ts';

/** How far one replica's log reaches, and the term of its last vote. */
export interface LogPosition {
  readonly lastLogTerm: Term;
  readonly flushLsn: Lsn;
  readonly term: Term;
  readonly commitLsn: Lsn;
}

/** Where a replica's WAL ends: the term of its last WAL record, and its flush LSN. */
export type LogEnd = Pick<LogPosition, 'lastLogTerm' | 'flushLsn'>;

/** Raft's order of logs: first by the last term, then by length. */
export function compareLogEnds(a: LogEnd, b: LogEnd): number {
  return compare(a.lastLogTerm, b.lastLogTerm) || compare(a.flushLsn, b.flushLsn);
}

/**
 * Order by (last_log_term, flush_lsn, term, commit_lsn). The end of the log counts more than `term`: a replica with a high term
 * and a shorter log only voted late, and copying it could drop acknowledged WAL.
 */
export function compareLogPositions(a: LogPosition, b: LogPosition): number {
  return compareLogEnds(a, b) || compare(a.term, b.term) || compare(a.commitLsn, b.commitLsn);
}

/** The candidates whose logs end where the most advanced one's does, sorted by position and then by id. */
export function mostAdvanced<Candidate extends LogPosition & { readonly id: SafekeeperId }>(
  candidates: readonly Candidate[],
): Candidate[] {
  const [best, ...rest] = candidates.toSorted((a, b) => compareLogPositions(b, a) || compare(a.id, b.id));
  return best === undefined ? [] : [best, ...rest.filter((candidate) => compareLogEnds(candidate, best) === 0)];
}

function compare(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
