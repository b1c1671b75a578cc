import type { SafekeeperId } from '../ids.ts';
import { mostAdvanced } from '../log-position.ts';
import type { Members } from '../members/members.ts';
import { areMajority } from '../membership.ts';
import type { ProcessStart, ReplicaStatus } from '../observation.ts';
import { fenceTerm, INITIAL_TERM, type Term } from '../term.ts';

// "The fence" in docs/internals/recovery.md: a compute's walproposer counts the acknowledgements of a lost replica
// until it is elected again. Raising the witnesses' terms forces that election.

/** A term that witnesses are raised to, and the losses that it covers. */
export interface Fence {
  readonly term: Term;
  /** Wall time. */
  readonly decidedAtMs: number;
  /**
   * Members that lacked the timeline when the fence was decided, each with the start time of the safekeeper process that
   * responded "not found".
   */
  readonly lost: ReadonlyMap<SafekeeperId, ProcessStart>;
}

/** A replica that returned its status. */
interface Answered {
  readonly id: SafekeeperId;
  readonly status: ReplicaStatus;
}

/**
 * How long a fence can be reused. Safekeepers forget deletions after 24 hours, and then respond "not found" for a
 * deleted timeline too. Within half of that time, "not found" still means that the replica was lost.
 */
const FENCE_AGE_MAX_MS = 12 * 60 * 60_000;
/**
 * A fenced walproposer reconnects after about a second. Until then, a timeline without a connection is not necessarily
 * idle.
 */
const COMPUTE_RESTART_MS = 2_000;
const SETTLE_MAX_MS = 10_000;

/**
 * Whether an earlier fence still covers everything that the member may have acknowledged or voted for. That is so as long as the
 * same safekeeper process still lacks the timeline, because nobody can have restored the replica in between.
 */
export function servesFence(
  { lost, decidedAtMs }: Fence,
  member: SafekeeperId,
  process: ProcessStart | undefined,
  wallTimeMs: number,
): boolean {
  return (
    process !== undefined && lost.get(member) === process && Math.abs(wallTimeMs - decidedAtMs) <= FENCE_AGE_MAX_MS
  );
}

/**
 * Whether a connected compute has not begun to write in its own term. Postgres panics when terms are raised between the
 * vote and the new leader's first WAL record.
 */
export function isElectionUnderWay(replicas: readonly Answered[]): boolean {
  return replicas.some(isConnected) && !leadersOf(replicas).some(({ status }) => status.lastLogTerm === status.term);
}

/**
 * Whether a copy may begin after the fence. A snapshot breaks when the donor's term changes, so the copy waits for the
 * compute's election. Safety does not depend on that. There is no wait for a compute that needs the new replica for its
 * majority. `sinceMs` is the time since the witnesses' terms were raised; `interrupts` says whether that has restarted
 * a walproposer.
 */
export function isSettled(
  replicas: readonly Answered[],
  { fence, members }: { readonly fence: Pick<Fence, 'term'>; readonly members: Pick<Members, 'sets'> },
  { sinceMs, interrupts }: { readonly sinceMs: number; readonly interrupts: boolean },
): boolean {
  if (sinceMs >= SETTLE_MAX_MS) return true;
  if (leadersOf(replicas).some(({ status }) => status.lastLogTerm === status.term && status.term >= fence.term))
    return true;
  const voters = replicas.filter(isConnected).map(({ id }) => id);
  return !areMajority(voters, members.sets) && (!interrupts || sinceMs >= COMPUTE_RESTART_MS);
}

export function isConnected({ status }: Answered): boolean {
  return status.computes > 0;
}

/** The most advanced replicas that a compute is streaming to. */
function leadersOf(replicas: readonly Answered[]): Answered[] {
  const best = mostAdvanced(replicas.map((replica) => ({ ...replica.status, id: replica.id, replica })));
  return best.map(({ replica }) => replica).filter(({ status }) => status.compute === 'Streaming');
}

/**
 * How far a term may be ahead of the clock. The limit is far above the usual difference between clocks, and above what
 * repeated fences add to a term.
 */
const AHEAD_MS_MAX = 10 * 60_000;

/** Whether a term was derived from a clock that was ahead of ours. Later fences are then no longer ordered by time. */
export function isAheadOfClock(value: Term, wallTimeMs: number): boolean {
  return value > fenceTerm(INITIAL_TERM, wallTimeMs + AHEAD_MS_MAX);
}
