import { lastUpTo } from '../fingerprint.ts';
import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn, SEGMENT_BYTES } from '../lsn.ts';
import { type Generation, INVALID_GENERATION, USUAL_MEMBER_COUNT } from '../membership.ts';
import type { ReplicaStatus } from '../observation.ts';
import { INITIAL_TERM, type Term, type TermLsn } from '../term.ts';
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

// The baseline is what the operator stores of a timeline's history. This file updates the baseline when Neon switches to another history
// ("One history" in docs/internals/histories.md).

/** What the operator stores of a timeline's history. It is kept even when all replicas are lost. */
export interface Baseline extends History {
  /**
   * The commit position that all members are known to have reached. It does not go down when a member restarts and forgets its latest
   * commit position. 0 until the operator has seen the timeline on all members.
   */
  readonly commitLsn: Lsn;
  /**
   * The membership generation that the replicas had when the operator last saw the timeline on all its members. 0 without generations, or
   * if it is not known.
   */
  readonly generation: Generation;
  /** Wall time at which the operator last read the replicas and found no commit after `endLsn`; 0 when that is not known. */
  readonly readAtMs: number;
  /** The id of the last rescue, which chose this history. */
  readonly rescue?: string | undefined;
  /**
   * Set if Neon has switched to this history by itself, without a rescue. The value is the number of bytes of the previous history's
   * committed WAL that were lost in the switch. Cleared when a person accepts that loss.
   */
  readonly replacedBytes?: bigint | undefined;
  /**
   * The LSN of the last known commit of an earlier history, which the current history has replaced. Remote storage may still have segments
   * of the earlier history. The field is cleared once the current history has filled the segment that contains this LSN, because uploading
   * that segment overwrites the last of the old segments.
   */
  readonly replacedEndLsn?: Lsn | undefined;
  /**
   * Set while two different histories have commits after `endLsn`. There is one entry for each history: `term` is its first term after
   * `endLsn`, and `lsn` is where its commits end.
   */
  readonly conflict?: readonly TermLsn[] | undefined;
  /**
   * The LSN at which a rescue or `force-donor` last chose how the timeline goes on. Any other history that diverges from the chosen one at
   * or before this LSN counts as given up.
   * - If one of two conflicting histories was chosen, this is the LSN at which they diverge.
   * - If one replica was chosen, it is the end of that replica's WAL.
   * - If new, empty replicas (seeds) were created, it is the LSN at which they begin.
   */
  readonly decidedLsn?: Lsn | undefined;
  /**
   * The term of a compute that kept running through the last rescue, and has sent its WAL again to the new replicas. An old replica whose
   * last WAL is from this term has the same bytes as the new replicas, so the old replica does not count as another history.
   */
  readonly resumedTerm?: Term | undefined;
  /**
   * After a rescue, safekeepers may still report a `peer_horizon_lsn` that refers to WAL which the rescue gave up. This field is the
   * furthest known end of such WAL.
   *
   * It becomes 0 once every member has reported a `peer_horizon_lsn` from WAL that was written after the rescue. Until then, and also if
   * this field is absent, the operator distrusts `peer_horizon_lsn`.
   */
  readonly oldHorizonLsn?: Lsn | undefined;
  /**
   * Set if commits are known to exist after `endLsn`, but no readable replica has them. The value is the LSN at which they end, such as the
   * position of a pageserver that is ahead of all readable replicas. With it, the operator can check whether a returning member has the
   * missing WAL. Cleared once a replica reaches this LSN, unless the replica's WAL may be from another history.
   */
  readonly owedLsn?: Lsn | undefined;
  /**
   * The range of commits that are lost or in doubt, and when the last of them was seen. A rescue plan uses it to tell a person when those
   * commits were made. Set together with `replacedBytes` or `conflict`.
   */
  readonly replacedSpan?: ReplacedSpan | undefined;
  /**
   * Only in a tenant with several shards: every shard has uploaded the same WAL up to this LSN. A crash cannot take a shard back to an
   * earlier LSN, so a branch that begins here cannot mix two histories.
   */
  readonly shardsAgreeLsn?: Lsn | undefined;
  /**
   * Set if the pageserver has appended WAL of a new history to WAL of an old one, so that its data is corrupt (see joined.ts). Up to this
   * LSN the pageserver is proven to have only the old history. No rescue can repair such a timeline.
   */
  readonly joinedLsn?: Lsn | undefined;
}

export interface ReplacedSpan {
  /** The LSN at which the old and the new history diverge. */
  readonly fromLsn: Lsn;
  /**
   * `untilLsn` is the highest commit of the old baseline. `untilMs` is the wall time at which the operator first read that commit (0 if
   * unknown).
   */
  readonly untilLsn: Lsn;
  readonly untilMs: number;
}

