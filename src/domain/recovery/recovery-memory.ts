import { isElectionUnderWay } from './fence.ts';
import { isProbed } from './horizon-probe.ts';
import type { SafekeeperId } from '../ids.ts';
import { compareLogEnds, type LogPosition } from '../log-position.ts';
import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import type { Answer, Observation, ReplicaStatus } from '../observation.ts';

/**
 * The shortest allowed grace period. It has to cover the restart of a safekeeper. It also has to exceed the difference between the clocks
 * of two operator processes: a fence's term comes from the clock, and a later fence must get a higher term.
 */
export const GRACE_PERIOD_MIN_MS = 15_000;

/** Position of a replica at its last read. */
interface Position extends LogPosition {
  /** Monotonic time in ms at which the replica's WAL was first seen to end at `flushLsn`. */
  readonly unmovedSinceMs: number;
  /**
   * When the replica first reported `hasMetCompute` (a compute has connected) in its current term. Undefined while it does not report that.
   */
  readonly metSinceMs: number | undefined;
  /** When a pageserver was first seen reading from the replica. The time is reset whenever the replica's `flushLsn` changes. */
  readonly readSinceMs: number | undefined;
  /**
   * Since when the operator has been waiting for proof that the compute is alive (see horizon-probe.ts); undefined if no test is running.
   */
  readonly probedSinceMs: number | undefined;
  /** The number of consecutive tests that have failed to prove that the compute is alive (see horizon-probe.ts). */
  readonly failedProbes: number;
  /** The times of the first and the latest proof that the compute is alive. Reset whenever the replica's term or commit_lsn changes. */
  readonly heard: { readonly firstMs: number; readonly lastMs: number } | undefined;
  /**
   * Since when the replica's WAL has not grown, although it ends more than a segment before the other replicas' commit position. Undefined
   * if the replica is not that far behind.
   */
  readonly stuckSinceMs: number | undefined;
}

/** What successive reads of one timeline have shown, mostly for how long each state has lasted. It is lost when the operator restarts. */
export interface RecoveryMemory {
  /** Monotonic time in ms since when each safekeeper has given the same response, compared by `answerKey`. */
  readonly since: ReadonlyMap<SafekeeperId, { readonly key: string; readonly sinceMs: number }>;
  /** Each replica's position at the last round of reads. */
  readonly positions: ReadonlyMap<SafekeeperId, Position>;
  /** The highest commit_lsn that any replica reported in the second-last round of reads; 0 if there was no such round. */
  readonly committedBefore: Lsn;
  /** Monotonic time in ms since when every read of the replicas has shown a compute's election under way. */
  readonly electionSinceMs: number | undefined;
}

export const EMPTY_MEMORY: RecoveryMemory = {
  since: new Map(),
  positions: new Map(),
  committedBefore: INVALID_LSN,
  electionSinceMs: undefined,
};

/** Adds one round of reads to what is remembered of the timeline, and returns the result. */
export function remember(memory: RecoveryMemory, observation: Observation, nowMs: number): RecoveryMemory {
  const since = new Map<SafekeeperId, { key: string; sinceMs: number }>();
  const positions = new Map<SafekeeperId, Position>();
  const answered = [];
  const committed = committedIn(observation);
  for (const { id, answer } of observation.values()) {
    const before = memory.since.get(id);
    const key = answerKey(answer);
    const earlier = memory.positions.get(id);
    const status = answer.kind === 'Status' ? answer.status : undefined;
    // If a replica's WAL or term went back, its response counts as changed: it may have been lost and created again between two reads.
    const hasGoneBack = earlier !== undefined && status !== undefined && lostGround(earlier, status);
    const isSame = before?.key === key && !hasGoneBack;
    since.set(id, isSame ? before : { key, sinceMs: nowMs });
    if (status === undefined) continue;
    answered.push({ id, status });
    const isBehind = committed - status.flushLsn > BigInt(status.walSegmentSize);
    positions.set(id, positionOf(status, earlier, isBehind, nowMs));
  }
  // A copy without a fence needs proof that the last intact replica has all commits (`heard`, see unfenced-copy.ts). Discard that proof if
  // any member responds differently than in the previous round of reads, because that member may have acknowledged further commits. A
  // response differs if it is of another kind (say, the member was unreachable and now sends a status), if it has another generation, or if
  // the replica's WAL or term went back.
  if ([...since].some(([id, entry]) => entry !== memory.since.get(id)))
    for (const [id, position] of positions) positions.set(id, { ...position, heard: undefined });
  return {
    since,
    positions,
    committedBefore: [...memory.positions.values()].reduce((far, { commitLsn }) => maxLsn(far, commitLsn), INVALID_LSN),
    electionSinceMs: isElectionUnderWay(answered) ? (memory.electionSinceMs ?? nowMs) : undefined,
  };
}

