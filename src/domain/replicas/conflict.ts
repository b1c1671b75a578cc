import { continuityOf, lastUpTo } from '../fingerprint.ts';
import { compareLogEnds } from '../log-position.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn, minLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import { differsFromPageserver, hasFed, hasTakenCommit, type Ingested } from '../history/ingested.ts';
import { INITIAL_TERM, maxTerm, type Term, termAbove } from '../term.ts';
import { type Baseline, baselineFrom, lostBeforeConflict, replacedSpanOf } from '../history/baseline.ts';
import {
  beginsEarlier,
  beginsLater,
  type Fork,
  forkAtBeginning,
  forkBetween,
  forkFrom,
  hasWal,
  historyOf,
  type Log,
  PAGE_HEADER_BYTES_MAX,
  relate,
  writerAt,
} from '../history/history.ts';

// Finds and resolves conflicts ("Two histories" in docs/internals/histories.md). In a conflict, two replicas have committed different WAL
// at the same LSN, so the commits of one of them will be lost. Neither a higher term nor a majority says which WAL the pageserver has. So
// the baseline is cut back to the LSN at which the two diverge.

/** A WAL record's link to the previous record (`xl_prev`) lies within this many bytes after the end of that previous record. */
const LINK_END_BYTES_MAX = PAGE_HEADER_BYTES_MAX + 16n;

/**
 * Looks for a new conflict: two different histories were committed, and nobody has chosen between them yet. If there is one, returns the
 * baseline, cut back to the LSN at which the two diverge.
 *
 * In two situations, a replica with another history is only treated as hollow:
 * - The replica contradicts the baseline in a later term, and there are too few witnesses for a repair (`mayRepair` is false). So no repair
 *   can overwrite the replica's commits.
 * - The timeline has already switched from an old history to a new one (`replacedBytes`).
 *
 * But even then it is a conflict if the pageserver seems to have read that replica's history. The sign is that the pageserver stands at the
 * end of the replica's WAL, before the end of the baseline. After a switch, a crash can take the pageserver back to the old history.
 */
export function findConflict(
  known: Baseline | undefined,
  all: readonly Log[],
  mayRepair: boolean,
  { wallTimeMs, ingested }: { readonly wallTimeMs: number; readonly ingested?: Ingested | undefined },
): Baseline | undefined {
  if (known?.conflict !== undefined) return undefined;
  const isReplaced = known?.replacedBytes !== undefined;
  const logs = all.filter(hasWal);
  const fitting = logs.filter((log) => known === undefined || relate(known, log).kind !== 'Other');
  for (const log of logs) {
    const isExposed = !fitting.includes(log);
    const fork =
      fitting.flatMap((each) => forkBetween(each, log) ?? [])[0] ??
      (isExposed ? exactFork(known, fitting, log) : undefined);
    if (fork === undefined || isDecided(known, fork, isExposed)) continue;
    const isOnlyHollow = isReplaced || (isExposed && fork.other.term > fork.own.term && !mayRepair);
    if (isOnlyHollow && !isFollowed(log, fork, ingested)) continue;
    return { ...cutBack(known ?? baselineFrom(log, 0), fork, [log, ...logs]), readAtMs: wallTimeMs };
  }
  return conflictWithPageserver(known, logs, ingested, wallTimeMs);
}

/**
 * Looks for a conflict between the replicas and the pageserver. If all volumes were rolled back and a compute has written new WAL, the
 * replicas agree with each other. Only the pageserver then has the history from before the rollback.
 */
function conflictWithPageserver(
  known: Baseline | undefined,
  logs: readonly Log[],
  ingested: Ingested | undefined,
  readAtMs: number,
): Baseline | undefined {
  if (known === undefined || ingested === undefined) return undefined;
  for (const log of logs) {
    const fork =
      (ingested.withinRecordLsn === undefined ? undefined : possibleFork(known, log, ingested.withinRecordLsn)) ??
      forkAtCommit(known, log, ingested.lowestLsn);
    if (fork !== undefined) return { ...cutBack(known, fork, [log, ...logs]), readAtMs };
  }
  return undefined;
}

/**
 * Estimates where a replica (`log`) and the pageserver diverge, once the replica is proven to lack the pageserver's last commit. That proof
 * shows that their WAL differs at that commit, but not where the difference begins. So the function finds the term that wrote the replica's
 * WAL at that commit's LSN, and takes the start of that term as the estimate.
 */
