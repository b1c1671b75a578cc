import { type Fingerprint, hasBytes, lastUpTo } from '../fingerprint.ts';
import { compareLogEnds } from '../log-position.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import { fenceTerm, INITIAL_TERM, type Term, type TermHistory, type TermLsn } from '../term.ts';

// "One history" in docs/internals/histories.md. Two logs differ at a position if different terms wrote it. The same term
// usually means the same bytes, and a fingerprint shows when it does not. LSNs alone say neither.

/** The committed WAL of a timeline, without its bytes. */
export interface History {
  /** 0 when it is not known. */
  readonly startLsn: Lsn;
  /** The furthest position that is known to be committed. */
  readonly endLsn: Lsn;
  /** It was committed in this term at the latest, so every later leader begins at its end or after it. */
  readonly term: Term;
  /** The last terms that wrote it. Empty where only an earlier release has read it. */
  readonly terms: TermHistory;
  /** Of its last bytes. Absent until the operator has seen the timeline being written. */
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
   * `Extension`: the log has all of the history. `Prefix`: it has its beginning, and perhaps a tail that was never committed
   * and loses every election against the history. `Other`: it contradicts the history.
   */
  readonly kind: 'Prefix' | 'Extension' | 'Other';
  /** Up to here the log has the history's records. */
  readonly sharedLsn: Lsn;
}

/** A compute begins a timeline after the header of a WAL page, and the pageserver before it. */
export const PAGE_HEADER_BYTES_MAX = 40n;
/** Each costs memory for every timeline. A log that has left the history before them shows by its last term. */
export const TERMS_MAX = 4;

/** Whether a log is a prefix of the history, extends it, or is another history. Nothing else decides that. */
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

/** Where two committed logs part. Each side has the term that wrote its next record, and the end of its commits. */
export interface Fork {
  readonly lsn: Lsn;
  readonly own: TermLsn;
  readonly other: TermLsn;
  /** Set if both sides have the same term: what only the own side has. */
  readonly fingerprint?: Fingerprint | undefined;
}

/** Undefined unless the log has committed other WAL than the history, after a common beginning. */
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

/** The same for two logs, by all their terms. Either may be made from remote storage, so both have to show it. */
export function forkBetween(own: Log, other: Log): Fork | undefined {
  const differing = own.fingerprints?.find((each) => hasBytes(each, other.fingerprints) === 'No');
  const twins =
    differing === undefined ? undefined : forkFrom({ ...historyOf(own, Infinity), fingerprint: differing }, other);
  if (twins?.fingerprint !== undefined) return twins;
  const [last, otherLast] = [own.termHistory?.at(-1), other.termHistory?.at(-1)];
  if (last?.term === otherLast?.term && last?.lsn === otherLast?.lsn) return undefined;
  return forkFrom(historyOf(other, Infinity), own) === undefined
    ? undefined
    : forkFrom(historyOf(own, Infinity), other);
}

/** How far the log can be trusted: to its end, unless it has left the history before. */
export function soundEnd(history: History | undefined, log: Log): Lsn {
  const relation = history === undefined ? undefined : relate(history, log);
  return relation === undefined || relation.kind === 'Extension' ? log.flushLsn : relation.sharedLsn;
}

/** The part of a log that it knows to be committed. */
export function historyOf(log: Log, termCount = TERMS_MAX): History {
  const { timelineStartLsn, termHistory = [], lastLogTerm } = log;
  const endLsn = minLsn(log.commitLsn, log.flushLsn);
  const writers = termHistory.filter(({ lsn }, at) => lsn < endLsn && termHistory[at + 1]?.lsn !== lsn);
  // A replica that lags may have learned the commit from a leader whose term begins after its end.
  const term = termHistory.at(-1)?.term ?? lastLogTerm;
  // An old replica keeps its start when a compute that was elected on a seed takes it over.
  const startLsn = beginsLater(log, { startLsn: timelineStartLsn }) ? beginOf(log) : timelineStartLsn;
  const fingerprint = lastUpTo(endLsn, log.fingerprints);
  return { startLsn, endLsn, term, terms: writers.slice(-termCount), fingerprint };
}

