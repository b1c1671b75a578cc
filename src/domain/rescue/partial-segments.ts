import { type Lsn, minLsn } from '../lsn.ts';
import type { Baseline } from '../history/record.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../term.ts';
import type { Seed } from './seed.ts';

// Which partial segments in remote storage continue a seed ("A rescue" in docs/internals/rescue.md). Nobody deletes those of a
// lost disk, so there may be some of every history that the timeline has had.

/** What the name of a partial segment says of the log that it is from. */
export interface UploadedLog {
  /** The term that wrote its last WAL record. */
  readonly term: Term;
  readonly flushLsn: Lsn;
  readonly commitLsn: Lsn;
}

type Start = Pick<Seed, 'lsn' | 'term' | 'foreignTerm'>;

/** Whether nothing in the segment's name contradicts the baseline. */
export function mayContinue(log: UploadedLog, seed: Start, baseline: Baseline | undefined): boolean {
  // A relay names no writer, and has only copied another upload.
  if (log.term === INITIAL_TERM || log.term === seed.foreignTerm) return false;
  if (baseline === undefined) return true;
  const { terms, term, endLsn, rescue } = baseline;
  const ofRescue = rescue !== undefined && terms.length === 0 ? term : INITIAL_TERM;
  if (log.term < (terms.findLast(({ lsn }) => lsn <= seed.lsn)?.term ?? ofRescue)) return false;
  // A later leader begins after all that was committed, and an earlier one commits nothing where the next leader has written.
  if (log.term > term) return log.flushLsn >= endLsn;
  const next = terms.find((each) => each.term > log.term);
  return next === undefined || minLsn(log.commitLsn, log.flushLsn) <= next.lsn;
}

/** How far the segment's WAL may be used. Its uncommitted end counts only if no later leader is known, which may have replaced it. */
export function soundEndOf(
  log: UploadedLog,
  others: readonly UploadedLog[],
  seed: Start,
  baseline: Baseline | undefined,
): Lsn {
  const lastTerm = [seed, ...others].map(({ term }) => term).reduce(maxTerm, baseline?.term ?? INITIAL_TERM);
  return log.term >= lastTerm ? log.flushLsn : minLsn(log.commitLsn, log.flushLsn);
}