function forkAtCommit(known: Baseline, log: Log, ingestedLsn: Lsn): Fork | undefined {
  const { lsn: commitLsn = known.endLsn } = log.sharedCommit ?? {};
  if (!differsFromPageserver(log) || commitLsn >= known.endLsn || relate(known, log).kind !== 'Extension')
    return undefined;
  const [last, earlier] = historyOf(log, Infinity)
    .terms.filter((each) => each.lsn <= commitLsn)
    .toReversed();
  if (last === undefined) return undefined;
  const other = { term: earlier?.term ?? INITIAL_TERM, lsn: ingestedLsn };
  return { lsn: last.lsn, own: { term: last.term, lsn: known.endLsn }, other };
}

/**
 * Estimates where a replica (`log`) and the pageserver would diverge if they had different histories. The function does not check that they
 * do. It finds the term that wrote the replica's WAL at the pageserver's position (`ingestedLsn`), and takes the start of that term as the
 * estimate. That term may even be the replica's first, because a compute may have created the timeline again without the operator noticing.
 *
 * Undefined if no term begins before `ingestedLsn`, or if the replica has no commits after `ingestedLsn`.
 */
export function possibleFork(known: Baseline | undefined, log: Log, ingestedLsn: Lsn): Fork | undefined {
  if (known === undefined || known.conflict !== undefined || log.timelineStartLsn >= ingestedLsn) return undefined;
  const { kind, sharedLsn } = relate(known, log);
  // Count the WAL that the log shares with the baseline as committed, even if the replica reports a lower commit position. A safekeeper
  // that restarts forgets its latest commit position.
  const commitLsn = maxLsn(minLsn(log.commitLsn, log.flushLsn), sharedLsn);
  if (kind === 'Other' || commitLsn <= ingestedLsn + LINK_END_BYTES_MAX) return undefined;
  const { terms, endLsn } = historyOf({ ...log, commitLsn }, Infinity);
  const [last, earlier] = terms.filter((each) => each.lsn <= ingestedLsn).toReversed();
  if (last === undefined || last.lsn === ingestedLsn) return undefined;
  const own = { term: last.term, lsn: maxLsn(endLsn, known.endLsn) };
  return { lsn: last.lsn, own, other: { term: earlier?.term ?? INITIAL_TERM, lsn: ingestedLsn } };
}

function isFollowed({ commitLsn, flushLsn }: Log, { own }: Fork, ingested: Ingested | undefined): boolean {
  const position = ingested?.highestLsn ?? INVALID_LSN;
  return commitLsn <= position && position <= flushLsn && position < own.lsn;
}

/**
 * Whether the pageserver may have read another history than that of `survivor`, the replica that a rescue would keep. `logs` are the
 * replicas from which the pageserver could have read. The result is always false once the pageserver has reached the survivor's commit
 * position.
 */
export function mayFollowAnother(survivor: Log, logs: readonly Log[], ingested: Ingested): boolean {
  const { highestLsn } = ingested;
  const isOpen = (forkLsn = highestLsn) => forkLsn < highestLsn && !hasTakenCommit(survivor, forkLsn, ingested);
  return (
    highestLsn < survivor.commitLsn &&
    logs.some((log) => highestLsn <= log.flushLsn && isOpen(forkBetween(survivor, log)?.lsn))
  );
}

/**
 * Finds the LSN at which a replica (`log`) left the stored history (`known`). The caller has already found that the two contradict each
 * other. The baseline stores only the last few terms, so the result is undefined if the replica may have left before those terms.
 *
 * If a compute has begun the timeline again on this replica, the two diverge where the replica's WAL begins. In that case, the replicas
 * that agree with the baseline (`fitting`) are tried before the baseline itself, because they know all terms and may have later commits.
 */
function exactFork(known: Baseline | undefined, fitting: readonly Log[], log: Log): Fork | undefined {
  if (known === undefined) return undefined;
  if (beginsLater(log, known)) {
    const histories = [...fitting.map((each) => historyOf(each, Infinity)), known];
    return histories.flatMap((each) => forkAtBeginning(each, log) ?? [])[0];
  }
  const fork = forkFrom(known, log);
  return fork?.lsn === known.terms[0]?.lsn && fork?.fingerprint === undefined ? undefined : fork;
}

/**
 * Whether a person has already decided this conflict. When a person chooses a history, the baseline stores the LSN of that choice
 * (`decidedLsn`). Histories that diverge before that LSN are covered by the choice, and those that diverge after it are not.
 *
 * Histories that diverge exactly there are covered too, unless both were written after the choice, by two newly elected computes. Both then
 * continue the baseline in later terms. `isExposed` rules that out: it says that one of the two contradicts the baseline.
 */
function isDecided(known: Baseline | undefined, fork: Fork, isExposed: boolean): boolean {
  if (known?.decidedLsn === undefined) return false;
  const isOlder = isExposed || fork.own.term <= known.term || fork.other.term <= known.term;
  return fork.lsn < known.decidedLsn || (fork.lsn === known.decidedLsn && isOlder);
}