/**
 * Corrects the time since which a safekeeper has been giving its current response. The caller may know that time more exactly, for example
 * from the periodic scans of the safekeepers' lists of timelines.
 */
export function answeredSince(memory: RecoveryMemory, id: SafekeeperId, sinceMs: number): RecoveryMemory {
  const entry = memory.since.get(id);
  return entry === undefined ? memory : { ...memory, since: new Map([...memory.since, [id, { ...entry, sinceMs }]]) };
}

/** Reduces a replica's status to a `Position`. The whole status is not kept, because positions are in memory for every timeline. */
function positionOf(status: ReplicaStatus, earlier: Position | undefined, isBehind: boolean, nowMs: number): Position {
  const { term, lastLogTerm, flushLsn, commitLsn } = status;
  const unmoved = earlier?.flushLsn === flushLsn ? earlier : undefined;
  const unmovedSinceMs = unmoved?.unmovedSinceMs ?? nowMs;
  const stuckSinceMs = isBehind ? (unmoved?.stuckSinceMs ?? nowMs) : undefined;
  const probedSinceMs = isProbed(status) ? (earlier?.probedSinceMs ?? nowMs) : undefined;
  const failedProbes = earlier?.failedProbes ?? 0;
  const heard = earlier?.commitLsn === commitLsn && earlier.term === term ? earlier.heard : undefined;
  const readSinceMs = unmoved?.readSinceMs ?? (status.isRead === true ? nowMs : undefined);
  const times = {
    unmovedSinceMs,
    readSinceMs,
    stuckSinceMs,
    probedSinceMs,
    metSinceMs: metSince(status, earlier, nowMs),
  };
  return { term, lastLogTerm, flushLsn, commitLsn, ...times, failedProbes, heard };
}

function metSince({ hasMetCompute, term }: ReplicaStatus, earlier: Position | undefined, nowMs: number) {
  if (hasMetCompute !== true) return undefined;
  return (earlier?.term === term ? earlier.metSinceMs : undefined) ?? nowMs;
}

export function rememberProbe(
  memory: RecoveryMemory,
  id: SafekeeperId,
  isHeard: boolean,
  nowMs: number,
): RecoveryMemory {
  const position = memory.positions.get(id);
  if (position === undefined) return memory;
  const result = isHeard
    ? { failedProbes: 0, heard: { firstMs: position.heard?.firstMs ?? nowMs, lastMs: nowMs } }
    : { failedProbes: position.failedProbes + 1 };
  return { ...memory, positions: new Map(memory.positions).set(id, { ...position, ...result }) };
}

function committedIn(observation: Observation): Lsn {
  return [...observation.values()].reduce(
    (far, { answer }) => (answer.kind === 'Status' ? maxLsn(far, answer.status.commitLsn) : far),
    INVALID_LSN,
  );
}

/** How long the safekeeper has continuously given the same response as in `observation`; 0 when that is not known. */
export function sameAnswerForMs(
  memory: RecoveryMemory,
  observation: Observation,
  id: SafekeeperId,
  nowMs: number,
): number {
  const entry = memory.since.get(id);
  const answer = observation.get(id)?.answer;
  return entry === undefined || answer === undefined || entry.key !== answerKey(answer) ? 0 : nowMs - entry.sinceMs;
}

/** Whether the safekeeper lacked the timeline at the last read. */
export function isStillMissing({ since }: RecoveryMemory, id: SafekeeperId): boolean {
  return ['NotFound', 'NotLoaded'].includes(since.get(id)?.key ?? '');
}

/** How long the replica's WAL has ended at the same position; 0 when that is not known. */
export function unmovedForMs({ positions }: RecoveryMemory, id: SafekeeperId, nowMs: number): number {
  return nowMs - (positions.get(id)?.unmovedSinceMs ?? nowMs);
}

function lostGround(before: LogPosition, now: LogPosition): boolean {
  return now.term < before.term || compareLogEnds(now, before) < 0;
}

/**
 * Responses with the same key count as unchanged. An unusable response counts as no response, and a new membership
 * generation counts as a change.
 */
function answerKey(answer: Answer): string {
  if (answer.kind === 'Status') return `Status of generation ${answer.status.membership.generation}`;
  return answer.kind === 'Unknown' ? 'Unreachable' : answer.kind;
}
