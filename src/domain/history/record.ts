import { lastUpTo } from '../fingerprint.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn, minLsn, SEGMENT_BYTES } from '../lsn.ts';
import { type Generation, INVALID_GENERATION } from '../membership.ts';
import { type Observation, type ReplicaStatus } from '../observation.ts';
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

// What is stored of a timeline's history, and how that follows Neon ("One history" in docs/internals/histories.md).

/** What the operator stores of a timeline's history. It outlives its replicas. */
export interface Baseline extends History {
  /** Every member knew the WAL to be committed up to here, when all of them last had the timeline; 0 before that. */
  readonly commitLsn: Lsn;
  /** Of their configuration at that time; 0 without one, and when that is not known. */
  readonly generation: Generation;
  /** Wall time at which `endLsn` was last read as the furthest commit; 0 when that is not known. */
  readonly readAtMs: number;
  /** Id of the last rescue, which has chosen this history. */
  readonly rescue?: string | undefined;
  /** Set from when Neon has gone on in this history by itself until that is accepted: the known commits that it has replaced. */
  readonly replacedBytes?: bigint | undefined;
  /** The last known commit of a replaced history, until this one has filled that segment and so overwrites its upload. */
  readonly replacedEndLsn?: Lsn | undefined;
  /** Set while two committed histories follow `endLsn`: the first term of each, and the end of its commits. */
  readonly conflict?: readonly TermLsn[] | undefined;
  /** Where a person has last chosen the history. What has left it up to here is given up. */
  readonly decidedLsn?: Lsn | undefined;
  /** The term of the compute that the last rescue took over. A disk from before the seeds has the same bytes, as far as that wrote it. */
  readonly resumedTerm?: Term | undefined;
  /** An LSN after `endLsn` that the pageserver reported while members were unreachable. Cleared once a replica reaches it. */
  readonly owedLsn?: Lsn | undefined;
  /** Set together with `replacedBytes` or `conflict`, so that a plan can say when the lost commits were made. */
  readonly replacedSpan?: ReplacedSpan | undefined;
}

export interface ReplacedSpan {
  /** Where the histories part. */
  readonly fromLsn: Lsn;
  /** The highest commit of the baseline until then, and the wall time at which it was first read; 0 when that is not known. */
  readonly untilLsn: Lsn;
  readonly untilMs: number;
}

/** The baseline of a log that nothing is known of but what it says itself. */
export function baselineFrom(log: Log, readAtMs: number): Baseline {
  return { ...historyOf(log), commitLsn: INVALID_LSN, generation: INVALID_GENERATION, readAtMs };
}

/**
 * The baseline of the history that the pageserver follows. Neon may have gone on without the recorded one: a compute has begun
 * the timeline again on empty replicas, or the pageserver has taken WAL that contradicts it. There is no way back from that.
 */
export function followPageserver(
  known: Baseline | undefined,
  logs: readonly Log[],
  ingested: Ingested | undefined,
): Baseline | undefined {
  if (known === undefined) return undefined;
  const related = logs.filter(hasWal).map((log) => ({ ...log, ...relate(known, log) }));
  const isResumed = (log: Log) => beginsEarlier(log, known) && log.lastLogTerm === known.resumedTerm;
  const isTaken = (log: Log & Relation) =>
    log.kind === 'Other' && hasTakenCommit(log, maxLsn(log.sharedLsn, known.startLsn), ingested);
  const sources = related.filter((log) => (hasFed(log, ingested) || isTaken(log)) && !isResumed(log));
  const isLeft = sources.every(({ kind, sharedLsn }) => kind === 'Other' && sharedLsn < (ingested?.lowestLsn ?? 0n));
  // After a crash the pageserver may have returned to the earlier history.
  const isNewBeginning = (log: Log) => beginsLater(log, known) && !differsFromPageserver(log);
  const next = latestOf(related.filter((log) => isNewBeginning(log) || (isLeft && sources.includes(log))));
  if (next === undefined) return known;
  const contested = (known.conflict ?? []).reduce((sum, { lsn }) => sum + lsn - known.endLsn, 0n);
  // The WAL before the baseline's start is replaced too, if the pageserver has lost it and this log ends earlier.
  const keptLsn = next.flushLsn < known.startLsn ? (ingested?.shortfall?.lsn ?? next.flushLsn) : known.startLsn;
  const replacedBytes =
    (known.replacedBytes ?? contested) + known.endLsn - maxLsn(next.sharedLsn, minLsn(keptLsn, known.endLsn));
  return { ...baselineFrom(next, known.readAtMs), generation: known.generation, rescue: known.rescue, replacedBytes };
}

