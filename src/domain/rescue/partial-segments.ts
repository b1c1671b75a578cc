import { type Lsn, minLsn } from '../lsn.ts';
import type { Baseline } from '../history/baseline.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../term.ts';
import type { Seed } from './seed.ts';

// Decides which partial segments in remote storage a rescue may use as the WAL after the pageserver's position ("A rescue" in
// docs/internals/rescue.md). When a disk is lost, its partial segments stay in remote storage. So remote storage may have partial segments
// from every history that the timeline has had.

/** What the file name of a partial segment says about the replica that uploaded it. */
export interface UploadedLog {
  /** The term that wrote the replica's last WAL record. */
  readonly term: Term;
  readonly flushLsn: Lsn;
  readonly commitLsn: Lsn;
}

type Start = Pick<Seed, 'lsn' | 'term' | 'foreignTerm'>;

/** Whether the partial segment may continue the pageserver's WAL: the term and the LSNs in its file name do not contradict the baseline. */
export function mayContinue(log: UploadedLog, seed: Start, baseline: Baseline | undefined): boolean {
  // Leave out a partial segment that a relay has uploaded: it has no term, and is only a copy of another partial segment. Also leave out
  // WAL that was written by a compute which started on outdated replicas.
  if (log.term === INITIAL_TERM || log.term === seed.foreignTerm) return false;
  if (baseline === undefined) return true;
  const { terms, term, endLsn, rescue } = baseline;
  const ofRescue = rescue !== undefined && terms.length === 0 ? term : INITIAL_TERM;
  if (log.term < (terms.findLast(({ lsn }) => lsn <= seed.lsn)?.term ?? ofRescue)) return false;
  // Check that the partial segment fits the baseline's terms. Say that the baseline has term 5, then term 6 from 0/300, and commits up to
  // 0/400. A segment of term 7 must reach 0/400, because a new term begins after all earlier commits. A segment of term 5 must have no
  // commits after 0/300, where term 6 took over.
  if (log.term > term) return log.flushLsn >= endLsn;
  const next = terms.find((each) => each.term > log.term);
  return next === undefined || minLsn(log.commitLsn, log.flushLsn) <= next.lsn;
}

/**
 * The LSN up to which the partial segment's WAL may be used. The WAL after its commit position is used only if no later term is known,
 * because a compute in a later term may have replaced that WAL.
 */
export function soundEndOf(
  log: UploadedLog,
  others: readonly UploadedLog[],
  seed: Start,
  baseline: Baseline | undefined,
): Lsn {
  const lastTerm = [seed, ...others].map(({ term }) => term).reduce(maxTerm, baseline?.term ?? INITIAL_TERM);
  return log.term >= lastTerm ? log.flushLsn : minLsn(log.commitLsn, log.flushLsn);
}