/** Whether the timeline has commits of two histories. Either the replicas differ, or the pageserver has joined the two. */
export function hasTwoHistories(
  baseline: { readonly conflict?: unknown; readonly joinedLsn?: unknown } | undefined,
): boolean {
  return (baseline?.conflict ?? baseline?.joinedLsn) !== undefined;
}

/** The baseline of a timeline of which the operator has never read any WAL. */
export const EMPTY_BASELINE: Baseline = {
  startLsn: INVALID_LSN,
  endLsn: INVALID_LSN,
  term: INITIAL_TERM,
  terms: [],
  commitLsn: INVALID_LSN,
  generation: INVALID_GENERATION,
  readAtMs: 0,
};

/** Whether the baseline describes any WAL, so that other WAL can be compared with it. */
export function knowsWal(baseline: Baseline | undefined): baseline is Baseline {
  return baseline !== undefined && baseline.endLsn !== INVALID_LSN;
}

/** Makes a baseline from the WAL of one replica (`log`) alone, without any earlier knowledge of the timeline. */
export function baselineFrom(log: Log, readAtMs: number): Baseline {
  return { ...historyOf(log), commitLsn: INVALID_LSN, generation: INVALID_GENERATION, readAtMs };
}

/**
 * Resets the baseline's `commitLsn` to 0 when a member turns up that the operator did not know of. `commitLsn` claims that all members have
 * reached that position, but the claim was never checked for this member.
 *
 * Say that the operator was installed while the pod of safekeeper 3 did not exist. The operator then believed that safekeepers 1 and 2 were
 * the only members (`seen`), and stored their commit position. Later safekeeper 3 appears in the list of safekeepers (`now`). Its replica
 * may merely lag, but would count as hollow if it ended before the stored position.
 *
 * Nothing is reset if three or more members were seen, if the timeline has generations, or if a person has chosen its history.
 */
export function withFurtherMembers(
  baseline: Baseline,
  seen: readonly SafekeeperId[],
  now: readonly SafekeeperId[],
): Baseline {
  const wereFew = seen.length > 0 && seen.length < USUAL_MEMBER_COUNT && now.some((id) => !seen.includes(id));
  const isGuessed = baseline.generation === INVALID_GENERATION && baseline.decidedLsn === undefined;
  return wereFew && isGuessed ? { ...baseline, commitLsn: INVALID_LSN } : baseline;
}

/**
 * Switches the baseline to a new history if Neon has moved on to that history by itself. That happens in two ways, and neither can be
 * undone:
 * - A compute has begun the timeline again on empty replicas.
 * - The pageserver has read WAL that contradicts the stored baseline.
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
  // If a replica's WAL begins after the baseline's start, a compute has usually begun the timeline again, and the baseline has to follow.
  // The exception is a replica whose WAL is proven to differ from the pageserver's. A crash may have taken the pageserver back to the old
  // history.
  const isNewBeginning = (log: Log) => beginsLater(log, known) && !differsFromPageserver(log);
  const next = latestOf(related.filter((log) => isNewBeginning(log) || (isLeft && sources.includes(log))));
  if (next === undefined) return known;
  const ends = (known.conflict ?? []).map(({ lsn }) => lsn);
  const contested = ends.reduce((sum, end) => sum + end - known.endLsn, lostBeforeConflict(known, ends));
  // `forkLsn` is where the lost commits begin: usually where the new history (`next`) diverges from the old baseline. But the new history
  // may end even before the old baseline starts. The loss then begins earlier: at the pageserver's position when the loss was found, or at
  // the end of the new history if that position is unknown.
  const keptLsn = next.flushLsn < known.startLsn ? (ingested?.shortfall?.lsn ?? next.flushLsn) : known.startLsn;
  const forkLsn = maxLsn(next.sharedLsn, minLsn(keptLsn, known.endLsn));
  const span = forkLsn < known.startLsn ? known.replacedSpan : replacedSpanOf(known, forkLsn);
  return {
    ...baselineFrom(next, known.readAtMs),
    generation: known.generation,
    rescue: known.rescue,
    replacedBytes: (known.replacedBytes ?? contested) + maxLsn(known.endLsn, known.owedLsn ?? INVALID_LSN) - forkLsn,
    // `span` may describe an earlier loss. Extend it backwards if the new loss begins at a lower LSN.
    replacedSpan: span === undefined ? undefined : { ...span, fromLsn: minLsn(span.fromLsn, forkLsn) },
  };
}

/**
 * Counts the bytes of commits that were lost before the current conflict. Say that a compute overwrote some commits. Before anybody
 * accepted that loss, the timeline split into two conflicting histories, which end at the LSNs in `ends`. The overwritten commits stay lost
 * whichever history is kept.
 *
 * The count is computed from `replacedSpan`, because `replacedBytes` is cleared when a conflict begins.
 */
