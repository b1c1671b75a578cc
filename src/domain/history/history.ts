import { type Fingerprint, continuityOf, lastUpTo } from '../fingerprint.ts';
import { compareLogEnds } from '../log-position.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import { fenceTerm, INITIAL_TERM, type Term, type TermHistory, type TermLsn } from '../term.ts';

// Compares a replica's WAL (its *log*) with a timeline's known history ("One history" in docs/internals/histories.md). Two logs differ at
// an LSN if they were written there in different terms. WAL of the same term usually has the same bytes, and fingerprints reveal the
// exceptions. Equal LSNs alone prove nothing.

/** Describes the committed WAL of a timeline by its positions and terms. It does not contain the WAL itself. */
export interface History {
  /** The LSN at which the timeline's WAL begins; 0 when that is not known. */
  readonly startLsn: Lsn;
  /** The furthest position that is known to be committed. */
  readonly endLsn: Lsn;
  /**
   * All WAL up to `endLsn` was committed in this term or earlier. A compute of a later term must keep those commits, so its term has to
   * begin at `endLsn` or later.
   */
  readonly term: Term;
  /** The last few terms that wrote this WAL. Empty if the history was stored by an earlier release of the operator. */
  readonly terms: TermHistory;
  /** A digest of the last committed bytes. Absent until the operator has seen the timeline being written. */
  readonly fingerprint?: Fingerprint | undefined;
}

export type Log = Pick<
  ReplicaStatus,
  | 'timelineStartLsn'
  | 'term'
  | 'termHistory'
  | 'lastLogTerm'
  | 'flushLsn'
  | 'commitLsn'
  | 'fingerprints'
  | 'sharedCommit'
>;

export interface Relation {
  /**
   * How the log relates to the history:
   * - `Extension`: the log has all of the history.
   * - `Prefix`: the log has only the beginning of the history. The log may go on with different WAL, but only with uncommitted WAL of an
   *   older term, which cannot win an election.
   * - `Other`: the log contradicts the history.
   */
  readonly kind: 'Prefix' | 'Extension' | 'Other';
  /** The log has the same WAL records as the history up to this LSN. */
  readonly sharedLsn: Lsn;
}

/**
 * A compute begins a timeline after the header of a WAL page, whereas the pageserver's position is before that header. So the compute's and
 * the pageserver's LSN for the start of a timeline may differ by up to this many bytes.
 */
export const PAGE_HEADER_BYTES_MAX = 40n;
/**
 * How many of a timeline's latest terms are kept in `History.terms`. The number is small, because each term costs memory for every
 * timeline. Dropping the older terms is safe: if a replica diverged before the oldest kept term, the term of its last WAL record still
 * shows that it has another history.
 */
export const TERMS_MAX = 4;

/**
 * Whether a log is a prefix of the history, extends it, or is another history. All other code relies on this function for that decision.
 */
export function relate(history: History, log: Log): Relation {
  const { flushLsn, commitLsn, lastLogTerm } = log;
  const endLsn = minLsn(flushLsn, history.endLsn);
  if (beginsLater(log, history)) return { kind: 'Other', sharedLsn: minLsn(beginOf(log), history.endLsn) };
  if (beginsEarlier(log, history)) return { kind: 'Other', sharedLsn: INVALID_LSN };
  const own = termsOf(log, history).filter(({ lsn }) => lsn <= flushLsn);
  const usurper = own.find(({ term, lsn }) => term > history.term && lsn < history.endLsn);
  const forkLsn = findFork(history.terms, own, endLsn);
  const sharedLsn = minLsn(forkLsn ?? endLsn, usurper?.lsn ?? endLsn);
  const twin = findTwin(history, log, sharedLsn);
  if (twin !== undefined) return { kind: 'Other', sharedLsn: twin.lsn };
  const isContested = forkLsn !== undefined && (commitLsn > forkLsn || lastLogTerm >= history.term);
  if (usurper !== undefined || isContested) return { kind: 'Other', sharedLsn };
  return { kind: sharedLsn === history.endLsn ? 'Extension' : 'Prefix', sharedLsn };
}

