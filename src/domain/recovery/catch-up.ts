import type { SafekeeperId } from '../ids.ts';
import { type Lsn, maxLsn } from '../lsn.ts';
import { areMajority } from '../membership.ts';
import { answersOf, type Observation } from '../observation.ts';
import type { RecoveryIntent } from './recovery-intent.ts';

// Before a copy, a recovery raises the members' term (the *fence*). If an intact replica (a *witness*) lags far behind, the fence would
// stall commits, so it is delayed while that replica catches up ("A lagging witness first" in docs/internals/recovery.md). This file
// decides only when the fence is raised, never whether a copy is safe.

/** The lag above which a witness counts as far behind. Witnesses that keep up with the compute lag by less, even under load. */
const FAR_BEHIND_BYTES = 1024n * 1024n;
/**
 * The longest time that a recovery delays the fence so that a lagging witness can catch up. A fence during such a lag can stall commits
 * until Postgres writes its next WAL record. Postgres writes one by itself every 15 s, so a longer delay would cost more than the stall.
 */
const WAIT_MAX_MS = 15_000;
/**
 * How long a lagging witness has to be watched before the speed at which it catches up is known. A safekeeper that is busy receiving WAL
 * flushes it only once a second, so a shorter time would not show the speed.
 */
const PACE_KNOWN_MS = 2_000;

/**
 * How far a majority of the members is behind the most advanced witness. That lag delays commits, because a commit is confirmed only when a
 * majority has its WAL.
 */
export interface Lag {
  /** A majority has the WAL up to here. */
  readonly reachedLsn: Lsn;
  /** The most advanced witness has the WAL up to here. */
  readonly endLsn: Lsn;
}

type Fencing = Pick<RecoveryIntent, 'witnesses'> & {
  readonly fence: Pick<RecoveryIntent['fence'], 'term'>;
  readonly members: { readonly sets: ReadonlyArray<readonly SafekeeperId[]> };
};

/**
 * How far the intact replicas lag. The caller uses this to decide whether to delay the fence (the raising of the members' term). Undefined
 * if a delay would gain nothing:
 * - The fence is raised already.
 * - No compute streams to a majority, so commits have to wait for the new replica anyway.
 */
export function lagOf({ witnesses, fence, members }: Fencing, observation: Observation): Lag | undefined {
  const streaming = answersOf(observation).filter(
    ({ id, status }) => witnesses.includes(id) && status.compute === 'Streaming' && status.term < fence.term,
  );
  const ends = streaming.map(({ status }) => status.flushLsn);
  const holdersOf = (end: Lsn) => streaming.filter(({ status }) => status.flushLsn >= end).map(({ id }) => id);
  const reached = ends.filter((end) => areMajority(holdersOf(end), members.sets));
  if (reached.length === 0) return undefined;
  return { reachedLsn: reached.reduce(maxLsn), endLsn: ends.reduce(maxLsn) };
}

/** Whether the lag is large enough to delay the fence. */
export function isFarBehind({ reachedLsn, endLsn }: Lag): boolean {
  return endLsn - reachedLsn > FAR_BEHIND_BYTES;
}

/**
 * Whether to keep waiting for a lagging replica before the members' term is raised. `first`, `previous` and `now` are the lags at the
 * first, the previous and the current read. The wait ends in two cases:
 * - The replica has all WAL that existed at the previous read, so the commits that were waiting then are acknowledged.
 * - At its average speed since the first read, the replica would not catch up within `WAIT_MAX_MS`.
 */
export function isCatchingUp(
  { first, previous, now }: Readonly<Record<'first' | 'previous' | 'now', Lag>>,
  waitedMs: number,
): boolean {
  if (now.reachedLsn >= previous.endLsn || waitedMs >= WAIT_MAX_MS) return false;
  if (waitedMs < PACE_KNOWN_MS) return true;
  const bytesPerMs = Number(now.reachedLsn - first.reachedLsn) / waitedMs;
  return Number(previous.endLsn - now.reachedLsn) <= bytesPerMs * (WAIT_MAX_MS - waitedMs);
}
