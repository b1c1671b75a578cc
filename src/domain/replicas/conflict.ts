import { continuityOf, lastUpTo } from '../fingerprint.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn, minLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import { differsFromPageserver, hasFed, hasTakenCommit, type Ingested } from '../history/ingested.ts';
import { INITIAL_TERM, maxTerm, type Term, termAbove } from '../term.ts';
import { type Baseline, baselineFrom } from '../history/record.ts';
import {
  type Fork,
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
 * Looks for two committed histories between which nobody has decided yet, and returns the baseline cut back to where they diverge.
 *
 * A history of a later term that contradicts the baseline is normally not treated as such a conflict. Its replicas count as hollow, and
 * because they are a majority, the timeline has no quorum and nothing is overwritten. There are two exceptions. First, there are enough
 * witnesses for a repair all the same (`mayRepair`). Second, the pageserver seems to follow that history: its position is at the end of
 * it, and before the end of the baseline. The second exception also applies to a history that Neon has already replaced, because a
 * pageserver can return to it after a crash.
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
      fitting.flatMap((each) => forkBetween(each, log) ?? [])[0] ?? (isExposed ? exactFork(known, log) : undefined);
    if (fork === undefined || isDecided(known, fork, isExposed)) continue;
    const isOnlyHollow = isReplaced || (isExposed && fork.other.term > fork.own.term && !mayRepair);
    if (isOnlyHollow && !isFollowed(log, fork, ingested)) continue;
    return cutBack({ ...(known ?? baselineFrom(log, 0)), readAtMs: wallTimeMs }, fork, [log, ...logs]);
  }
  return conflictWithPageserver(known, logs, ingested, wallTimeMs);
}

/**
 * Looks for a conflict between the replicas and the pageserver. After a rollback of all volumes, only the pageserver
 * has the earlier history.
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
      (ingested.isWithinRecord === true ? possibleFork(known, log, ingested.lowestLsn) : undefined) ??
      forkAtCommit(known, log, ingested.lowestLsn);
    if (fork !== undefined) return cutBack({ ...known, readAtMs }, fork, [log, ...logs]);
  }
  return undefined;
}

/**
 * Where the pageserver's history diverges from the baseline, if the pageserver has other WAL in place of one of the baseline's commits.
 * The exact LSN is unknown, so the start of the term that wrote that commit is taken.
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
 * Assuming that a pageserver at `ingestedLsn` has another history than this log, where the two diverge: at the start of the log's last
 * term before that LSN. That may be the log's first term, because a compute may have begun the timeline again while no operator was
 * watching. Undefined if there is no such term, or if the log has no commits after that LSN.
 */
export function possibleFork(known: Baseline | undefined, log: Log, ingestedLsn: Lsn): Fork | undefined {
  if (known === undefined || known.conflict !== undefined || log.timelineStartLsn >= ingestedLsn) return undefined;
  if (minLsn(log.commitLsn, log.flushLsn) <= ingestedLsn + LINK_END_BYTES_MAX) return undefined;
  const { terms, endLsn } = historyOf(log, Infinity);
  const [last, earlier] = terms.filter((each) => each.lsn <= ingestedLsn).toReversed();
  if (last === undefined || last.lsn === ingestedLsn) return undefined;
  if (relate(known, log).kind === 'Other') return undefined;
  const own = { term: last.term, lsn: maxLsn(endLsn, known.endLsn) };
  return { lsn: last.lsn, own, other: { term: earlier?.term ?? INITIAL_TERM, lsn: ingestedLsn } };
}

function isFollowed({ commitLsn, flushLsn }: Log, { own }: Fork, ingested: Ingested | undefined): boolean {
  const position = ingested?.highestLsn ?? INVALID_LSN;
  return commitLsn <= position && position <= flushLsn && position < own.lsn;
}

/**
 * Whether the pageserver may have followed a replica with another history than the survivor's. That is possible only while the pageserver
 * has not read all of the survivor's commits.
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
 * Where the log diverges from the baseline. Undefined if that is not known exactly, because the log may have diverged before the
 * oldest term that the baseline keeps.
 */
function exactFork(known: Baseline | undefined, log: Log): Fork | undefined {
  const fork = known === undefined ? undefined : forkFrom(known, log);
  return fork?.lsn === known?.terms[0]?.lsn && fork?.fingerprint === undefined ? undefined : fork;
}