/**
 * Describes two histories that diverge at `lsn` and have different commits after it. The fields `own` and `other` describe one history
 * each: their `term` is the term that wrote the history's first record after the divergence, and their `lsn` is where the history's commits
 * end.
 */
export interface Fork {
  readonly lsn: Lsn;
  readonly own: TermLsn;
  readonly other: TermLsn;
  /**
   * Set only if both histories have the same term after `lsn`, so that their terms cannot tell them apart. This fingerprint can: it matches
   * only `own`.
   */
  readonly fingerprint?: Fingerprint | undefined;
}

/**
 * Finds where a replica's WAL (`log`) diverges from `history`. Only committed WAL is compared. The result is undefined if the two agree, or
 * if they begin at different LSNs. In the result, `own` describes `history`, and `other` the replica.
 */
export function forkFrom(history: History, log: Log): Fork | undefined {
  if (beginsLater(log, history) || beginsEarlier(log, history)) return undefined;
  const [terms, endLsn] = [termsOf(log, history), minLsn(log.commitLsn, log.flushLsn)];
  const lsn = findFork(history.terms, terms, minLsn(endLsn, history.endLsn));
  const twin = findTwin(history, log, lsn ?? minLsn(endLsn, history.endLsn));
  if (twin !== undefined) {
    const [own, other] = [history.endLsn, endLsn].map((end) => ({ term: twin.term, lsn: end })) as [TermLsn, TermLsn];
    return { lsn: twin.lsn, own, other, fingerprint: history.fingerprint };
  }
  if (lsn === undefined) return undefined;
  const [own, other] = [writerAt(history.terms, lsn), writerAt(terms, lsn)];
  if (own === undefined || other === undefined || own.term === other.term) return undefined;
  return { lsn, own: { term: own.term, lsn: history.endLsn }, other: { term: other.term, lsn: endLsn } };
}

/**
 * Finds where a replica's WAL (`log`) diverges from `history`, if a compute has begun the timeline again on that replica. Say that
 * `history` has commits from 0/100 to 0/400. The replica was empty, and a compute wrote to it from 0/300 on. The two then diverge at 0/300.
 * The result is undefined unless both have commits after that LSN.
 *
 * In the result, `own` describes `history`, and `other` the replica. Both may have the same term, because a compute on empty replicas
 * counts its terms from 1 again.
 */
export function forkAtBeginning(history: History, log: Log): Fork | undefined {
  const [lsn, endLsn] = [beginOf(log), minLsn(log.commitLsn, log.flushLsn)];
  if (!beginsLater(log, history) || minLsn(endLsn, history.endLsn) <= lsn) return undefined;
  const [own, other] = [writerAt(history.terms, lsn), writerAt(log.termHistory ?? [], lsn)];
  if (own === undefined || other === undefined) return undefined;
  const fingerprint = own.term === other.term ? history.fingerprint : undefined;
  return { lsn, own: { term: own.term, lsn: history.endLsn }, other: { term: other.term, lsn: endLsn }, fingerprint };
}

/**
 * Finds where the WAL of two replicas diverges, using their complete term histories.
 *
 * A replica that was rebuilt from remote storage has the right WAL, but does not list its earlier terms. Comparing in one direction could
 * mistake that for a divergence. So the replicas are compared in both directions, and differing terms count only if both comparisons find
 * them.
 */
export function forkBetween(own: Log, other: Log): Fork | undefined {
  const differing = own.fingerprints?.find((each) => continuityOf(each, other.fingerprints) === 'No');
  const twins =
    differing === undefined ? undefined : forkFrom({ ...historyOf(own, Infinity), fingerprint: differing }, other);
  if (twins?.fingerprint !== undefined) return twins;
  const [last, otherLast] = [own.termHistory?.at(-1), other.termHistory?.at(-1)];
  if (last?.term === otherLast?.term && last?.lsn === otherLast?.lsn) return undefined;
  return forkFrom(historyOf(other, Infinity), own) === undefined
    ? undefined
    : forkFrom(historyOf(own, Infinity), other);
}

