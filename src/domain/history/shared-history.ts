import { INVALID_LSN, type Lsn, minLsn } from '../lsn.ts';
import type { TermHistory } from '../term.ts';

/**
 * The LSN up to which two term histories agree, or 0 if they have no term in common. Up to there the two replicas have the same WAL, unless
 * two computes were elected in the same term. The WAL of both replicas must reach `endLsn`.
 */
export function sharedEnd(one: TermHistory, other: TermHistory, endLsn: Lsn): Lsn {
  const differing = one.findIndex(({ term, lsn }, index) => other[index]?.term !== term || other[index].lsn !== lsn);
  const sharedCount = differing < 0 ? one.length : differing;
  if (sharedCount === 0) return INVALID_LSN;
  return [one, other].map((history) => history[sharedCount]?.lsn ?? endLsn).reduce(minLsn, endLsn);
}

/** A replica's WAL up to `flushLsn`, and the terms that wrote it. */
export interface WrittenLog {
  readonly termHistory: TermHistory;
  readonly flushLsn: Lsn;
}

/** Whether `log` begins with the bytes of `prefix` ("The confirmed prefix" in docs/internals/recovery.md). */
export function continues(log: WrittenLog, prefix: WrittenLog): boolean {
  const endLsn = minLsn(log.flushLsn, prefix.flushLsn);
  return sharedEnd(log.termHistory, prefix.termHistory, endLsn) === prefix.flushLsn;
}
