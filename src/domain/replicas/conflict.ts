import { hasBytes, lastUpTo } from '../fingerprint.ts';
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

// "Two histories" in docs/internals/histories.md. Logs that have committed different WAL at one position prove a loss. Neither a
// higher term nor a majority says which of them the pageserver has, so the baseline ends where they part.

/** The link to the previous record ends within so many bytes after that record. */
const LINK_END_BYTES_MAX = PAGE_HEADER_BYTES_MAX + 16n;

/**
 * The baseline cut back to a conflict that these logs show, if nobody has decided it. A later history that the baseline exposes by
 * itself is only hollow: its electors leave no quorum. Should there be one all the same, `mayRepair` makes that a conflict too.
 * So does a pageserver that stands at its end, short of the other's. After a crash it can also return to a history that was replaced.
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

/** After a rollback of all volumes, only the pageserver has the earlier history. */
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

/** The pageserver lacks a commit of the baseline's own history. They part at the election before that commit at the latest. */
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
 * Where a log with the recorded history has left that of a pageserver at this position, if it has: at the last election before it.
 * Undefined without such an election, and without commits after the position.
 */
export function possibleFork(known: Baseline | undefined, log: Log, ingestedLsn: Lsn): Fork | undefined {
  if (known === undefined || known.conflict !== undefined || log.timelineStartLsn >= ingestedLsn) return undefined;
  if (minLsn(log.commitLsn, log.flushLsn) <= ingestedLsn + LINK_END_BYTES_MAX) return undefined;
  const { terms, endLsn } = historyOf(log, Infinity);
  const [last, earlier] = terms.filter((each) => each.lsn <= ingestedLsn).toReversed();
  if (last === undefined || last.lsn === ingestedLsn) return undefined;
  // A timeline that has begun again has lost the terms of the history before.
  if (earlier === undefined && known.replacedBytes === undefined) return undefined;
  if (relate(known, log).kind === 'Other') return undefined;
  const own = { term: last.term, lsn: maxLsn(endLsn, known.endLsn) };
  return { lsn: last.lsn, own, other: { term: earlier?.term ?? INITIAL_TERM, lsn: ingestedLsn } };
}

function isFollowed({ commitLsn, flushLsn }: Log, { own }: Fork, ingested: Ingested | undefined): boolean {
  const position = ingested?.highestLsn ?? INVALID_LSN;
  return commitLsn <= position && position <= flushLsn && position < own.lsn;
}

/** Whether a pageserver that has not taken all commits of the survivor may have those of another of these logs instead. */
export function mayFollowAnother(survivor: Log, logs: readonly Log[], ingested: Ingested): boolean {
  const { highestLsn } = ingested;
  const isOpen = (forkLsn = highestLsn) => forkLsn < highestLsn && !hasTakenCommit(survivor, forkLsn, ingested);
  return (
    highestLsn < survivor.commitLsn &&
    logs.some((log) => highestLsn <= log.flushLsn && isOpen(forkBetween(survivor, log)?.lsn))
  );
}

/** Before its first term, a baseline does not know where a log has left it. */
function exactFork(known: Baseline | undefined, log: Log): Fork | undefined {
  const fork = known === undefined ? undefined : forkFrom(known, log);
  return fork?.lsn === known?.terms[0]?.lsn && fork?.fingerprint === undefined ? undefined : fork;
}

/** At the very position of a decision, two computes may also have been elected since. */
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

/** Whether the log has commits in whose place the baseline has those of a later term, and nobody has given them up. */
export function hasOverruledCommits(known: Baseline, log: Log): boolean {
  const fork = forkFrom(known, log);
  if (fork === undefined || isDecided(known, fork, true)) return false;
  return fork.other.term < fork.own.term && known.commitLsn <= fork.lsn;
}

/** The baseline once the pageserver is seen to take new WAL that only one side has. Neon has chosen then, and a person has to accept it. */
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
 * The baseline that a rescue would go on with. A pageserver takes all that it can, so it has the history at whose end it stands.
 * Anywhere else it may have either, so no replica is trusted, and the timeline goes on from the pageserver.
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
  // A term that wrote neither side makes both of them other histories.
  const term = termAbove(known.term, 1n);
  const terms = [{ term, lsn: forkLsn }];
  return { ...known, endLsn, term, terms, replacedBytes, conflict: undefined, decidedLsn: forkLsn };
}

/** The baseline's terms without the one that {@link proposeHistory} may have made up. On a seed that would restart a compute that is given up. */
export function realTermsOf(known: Baseline | undefined): Term[] {
  const forkLsn = known?.replacedBytes === undefined ? undefined : known.decidedLsn;
  return (known?.terms ?? []).flatMap((each) => (each.lsn === forkLsn ? [] : each.term));
}

interface Side {
  /** Of its known commits. That of a running compute stays as it was first read, or no plan would keep its id. */
  readonly endLsn: Lsn;
  /** Its most advanced replica. */
  readonly log: ReplicaStatus | undefined;
}

function sidesOf({ conflict = [], endLsn: forkLsn, fingerprint }: Baseline, logs: readonly ReplicaStatus[]): Side[] {
  const areTwins = conflict[0]?.term === conflict[1]?.term;
  return conflict.map(({ term, lsn: firstLsn }, at) => {
    const own = logs
      .filter((each) => each.commitLsn > forkLsn && writerAt(each.termHistory ?? [], forkLsn)?.term === term)
      // Of two sides with one term, the second has the fingerprint.
      .filter((each) => !areTwins || hasBytes(fingerprint, each.fingerprints) === (at === 0 ? 'No' : 'Yes'));
    const [log] = own.sort((a, b) => Number(b.commitLsn - a.commitLsn));
    return { log, endLsn: maxLsn(firstLsn, log?.compute === 'None' ? log.commitLsn : INVALID_LSN) };
  });
}

function keep({ endLsn, readAtMs, generation, rescue }: Baseline, log: Log, sides: readonly Side[]): Baseline {
  const replacedBytes = sides.reduce((sum, side) => (side.log === log ? sum : sum + side.endLsn - endLsn), 0n);
  return { ...baselineFrom(log, readAtMs), generation, rescue, replacedBytes };
}