/**
 * The LSN up to which the log can be trusted. If the log contains the whole history, that is the log's end. Otherwise it is the last LSN up
 * to which the log and the history have the same WAL.
 */
export function soundEnd(history: History | undefined, log: Log): Lsn {
  const relation = history === undefined ? undefined : relate(history, log);
  return relation === undefined || relation.kind === 'Extension' ? log.flushLsn : relation.sharedLsn;
}

/** Makes a `History` from a log. Only the WAL that the log's replica knows to be committed is included. */
export function historyOf(log: Log, termCount = TERMS_MAX): History {
  const { timelineStartLsn, termHistory = [], lastLogTerm } = log;
  const endLsn = minLsn(log.commitLsn, log.flushLsn);
  const writers = termHistory.filter(({ lsn }, at) => lsn < endLsn && termHistory[at + 1]?.lsn !== lsn);
  // Take the replica's latest term, even if that term has written no WAL here yet. It may be the term that committed the WAL: a lagging
  // replica can learn from a newer compute that its WAL is committed, before it gets any WAL from that compute.
  const term = termHistory.at(-1)?.term ?? lastLogTerm;
  // A replica's `timelineStartLsn` can be out of date. A rescue with seeds begins the timeline again at a later LSN, but an old replica
  // keeps reporting the old start, even after it gets WAL from the new compute. The true start is then where the replica's first term
  // begins.
  const startLsn = beginsLater(log, { startLsn: timelineStartLsn }) ? beginOf(log) : timelineStartLsn;
  const fingerprint = lastUpTo(endLsn, log.fingerprints);
  return { startLsn, endLsn, term, terms: writers.slice(-termCount), fingerprint };
}

/**
 * Given replicas whose WAL may differ, picks the one whose history the pageserver is assumed to read. The criteria, in order:
 * 1. The WAL begins at the highest LSN. A compute that begins a timeline again on empty replicas starts at a higher LSN than the old WAL
 *    did.
 * 2. The last WAL record has the highest term.
 * 3. The WAL ends at the highest LSN.
 */
export function latestOf<Each extends Log>(logs: readonly Each[]): Each | undefined {
  const order = (a: Each, b: Each) =>
    Number(beginOf(a) - beginOf(b)) || compareLogEnds(a, b) || Number(a.commitLsn - b.commitLsn);
  return logs.toSorted(order).at(-1);
}

/**
 * Whether the log begins after `startLsn`. That means that a compute has begun the timeline again, at the position that
 * the pageserver had then.
 */
export function beginsLater(log: Log, { startLsn }: Pick<History, 'startLsn'>): boolean {
  return startLsn !== INVALID_LSN && beginOf(log) > startLsn + PAGE_HEADER_BYTES_MAX;
}

/**
 * Whether a replica's WAL (`log`) begins before the history's `startLsn`. Such a replica is a leftover: since it was created, a compute or
 * a rescue has begun the timeline again at `startLsn`.
 */
export function beginsEarlier(log: Log, { startLsn }: History): boolean {
  const first = log.termHistory?.[0];
  return (
    first !== undefined && hasWal(log) && maxLsn(first.lsn, log.timelineStartLsn) + PAGE_HEADER_BYTES_MAX < startLsn
  );
}

/** Whether `position` is the start of a timeline's WAL, apart from a page header. */
export function isAtStart(position: Lsn, startLsn = INVALID_LSN): boolean {
  const distance = position > startLsn ? position - startLsn : startLsn - position;
  return startLsn !== INVALID_LSN && distance <= PAGE_HEADER_BYTES_MAX;
}

