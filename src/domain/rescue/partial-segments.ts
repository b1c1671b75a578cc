import { type Lsn, minLsn } from '../lsn.ts';
import type { Baseline } from '../history/record.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../term.ts';
import type { Seed } from './seed.ts';

// Which partial segments in remote storage continue a seed ("A rescue" in docs/internals/rescue.md). Nobody deletes those of a
// lost disk, so there may be some of every history that the timeline has had.

/** What the name of a partial segment says of the log that it is from. */
export interface UploadedLog {
  /** Of its last record. */
  readonly term: Term;
  readonly flushLsn: Lsn;
  readonly commitLsn: Lsn;
}

type Start = Pick<Seed, 'lsn' | 'term' | 'foreignTerm'>;

/** Whether nothing in its name contradicts the record. */
export function mayContinue(log: UploadedLog, seed: Start, baseline: Baseline | undefined): boolean {
  // A relay names no writer, and has only copied another upload.
  if (log.term === INITIAL_TERM || log.term === seed.foreignTerm) return false;
  if (baseline === undefined) return true;
  const { terms, term, endLsn, rescue } = baseline;
  const ofRescue = rescue !== undefined && terms.length === 0 ? term : INITIAL_TERM;
  if (log.term < (terms.findLast(({ lsn }) => lsn <= seed.lsn)?.term ?? ofRescue)) return false;
  // A later leader begins behind all that was committed, and an earlier one commits nothing where its successor has written.
  if (log.term > term) return log.flushLsn >= endLsn;
  const successor = terms.find((each) => each.term > log.term);
  return successor === undefined || minLsn(log.commitLsn, log.flushLsn) <= successor.lsn;
}

/** How far it may be taken. A later leader may have replaced what it had not committed. */
export function soundEndOf(
  log: UploadedLog,
  others: readonly UploadedLog[],
  seed: Start,
  baseline: Baseline | undefined,
): Lsn {
  const lastTerm = [seed, ...others].map(({ term }) => term).reduce(maxTerm, baseline?.term ?? INITIAL_TERM);
  return log.term >= lastTerm ? log.flushLsn : minLsn(log.commitLsn, log.flushLsn);
}
