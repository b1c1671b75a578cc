import { lastUpTo } from '../fingerprint.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn, minLsn, SEGMENT_BYTES } from '../lsn.ts';
import { type Generation, INVALID_GENERATION } from '../membership.ts';
import { answersOf, type Observation, type ReplicaStatus } from '../observation.ts';
import type { Term, TermLsn } from '../term.ts';
import {
  beginsEarlier,
  beginsLater,
  hasWal,
  type History,
  historyOf,
  latestOf,
  type Log,
  type Relation,
  relate,
} from './history.ts';
import { differsFromPageserver, hasFed, hasTakenCommit, type Ingested } from './ingested.ts';

// The baseline, which is what the operator stores of a timeline's history, and how it changes when Neon goes on with
// another history ("One history" in docs/internals/histories.md).

/** What the operator stores of a timeline's history. It is kept even when all replicas are lost. */
export interface Baseline extends History {
  /**
   * The LSN that every member knew to be committed, the last time that all members had the timeline. 0 until that was
   * seen.
   */
  readonly commitLsn: Lsn;
  /**
   * The members' generation, the last time that all of them had the timeline. 0 without generations, or if it is not
   * known.
   */
  readonly generation: Generation;
  /** Wall time at which `endLsn` was last read as the furthest commit; 0 when that is not known. */
  readonly readAtMs: number;
  /** The id of the last rescue. That rescue chose this history. */
  readonly rescue?: string | undefined;
  /**
   * How many bytes of known commits were replaced when Neon went on with this history without a rescue. Cleared when a
   * person accepts that loss.
   */
  readonly replacedBytes?: bigint | undefined;
  /**
   * The last known commit of a history that was replaced. Cleared once today's history has filled that segment, and so
   * overwrites the old segment in remote storage.
   */
  readonly replacedEndLsn?: Lsn | undefined;
  /**
   * The rival histories, while two different committed histories follow `endLsn`. Each entry has a history's first term after
   * `endLsn`, and the end of its commits.
   */
  readonly conflict?: readonly TermLsn[] | undefined;
  /**
   * The LSN at which a person last chose the history. Any other history that diverges at or before this LSN is given
   * up.
   */
  readonly decidedLsn?: Lsn | undefined;
  /**
   * The term of the compute that the last rescue took over. A disk from before the rescue is not another history if
   * this term wrote it last, because the compute has sent the same bytes again.
   */
  readonly resumedTerm?: Term | undefined;
  /** An LSN after `endLsn` that the pageserver reported while members were unreachable. Cleared once a replica reaches it. */
  readonly owedLsn?: Lsn | undefined;
  /**
   * The range of the replaced or contested commits. It accompanies `replacedBytes` or `conflict`, so that a plan can say when the
   * lost commits were made.
   */
  readonly replacedSpan?: ReplacedSpan | undefined;
}

export interface ReplacedSpan {
  /** The LSN at which the old and the new history diverge. */
  readonly fromLsn: Lsn;
  /**
   * The highest commit that the baseline had before it was replaced, and the wall time at which that commit was first
   * read (0 if unknown).
   */
  readonly untilLsn: Lsn;
  readonly untilMs: number;
}

/** Makes a baseline from one log alone, without any earlier knowledge of the timeline. */
export function baselineFrom(log: Log, readAtMs: number): Baseline {
  return { ...historyOf(log), commitLsn: INVALID_LSN, generation: INVALID_GENERATION, readAtMs };
}

/**
 * Returns the baseline of the history that the pageserver follows. Neon may have abandoned the stored history: a
 * compute has begun the timeline again on empty replicas, or the pageserver has read WAL that contradicts the baseline.
 * Neither can be undone, so the baseline has to follow.
 */