export function hasWal({ flushLsn, timelineStartLsn, lastLogTerm }: Log): boolean {
  return flushLsn > timelineStartLsn && lastLogTerm > INITIAL_TERM;
}

/**
 * Whether the log is a relay: a rescue's temporary replica through which the pageserver reads WAL from remote storage. A relay reports all
 * of that WAL as committed, although the WAL may end in the middle of a record.
 */
export function isRelay(log: Log): boolean {
  return log.flushLsn > log.timelineStartLsn && !hasWal(log);
}

/**
 * The LSN at which the log's first term begins. `timelineStartLsn` cannot be used for this: a replica that a compute has created again
 * may report a later start than its peers.
 */
function beginOf({ termHistory }: Log): Lsn {
  return termHistory?.[0]?.lsn ?? INVALID_LSN;
}

/**
 * Returns a replica's term history, and corrects it if the command `snapshot` has rebuilt the replica from remote storage. Say that term 5
 * wrote from 0/100, and term 7 from 0/300. Remote storage has no term history, so the rebuilt replica claims that the last term, 7, wrote
 * everything from 0/100. This function replaces that entry with the true terms, 5 and 7, from `history`.
 *
 * A replica is taken to be rebuilt if both of these hold:
 * - Its first term is no lower than the last term of `history`.
 * - Its second term (or its current term, if it lists only one) is at least 1024 higher than its first. An election adds only 1 to a term,
 *   whereas `snapshot` makes such a jump, as a fence does.
 */
function termsOf({ term, termHistory = [] }: Log, history: History): TermHistory {
  const [first, ...later] = termHistory;
  const lastWriter = history.terms.at(-1)?.term ?? history.term;
  if (first === undefined || first.term < lastWriter || (later[0]?.term ?? term) < fenceTerm(first.term, 0))
    return termHistory;
  return [...history.terms.filter(({ lsn }) => later.every((each) => lsn < each.lsn)), ...later];
}

/**
 * Detects two computes that wrote different bytes in the same term, and returns that term. The sign is that the log and the history have
 * the same terms up to `sharedLsn`, but the log does not match the history's fingerprint. A fingerprint does not say where the bytes begin
 * to differ, so the start of the term is assumed.
 */
function findTwin({ fingerprint, terms }: History, { fingerprints }: Log, sharedLsn: Lsn): TermLsn | undefined {
  if (fingerprint === undefined || fingerprint.lsn > sharedLsn) return undefined;
  return continuityOf(fingerprint, fingerprints) === 'No'
    ? terms.findLast(({ lsn }) => lsn < fingerprint.lsn)
    : undefined;
}

/**
 * Finds the first LSN before `endLsn` at which two term histories disagree on which term wrote the WAL. `terms` comes from a `History`, and
 * may lack its oldest entries. `own` comes from a replica.
 */
function findFork(terms: TermHistory, own: TermHistory, endLsn: Lsn): Lsn | undefined {
  const [first] = terms;
  if (first === undefined || own.length === 0) return undefined;
  const differs = (lsn: Lsn) => {
    const [one, other] = [writerAt(terms, lsn), writerAt(own, lsn)];
    return one?.term !== other?.term || one?.lsn !== other?.lsn;
  };
  // The oldest entries of `terms` may have been dropped, so the replica's oldest terms have nothing to be compared with. But terms only
  // grow. If `terms` begins with term 5 at some LSN, a replica that has term 5 or higher before that LSN must have another history.
  const isFork = ({ term, lsn }: TermLsn) => (lsn < first.lsn ? term >= first.term : differs(lsn));
  const forks = [...terms, ...own].filter((entry) => entry.lsn < endLsn && isFork(entry)).map(({ lsn }) => lsn);
  return forks.length === 0 ? undefined : forks.reduce(minLsn);
}

export function writerAt(terms: TermHistory, position: Lsn): TermLsn | undefined {
  return terms.findLast(({ lsn }) => lsn <= position);
}
