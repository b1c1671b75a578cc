import { assert } from '../base/assert.ts';
import type { Brand } from '../base/brand.ts';
import type { Lsn } from './lsn.ts';

/** Consensus term: unsigned 64 bit. On one replica it never decreases. */
export type Term = Brand<bigint, 'Term'>;

const U64_MAX = 2n ** 64n - 1n;

export const INITIAL_TERM = 0n as Term;

/** The number must be an unsigned 64-bit integer. */
export function term(value: bigint): Term {
  assert(value >= 0n && value <= U64_MAX, 'a term is an unsigned 64-bit integer');
  return value as Term;
}

/** Accepts decimal digits; returns undefined unless they are an unsigned 64-bit number. */
export function parseTerm(text: string): Term | undefined {
  const value = /^[0-9]{1,20}$/.test(text) ? BigInt(text) : -1n;
  return value >= 0n && value <= U64_MAX ? (value as Term) : undefined;
}

/** The WAL from `lsn` to the next entry's LSN was written in `term`. */
export interface TermLsn {
  readonly term: Term;
  readonly lsn: Lsn;
}

export type TermHistory = readonly TermLsn[];

/** Term of the last WAL record: that of the last entry at or before `flushLsn`, or 0 without one. */
export function lastLogTerm(history: TermHistory, flushLsn: Lsn): Term {
  let last = INITIAL_TERM;
  for (const entry of history) {
    if (entry.lsn > flushLsn) break;
    last = entry.term;
  }
  return last;
}

/** The term plus `distance`, capped at the highest possible term, because a safekeeper may report any value. */
export function termAbove(value: Term, distance: bigint): Term {
  return value > U64_MAX - distance ? term(U64_MAX) : term(value + distance);
}

export function maxTerm(a: Term, b: Term): Term {
  return a >= b ? a : b;
}

/**
 * The terms of fences are derived from the time of day, and grow by this much each second. An election adds only 1 to a term, so
 * elections never catch up with the term of the next fence.
 */
const TERMS_PER_SECOND = 1024n;

/**
 * The term of a new fence. The term grows with the time of day. So if two operators each raise a fence, the later fence has the higher
 * term, and the operators need no coordination.
 */
export function fenceTerm(highest: Term, wallTimeMs: number): Term {
  const seconds = BigInt(Math.max(0, Math.floor(wallTimeMs / 1_000)));
  return maxTerm(termAbove(highest, TERMS_PER_SECOND), term(seconds * TERMS_PER_SECOND));
}

/**
 * Whether a recovery has raised a replica's term from `earlier` to `value`, as a fence. A fence's term is derived from the time of day,
 * which makes it a multiple of `TERMS_PER_SECOND`. A compute never has that term, because its election raises the term further. In rare
 * cases, {@link fenceTerm} cannot use the time of day, and this function misses such a fence.
 */
export function isFenceSince(value: Term, earlier: Term): boolean {
  return value % TERMS_PER_SECOND === 0n && value >= earlier + TERMS_PER_SECOND;
}