/** Of logs that contradict each other the pageserver follows the one that began last. Then Raft's order counts. */
export function latestOf<Each extends Log>(logs: readonly Each[]): Each | undefined {
  const order = (a: Each, b: Each) =>
    Number(beginOf(a) - beginOf(b)) || compareLogEnds(a, b) || Number(a.commitLsn - b.commitLsn);
  return logs.toSorted(order).at(-1);
}

/** Whether a compute has begun the timeline again, at the position that the pageserver had then. */
export function beginsLater(log: Log, { startLsn }: Pick<History, 'startLsn'>): boolean {
  return startLsn !== INVALID_LSN && beginOf(log) > startLsn + PAGE_HEADER_BYTES_MAX;
}

/** Whether the log is from before the timeline began again. */
export function beginsEarlier(log: Log, { startLsn }: History): boolean {
  const first = log.termHistory?.[0];
  return (
    first !== undefined && hasWal(log) && maxLsn(first.lsn, log.timelineStartLsn) + PAGE_HEADER_BYTES_MAX < startLsn
  );
}

export function hasWal({ flushLsn, timelineStartLsn, lastLogTerm }: Log): boolean {
  return flushLsn > timelineStartLsn && lastLogTerm > INITIAL_TERM;
}

/** A replica that a compute has refilled may report a later start than its first term. */
function beginOf({ termHistory }: Log): Lsn {
  return termHistory?.[0]?.lsn ?? INVALID_LSN;
}

/**
 * Remote storage has no term history. A replica that `snapshot` has made from it names the last writer for all its WAL, and has
 * voted in a fence since. Its earlier terms are then taken to be those of the history.
 */
function termsOf({ term, termHistory = [] }: Log, history: History): TermHistory {
  const [first, ...later] = termHistory;
  const lastWriter = history.terms.at(-1)?.term ?? history.term;
  if (first === undefined || first.term < lastWriter || (later[0]?.term ?? term) < fenceTerm(first.term, 0))
    return termHistory;
  return [...history.terms.filter(({ lsn }) => later.every((each) => lsn < each.lsn)), ...later];
}

/**
 * The term that wrote the history's fingerprint, if another compute has written other bytes there in the same term. By their terms both
 * agree up to `sharedLsn`. A digest does not say where they part; it is at the start of that term at the latest.
 */
function findTwin({ fingerprint, terms }: History, { fingerprints }: Log, sharedLsn: Lsn): TermLsn | undefined {
  if (fingerprint === undefined || fingerprint.lsn > sharedLsn) return undefined;
  return hasBytes(fingerprint, fingerprints) === 'No' ? terms.findLast(({ lsn }) => lsn < fingerprint.lsn) : undefined;
}

/** The first position before `endLsn` that another leader wrote in `own`, as far as `terms` reach back. */
function findFork(terms: TermHistory, own: TermHistory, endLsn: Lsn): Lsn | undefined {
  const [first] = terms;
  if (first === undefined || own.length === 0) return undefined;
  const differs = (lsn: Lsn) => {
    const [one, other] = [writerAt(terms, lsn), writerAt(own, lsn)];
    return one?.term !== other?.term || one?.lsn !== other?.lsn;
  };
  // Before the first of them only a later term is known to be wrong.
  const isFork = ({ term, lsn }: TermLsn) => (lsn < first.lsn ? term >= first.term : differs(lsn));
  const forks = [...terms, ...own].filter((entry) => entry.lsn < endLsn && isFork(entry)).map(({ lsn }) => lsn);
  return forks.length === 0 ? undefined : forks.reduce(minLsn);
}

export function writerAt(terms: TermHistory, position: Lsn): TermLsn | undefined {
  return terms.findLast(({ lsn }) => lsn <= position);
}