/**
 * Whether a person has already chosen between the two histories that diverge at `fork`. If they diverge exactly at the LSN of that
 * decision, the conflict may be a new one, between two computes that were both elected after the decision.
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
  return {
    ...known,
    endLsn,
    commitLsn: minLsn(known.commitLsn, endLsn),
    term: logs.map(({ lastLogTerm }) => lastLogTerm).reduce(maxTerm, known.term),
    terms: baselineFrom({ ...logs[0], commitLsn: endLsn }, 0).terms,
    fingerprint: fingerprint ?? lastUpTo(endLsn, [known.fingerprint]),
    replacedBytes: undefined,
    conflict: own.term < other.term ? [own, other] : [other, own],
  };
}

/** Whether the log has commits in whose place the baseline has WAL of a later term, and no person has given those commits up yet. */
export function hasOverruledCommits(known: Baseline, log: Log): boolean {
  const fork = forkFrom(known, log);
  if (fork === undefined || isDecided(known, fork, true)) return false;
  return fork.other.term < fork.own.term && known.commitLsn <= fork.lsn;
}

/**
 * Resolves a conflict when the pageserver reads new WAL that only one of the two histories has, and returns that
 * history's baseline. Neon has then chosen, and a person only has to accept the loss of the other.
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
 * The baseline with which a rescue would choose between two histories. It keeps the history that has the pageserver's last commit.
 * Failing that, it keeps the history that ends at the pageserver's position, because a pageserver reads all WAL that it can get. If
 * neither test decides, the pageserver may have either history. No replica is trusted then, and the timeline goes on from the
 * pageserver's data.
 */
export function proposeHistory(
  known: Baseline | undefined,
  logs: readonly ReplicaStatus[],
  pageserver: Ingested,
): Baseline | undefined {
  if (known?.conflict === undefined) return known;
  const { highestLsn } = pageserver;
  const forkLsn = known.endLsn;
  const sides = sidesOf(known, logs);
  const proven = sides.filter(({ log }) => log !== undefined && hasTakenCommit(log, forkLsn, pageserver));
  const standsAtEnd = ({ endLsn, log }: Side) =>
    log === undefined
      ? endLsn === highestLsn
      : log.commitLsn <= highestLsn && highestLsn <= log.flushLsn && !differsFromPageserver(log);
  const [side, other] = proven.length > 0 ? proven : sides.filter(standsAtEnd);
  if (side?.log !== undefined && other === undefined) return { ...keep(known, side.log, sides), decidedLsn: forkLsn };
  const lengths = sides.map(({ endLsn }) => endLsn - forkLsn);
  const endLsn = maxLsn(highestLsn, lsn(forkLsn + 1n));
  const unkept = lengths.reduce((sum, length) => sum + length) - (endLsn - forkLsn);
  const replacedBytes = lengths.reduce((most, length) => (length > most ? length : most), unkept);
  // Make up a term that wrote neither history, so that the replicas of both contradict the new baseline.
  const term = termAbove(known.term, 1n);
  const terms = [{ term, lsn: forkLsn }];
  return { ...known, endLsn, term, terms, replacedBytes, conflict: undefined, decidedLsn: forkLsn };
}

/**
 * The baseline's terms, without the term that {@link proposeHistory} may have made up. A seed must not get the made-up term: that would
 * restart the walproposer of a running compute whose history is given up.
 */
export function realTermsOf(known: Baseline | undefined): Term[] {
  const forkLsn = known?.replacedBytes === undefined ? undefined : known.decidedLsn;
  return (known?.terms ?? []).flatMap((each) => (each.lsn === forkLsn ? [] : each.term));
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
      // If both histories were written in the same term, the baseline's fingerprint tells them apart: it matches only `conflict[1]`.
      .filter((each) => !areTwins || continuityOf(fingerprint, each.fingerprints) === (at === 0 ? 'No' : 'Yes'));
    const [log] = own.sort((a, b) => Number(b.commitLsn - a.commitLsn));
    return { log, endLsn: maxLsn(firstLsn, log?.compute === 'None' ? log.commitLsn : INVALID_LSN) };
  });
}

function keep({ endLsn, readAtMs, generation, rescue }: Baseline, log: Log, sides: readonly Side[]): Baseline {
  const replacedBytes = sides.reduce((sum, side) => (side.log === log ? sum : sum + side.endLsn - endLsn), 0n);
  return { ...baselineFrom(log, readAtMs), generation, rescue, replacedBytes };
}