export function lostBeforeConflict({ conflict, endLsn, replacedSpan }: Baseline, ends: readonly Lsn[]): bigint {
  if (conflict === undefined || replacedSpan === undefined) return 0n;
  const { fromLsn, untilLsn } = replacedSpan;
  // Normally all commits in `replacedSpan` are lost. But if the span begins exactly where the two histories diverge (`endLsn`), one of the
  // histories may still have those commits. In that case, count only the part of the span that lies after the end of both histories.
  const lostFromLsn = fromLsn === endLsn ? ends.reduce(maxLsn, fromLsn) : fromLsn;
  return maxLsn(untilLsn, lostFromLsn) - lostFromLsn;
}

/**
 * Whether a replica (`log`) that contradicts the baseline can be ignored, because the pageserver is reading the baseline's history. The
 * proof is a second replica that agrees with the baseline and has the pageserver's last commit. That commit must lie after the LSN at which
 * `log` diverges, because earlier commits are in both histories.
 *
 * Both replicas may have that commit: a compute that is elected again on an old disk sends the same WAL in a new term. In that case `log`
 * is not ignored if it ends in the higher term, because the compute can go on only in that term.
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
 * Notes in the baseline that commits were lost before the operator first saw the timeline. Say that a compute began the timeline again on
 * empty replicas at 0/300, and the operator made its first baseline from those replicas. Then an old disk returns, whose WAL begins at
 * 0/100 and ends at 0/400. Its commits after 0/300 are missing from all other replicas. Without the note, the operator would repair the
 * disk's replica as if it merely lagged.
 */
export function withEarlierLoss(known: Baseline | undefined, all: readonly Log[]): Baseline | undefined {
  if (known === undefined || (known.rescue ?? known.decidedLsn ?? known.replacedBytes ?? known.conflict) !== undefined)
    return known;
  const endLsn = all
    .filter((log) => beginsEarlier(log, known))
    // Treat all of the old replica's WAL as committed. The replica's own commit position may be too low, because a safekeeper saves that
    // position only every five minutes.
    .map((log) => historyOf({ ...log, commitLsn: log.flushLsn }))
    .filter((old) => all.some((log) => hasWal(log) && beginsLater(log, old)))
    .reduce((far, old) => maxLsn(far, old.endLsn), known.startLsn);
  return endLsn > known.startLsn ? { ...known, replacedBytes: endLsn - known.startLsn } : known;
}

/**
 * Extends the baseline to the pageserver's position when all replicas are behind the pageserver. For that, the operator has to know which
 * terms wrote the missing WAL. A compute that has been running since before the loss knows these terms, and writes its term history into
 * every replica that it reaches.
 *
 * The operator recognizes such a compute by where its term begins. Say that all replicas end at 0/300. A compute that was started after the
 * loss was elected on these replicas, so its term begins at 0/300 or earlier. A term that begins at 0/380 must therefore belong to a
 * compute from before the loss.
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

/** The new baseline after a person has accepted that the timeline goes on from `log`, the WAL of one replica. */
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
    joinedLsn: known.joinedLsn,
  };
}

/**
 * When a timeline switches to another history, segments of the discarded history stay in remote storage, even after a person has accepted
 * the loss. This function notes in `replacedEndLsn` how far those segments may reach.
 *
 * A running rescue may be discarding WAL that was already uploaded. `givenUpLsn` is then the end of that WAL.
 */
export function withReplacedEnd(before: Baseline | undefined, next: Baseline, givenUpLsn = INVALID_LSN): Baseline {
  if (before === undefined) return next;
  const size = BigInt(SEGMENT_BYTES);
  // A person may just have given up some WAL. If that WAL crosses a segment boundary, a full segment with part of it may be in remote
  // storage. Otherwise a later rescue can still trust remote storage, because safekeepers upload a full segment only when the WAL reaches
  // the segment's end.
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
 * Describes the baseline's commits after `fromLsn`, which have turned out to be lost or in doubt. If an earlier loss still awaits a
 * person's decision, the span of that earlier loss is returned instead.
 *
 * `fromLsn` cannot be computed as `endLsn - replacedBytes`, because `replacedBytes` may count commits after `endLsn`.
 */
export function replacedSpanOf(known: Baseline, fromLsn: Lsn): ReplacedSpan | undefined {
  if ((known.replacedBytes ?? known.conflict) !== undefined) return known.replacedSpan;
  return { fromLsn, untilLsn: known.endLsn, untilMs: lastCommitSeenMs(known) };
}

/**
 * Wall time at which the operator first saw the baseline's highest commit. The baseline has no field for that time, so the fingerprint's
 * time is used if the fingerprint ends at that commit. Otherwise the time of the operator's last read is used.
 */
export function lastCommitSeenMs({ fingerprint, endLsn, readAtMs }: Baseline): number {
  return fingerprint?.lsn === endLsn ? fingerprint.readAtMs : readAtMs;
}
