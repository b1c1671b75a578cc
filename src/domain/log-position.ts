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
 * Orders replicas by last_log_term, flush_lsn, term and commit_lsn, in this order. The end of the WAL counts more than `term`: a replica
 * with a higher term and shorter WAL has merely voted in a later election, and copying it could drop acknowledged WAL.
 */
export function compareLogPositions(a: LogPosition, b: LogPosition): number {
  return compareLogEnds(a, b) || compare(a.term, b.term) || compare(a.commitLsn, b.commitLsn);
}

/** All replicas whose WAL ends in the same term and at the same LSN as the most advanced replica's, sorted with the best replica first. */
export function mostAdvanced<Candidate extends LogPosition & { readonly id: SafekeeperId }>(
  candidates: readonly Candidate[],
): Candidate[] {
  const [best, ...rest] = candidates.toSorted((a, b) => compareLogPositions(b, a) || compare(a.id, b.id));
  return best === undefined ? [] : [best, ...rest.filter((candidate) => compareLogEnds(candidate, best) === 0)];
}

function compare(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