function cutBack(
  known: Baseline,
  { lsn: endLsn, own, other, fingerprint }: Fork,
  logs: readonly [Log, ...Log[]],
): Baseline {
  // Keep the terms from before the histories diverge (`endLsn`). They normally come from the first replica in `logs`. But if that replica
  // was created again at `endLsn`, it knows no earlier terms, so take them from the baseline.
  const terms = beginsLater(logs[0], known)
    ? known.terms.filter((each) => each.lsn < endLsn)
    : baselineFrom({ ...logs[0], commitLsn: endLsn }, 0).terms;
  return {
    ...known,
    endLsn,
    commitLsn: minLsn(known.commitLsn, endLsn),
    term: logs.map(({ lastLogTerm }) => lastLogTerm).reduce(maxTerm, known.term),
    terms,
    fingerprint: fingerprint ?? lastUpTo(endLsn, [known.fingerprint]),
    replacedBytes: undefined,
    replacedSpan: replacedSpanOf(known, endLsn),
    conflict: own.term < other.term ? [own, other] : [other, own],
  };
}

/**
 * Whether a replica (`log`) has commits of another history, which would lose against the stored history (`known`) by Neon's own rules. The
 * replica's history loses in either of these cases:
 * - Where the two histories diverge, the replica's has the older term.
 * - In an election, the replica would count as less advanced than one with the stored history.
 * The result is false if a person has already given up the replica's commits.
 */
export function hasOverruledCommits(known: Baseline, log: Log): boolean {
  if (beginsLater(log, known) || beginsEarlier(log, known)) return false;
  const { kind, sharedLsn } = relate(known, log);
  const isOpen = known.commitLsn <= sharedLsn && (known.decidedLsn === undefined || known.decidedLsn < sharedLsn);
  if (kind !== 'Other' || minLsn(log.commitLsn, log.flushLsn) <= sharedLsn || !isOpen) return false;
  const fork = forkFrom(known, log);
  const end = { lastLogTerm: known.terms.at(-1)?.term ?? INITIAL_TERM, flushLsn: known.endLsn };
  return (fork !== undefined && fork.other.term < fork.own.term) || compareLogEnds(log, end) < 0;
}

/**
 * Updates where each of two conflicting histories ends. A compute may go on committing after the conflict was found. The baseline stores
 * the new ends, so that a rescue's plan can state the full loss even if the replicas with those commits are lost later.
 */
export function withConflictEnds(known: Baseline | undefined, logs: readonly ReplicaStatus[]): Baseline | undefined {
  if (known?.conflict === undefined) return known;
  const sides = sidesOf(known, logs);
  const conflict = known.conflict.map((each, at) => ({ ...each, lsn: sides[at]?.endLsn ?? each.lsn }));
  return known.conflict.every((each, at) => each.lsn === conflict[at]?.lsn) ? known : { ...known, conflict };
}

/**
 * Resolves a conflict between two histories once the pageserver reads new WAL that only one of them has. Returns the baseline of the
 * history that the pageserver reads. Neon has then made the choice, and a person only has to accept that the other history is lost.
 */
export function followConflict(
  known: Baseline | undefined,
  logs: readonly ReplicaStatus[],
  ingested: Ingested | undefined,
): Baseline | undefined {
  if (known?.conflict === undefined || ingested === undefined) return known;
  const sides = sidesOf(known, logs);
  const [side, other] = sides.filter(
    ({ endLsn, log }) => maxLsn(endLsn, log?.flushLsn ?? endLsn) >= ingested.lowestLsn,
  );
  return side?.log !== undefined && other === undefined && hasFed(side.log, ingested)
    ? keep(known, side.log, sides)
    : known;
}

/**
 * Chooses between two conflicting histories for a rescue, and returns the resulting baseline. The first rule
 * that picks one history decides:
 * - Keep the history that has the pageserver's last commit.
 * - Keep the history that ends at the pageserver's position, because a pageserver reads all WAL that it can get.
 * If neither rule decides, the pageserver may have either history. No replica is trusted then, and the timeline goes on
 * from the pageserver's data. The same holds if one shard of the pageserver seems to have the history that the rules reject.
 *
 * Nothing is chosen if the pageserver has joined two histories, because neither can go on.
 */