export function followPageserver(
  known: Baseline | undefined,
  logs: readonly Log[],
  ingested: Ingested | undefined,
): Baseline | undefined {
  if (known === undefined) return undefined;
  const all = logs.filter(hasWal).map((log) => ({ ...log, ...relate(known, log) }));
  const related = all.filter((log) => !isSuperseded(log, all, ingested));
  const isResumed = (log: Log) => beginsEarlier(log, known) && log.lastLogTerm === known.resumedTerm;
  const isTaken = (log: Log & Relation) =>
    log.kind === 'Other' && hasTakenCommit(log, maxLsn(log.sharedLsn, known.startLsn), ingested);
  const sources = related.filter((log) => (hasFed(log, ingested) || isTaken(log)) && !isResumed(log));
  const isLeft = sources.every(({ kind, sharedLsn }) => kind === 'Other' && sharedLsn < (ingested?.lowestLsn ?? 0n));
  // A log that begins later does not count if the pageserver has other WAL: after a crash, the pageserver may have
  // returned to the earlier history.
  const isNewBeginning = (log: Log) => beginsLater(log, known) && !differsFromPageserver(log);
  const next = latestOf(related.filter((log) => isNewBeginning(log) || (isLeft && sources.includes(log))));
  if (next === undefined) return known;
  const contested = (known.conflict ?? []).reduce((sum, { lsn }) => sum + lsn - known.endLsn, 0n);
  // If the new log ends before the baseline's start, the WAL in between counts as replaced too, as far as the
  // pageserver has lost it.
  const keptLsn = next.flushLsn < known.startLsn ? (ingested?.shortfall?.lsn ?? next.flushLsn) : known.startLsn;
  const replacedBytes =
    (known.replacedBytes ?? contested) + known.endLsn - maxLsn(next.sharedLsn, minLsn(keptLsn, known.endLsn));
  return { ...baselineFrom(next, known.readAtMs), generation: known.generation, rescue: known.rescue, replacedBytes };
}

/**
 * Whether the pageserver follows the baseline and not this log: a log of the baseline has the pageserver's last commit, which
 * lies after the point where the two diverge. Both logs can have that commit, if a compute was elected again on an old disk and
 * has sent its WAL a second time. Then the later term wins, because the compute can go on only in that term.
 */
function isSuperseded(
  log: Log & Relation,
  all: ReadonlyArray<Log & Relation>,
  ingested: Ingested | undefined,
): boolean {
  const hasCommit = (each: Log) => hasTakenCommit(each, maxLsn(log.sharedLsn, log.timelineStartLsn), ingested);
  const wins = (each: Log) => hasCommit(each) && (!hasCommit(log) || each.lastLogTerm >= log.lastLogTerm);
  return log.kind === 'Other' && all.some((each) => each.kind !== 'Other' && wins(each));
}

/**
 * Adds a loss to the baseline that happened before the operator first stored a baseline. If the timeline had begun again by then,
 * only an old disk shows the commits that were replaced. That disk must not be repaired as if it merely lagged.
 */
export function withEarlierLoss(known: Baseline | undefined, all: readonly Log[]): Baseline | undefined {
  if (known === undefined || (known.rescue ?? known.decidedLsn ?? known.replacedBytes ?? known.conflict) !== undefined)
    return known;
  const endLsn = all
    .filter((log) => beginsEarlier(log, known))
    // Treat all of the old replica's WAL as committed. A safekeeper saves its commit position only every five minutes.
    .map((log) => historyOf({ ...log, commitLsn: log.flushLsn }))
    .filter((old) => all.some((log) => hasWal(log) && beginsLater(log, old)))
    .reduce((far, old) => maxLsn(far, old.endLsn), known.startLsn);
  return endLsn > known.startLsn ? { ...known, replacedBytes: endLsn - known.startLsn } : known;
}

/**
 * Extends the baseline to the pageserver's position, if a compute from before the loss shows which terms wrote that
 * WAL. Such a compute writes its term history into every replica that it reaches, so the last term there begins after
 * the end of all replicas. The term of a compute that was elected on these replicas would begin within their WAL.
 */
export function extendByCompute(
  known: Baseline | undefined,
  statuses: readonly ReplicaStatus[],
  ingested: Ingested | undefined,
): Baseline | undefined {
  if (known?.conflict !== undefined) return known;
  if (ingested === undefined || ingested.lowestLsn <= (known?.endLsn ?? INVALID_LSN)) return known;
  const furthest = statuses.reduce((far, { flushLsn }) => maxLsn(far, flushLsn), INVALID_LSN);
  const told = statuses.find(({ termHistory }) => (termHistory?.at(-1)?.lsn ?? INVALID_LSN) > furthest);
  if (told === undefined || furthest >= ingested.lowestLsn) return known;
  const log = {
    ...told,
    flushLsn: ingested.lowestLsn,
    commitLsn: ingested.lowestLsn,
    lastLogTerm: told.term,
    fingerprints: [],
  };
  if (known === undefined) return baselineFrom(log, 0);
  return relate(known, log).kind === 'Extension' ? { ...known, ...historyOf(log), startLsn: known.startLsn } : known;
}