/**
 * The timeline may have begun again before its first baseline. Only an old disk then shows the commits that were replaced, and it must not
 * be repaired as if it lagged.
 */
export function withEarlierLoss(known: Baseline | undefined, all: readonly Log[]): Baseline | undefined {
  if (known === undefined || (known.rescue ?? known.decidedLsn ?? known.replacedBytes ?? known.conflict) !== undefined)
    return known;
  const endLsn = all
    .filter((log) => beginsEarlier(log, known))
    // A safekeeper saves its commit position only every five minutes, so all of its WAL may have been committed.
    .map((log) => historyOf({ ...log, commitLsn: log.flushLsn }))
    .filter((old) => all.some((log) => hasWal(log) && beginsLater(log, old)))
    .reduce((far, old) => maxLsn(far, old.endLsn), known.startLsn);
  return endLsn > known.startLsn ? { ...known, replacedBytes: endLsn - known.startLsn } : known;
}

/**
 * The baseline up to the pageserver's position, if a compute from before the loss says which terms wrote that. It writes its terms
 * into every replica that it reaches. A compute that was elected on these replicas would have begun within their WAL.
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
 * Safekeepers take each other's `peer_horizon_lsn` from the broker, also that of a disk from before a rescue. Where no replica of
 * the new history has committed that far, it is one of the old history.
 */
export function withoutOldHorizons(baseline: Baseline | undefined, observation: Observation): Observation {
  if (baseline?.rescue === undefined) return observation;
  const ends = [...observation.values()].flatMap(({ answer }) =>
    answer.kind === 'Status' && relate(baseline, answer.status).kind !== 'Other' ? answer.status.commitLsn : [],
  );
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

/** The next baseline with its `replacedEndLsn`. No decision resets that, because none deletes a segment. */
export function withReplacedEnd(before: Baseline | undefined, next: Baseline, foreignLsn = INVALID_LSN): Baseline {
  if (before === undefined) return next;
  const size = BigInt(SEGMENT_BYTES);
  // Only whole segments are uploaded. To doubt remote storage for less would cost a later rescue its WAL.
  const hasGivenUpSegment = next.decidedLsn !== before.decidedLsn && next.endLsn / size < before.endLsn / size;
  const hasLeft =
    (next.replacedBytes ?? 0n) > (before.replacedBytes ?? 0n) ||
    (before.conflict !== undefined && next.conflict === undefined) ||
    hasGivenUpSegment;
  const ends = hasLeft ? [before.endLsn, ...(before.conflict ?? []).map(({ lsn }) => lsn)] : [];
  const endLsn = [...ends, foreignLsn].reduce(maxLsn, before.replacedEndLsn ?? INVALID_LSN);
  if (endLsn === INVALID_LSN) return next;
  return { ...next, replacedEndLsn: next.endLsn / size > endLsn / size ? undefined : endLsn };
}

/** The next baseline with its `replacedSpan`. That stays as it was first noted, until a person has decided. */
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

/** Wall time at which the highest commit was first read. Without a fingerprint there, only the last read is known. */
export function lastCommitSeenMs({ fingerprint, endLsn, readAtMs }: Baseline): number {
  return fingerprint?.lsn === endLsn ? fingerprint.readAtMs : readAtMs;
}