export function proposeHistory(
  known: Baseline | undefined,
  logs: readonly ReplicaStatus[],
  pageserver: Ingested,
): Baseline | undefined {
  if (known?.conflict === undefined || known.joinedLsn !== undefined) return known;
  const { highestLsn } = pageserver;
  const forkLsn = known.endLsn;
  const sides = sidesOf(known, logs);
  const proven = sides.filter(({ log }) => log !== undefined && hasTakenCommit(log, forkLsn, pageserver));
  const standsAtEnd = ({ endLsn, log }: Side) =>
    log === undefined
      ? endLsn === highestLsn
      : log.commitLsn <= highestLsn && highestLsn <= log.flushLsn && !differsFromPageserver(log);
  const [side, other] = proven.length > 0 ? proven : sides.filter(standsAtEnd);
  const isDisputed = other !== undefined || sides.some((each) => each !== side && hasOneShardAtEnd(each, pageserver));
  if (side?.log !== undefined && !isDisputed) return { ...keep(known, side.log, sides), decidedLsn: forkLsn };
  const lengths = sides.map(({ endLsn }) => endLsn - forkLsn);
  const endLsn = maxLsn(highestLsn, lsn(forkLsn + 1n));
  const unkept = lengths.reduce((sum, length) => sum + length) - (endLsn - forkLsn);
  const replacedBytes =
    lengths.reduce((most, length) => (length > most ? length : most), unkept) +
    lostBeforeConflict(
      known,
      sides.map((each) => each.endLsn),
    );
  // Give the new baseline a made-up term in which neither history was written. The replicas of both histories then contradict the baseline,
  // and none of them is trusted.
  const term = termAbove(known.term, 1n);
  const terms = [{ term, lsn: forkLsn }];
  return { ...known, endLsn, term, terms, replacedBytes, conflict: undefined, decidedLsn: forkLsn };
}

/**
 * Whether the shards are at different positions, and one of them has stopped exactly where this history ends. That shard has probably read
 * this history. The pageserver's last commit cannot disprove that, because only the tenant's first shard reports its commits.
 */
function hasOneShardAtEnd({ endLsn }: Side, { lowestLsn, highestLsn }: Ingested): boolean {
  return lowestLsn < highestLsn && (endLsn === lowestLsn || endLsn === highestLsn);
}

/**
 * The baseline's terms in which WAL was really written. When a rescue's plan can choose neither of two histories, it puts a made-up term
 * into the baseline (see {@link proposeHistory}). That term must not be used to choose the term of the seeds. The seeds would get a higher
 * term than a compute that is still running, which would restart that compute's walproposer.
 */
export function realTermsOf(known: Baseline | undefined): Term[] {
  const forkLsn = known?.replacedBytes === undefined ? undefined : known.decidedLsn;
  return (known?.terms ?? []).flatMap((each) => (each.lsn === forkLsn ? [] : each.term));
}

/**
 * If the timeline has two histories and it is unknown which of them the pageserver has, returns the LSN at which they diverge. That is so
 * in two cases:
 * - The conflict between the two histories is still unresolved.
 * - A rescue's plan could choose neither history, and so trusts no replica (see {@link proposeHistory}).
 */
export function unprovenForkOf(known: Baseline | undefined): Lsn | undefined {
  if (known?.conflict !== undefined) return known.endLsn;
  return known?.terms.length === 1 && realTermsOf(known).length === 0 ? known.decidedLsn : undefined;
}

interface Side {
  /**
   * The end of this history's known commits. While a compute writes to this history, the value is not updated, because each commit would
   * otherwise change the id of the rescue plan that a person has to accept.
   */
  readonly endLsn: Lsn;
  /** The most advanced replica that has this history. */
  readonly log: ReplicaStatus | undefined;
}

function sidesOf({ conflict = [], endLsn: forkLsn, fingerprint }: Baseline, logs: readonly ReplicaStatus[]): Side[] {
  const areTwins = conflict[0]?.term === conflict[1]?.term;
  return conflict.map(({ term, lsn: firstLsn }, at) => {
    const own = logs
      .filter((each) => each.commitLsn > forkLsn && writerAt(each.termHistory ?? [], forkLsn)?.term === term)
      // Two conflicting histories can have the same term. Tell them apart by the baseline's fingerprint then: a replica that matches it has
      // the second history in `conflict`, and a replica that contradicts it has the first.
      .filter((each) => !areTwins || continuityOf(fingerprint, each.fingerprints) === (at === 0 ? 'No' : 'Yes'));
    const [log] = own.sort((a, b) => Number(b.commitLsn - a.commitLsn));
    return { log, endLsn: maxLsn(firstLsn, log?.compute === 'None' ? log.commitLsn : INVALID_LSN) };
  });
}

function keep(known: Baseline, log: Log, sides: readonly Side[]): Baseline {
  const { endLsn, readAtMs, generation, rescue, replacedSpan } = known;
  const earlier = lostBeforeConflict(
    known,
    sides.map((side) => side.endLsn),
  );
  const replacedBytes = sides.reduce((sum, side) => (side.log === log ? sum : sum + side.endLsn - endLsn), earlier);
  return { ...baselineFrom(log, readAtMs), generation, rescue, replacedBytes, replacedSpan };
}