/** The baseline after a person has accepted that the timeline goes on from this log. */
export function acceptLog(known: Baseline | undefined, log: Log, wallTimeMs: number): Baseline {
  const next = { ...baselineFrom(log, wallTimeMs), decidedLsn: log.flushLsn };
  if (known === undefined) return next;
  const { generation, rescue } = known;
  const kept = lastUpTo(minLsn(relate(known, log).sharedLsn, next.endLsn), [known.fingerprint]);
  const fingerprint = lastUpTo(next.endLsn, [kept, next.fingerprint]);
  return {
    ...next,
    commitLsn: minLsn(known.commitLsn, next.endLsn),
    generation,
    rescue,
    fingerprint,
  };
}

/**
 * Ignores each `peer_horizon_lsn` that belongs to a history which a rescue gave up. Safekeepers learn the value from
 * each other through the storage broker, also from a disk that is older than the rescue. A value is from the old
 * history if no replica of the new history has got that far.
 */
export function withoutOldHorizons(baseline: Baseline | undefined, observation: Observation): Observation {
  if (baseline?.rescue === undefined) return observation;
  const logs = answersOf(observation).flatMap(({ status }) =>
    relate(baseline, status).kind === 'Other' ? [] : status,
  );
  // A safekeeper forgets its last commit position in a restart, so all WAL of the most advanced log counts.
  const ends = [...logs.map(({ commitLsn }) => commitLsn), latestOf(logs)?.flushLsn ?? INVALID_LSN];
  const furthest = ends.reduce(maxLsn, baseline.endLsn);
  const clean = (status: ReplicaStatus) =>
    status.peerHorizonLsn > furthest ? { ...status, peerHorizonLsn: INVALID_LSN } : status;
  return new Map(
    [...observation].map(([id, reading]) => {
      const { answer, firstStatus } = reading;
      if (answer.kind !== 'Status') return [id, reading];
      const first = firstStatus === undefined ? undefined : clean(firstStatus);
      return [id, { ...reading, firstStatus: first, answer: { ...answer, status: clean(answer.status) } }];
    }),
  );
}

/**
 * Updates `replacedEndLsn` in the next baseline. A person's decision does not clear it, because the replaced history's
 * segments stay in remote storage.
 */
export function withReplacedEnd(before: Baseline | undefined, next: Baseline, givenUpLsn = INVALID_LSN): Baseline {
  if (before === undefined) return next;
  const size = BigInt(SEGMENT_BYTES);
  // A person's decision matters here only if the WAL that it gives up includes the end of a segment, because only whole segments
  // are uploaded. Distrusting remote storage without need would keep a later rescue from using the WAL there.
  const hasGivenUpSegment = next.decidedLsn !== before.decidedLsn && next.endLsn / size < before.endLsn / size;
  const hasLeft =
    (next.replacedBytes ?? 0n) > (before.replacedBytes ?? 0n) ||
    (before.conflict !== undefined && next.conflict === undefined) ||
    hasGivenUpSegment;
  const ends = hasLeft ? [before.endLsn, ...(before.conflict ?? []).map(({ lsn }) => lsn)] : [];
  const endLsn = [...ends, givenUpLsn].reduce(maxLsn, before.replacedEndLsn ?? INVALID_LSN);
  if (endLsn === INVALID_LSN) return next;
  return { ...next, replacedEndLsn: next.endLsn / size > endLsn / size ? undefined : endLsn };
}

/**
 * Updates `replacedSpan` in the next baseline. The span keeps its first value until a person has decided on the
 * history.
 */
export function withReplacedSpan(before: Baseline | undefined, next: Baseline): Baseline {
  if (next.replacedBytes === undefined && next.conflict === undefined)
    return next.replacedSpan === undefined ? next : { ...next, replacedSpan: undefined };
  if (before === undefined) return next;
  if ((before.replacedBytes ?? before.conflict) !== undefined) return { ...next, replacedSpan: before.replacedSpan };
  const endLsn = maxLsn(before.endLsn, before.owedLsn ?? INVALID_LSN);
  const { replacedBytes } = next;
  if (replacedBytes !== undefined && replacedBytes > endLsn - before.startLsn) return next;
  const fromLsn = replacedBytes === undefined ? next.endLsn : lsn(endLsn - replacedBytes);
  return { ...next, replacedSpan: { fromLsn, untilLsn: before.endLsn, untilMs: lastCommitSeenMs(before) } };
}

/**
 * Wall time at which the baseline's highest commit was first read. Only a fingerprint at that LSN has this time, so
 * without one the time of the last read is used.
 */
export function lastCommitSeenMs({ fingerprint, endLsn, readAtMs }: Baseline): number {
  return fingerprint?.lsn === endLsn ? fingerprint.readAtMs : readAtMs;
}
