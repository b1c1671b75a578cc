import type { SafekeeperId } from '../ids.ts';
import { mostAdvanced } from '../log-position.ts';
import type { Members } from '../members/members.ts';
import { areMajority } from '../membership.ts';
import type { ProcessStart, ReplicaStatus } from '../observation.ts';
import { fenceTerm, INITIAL_TERM, type Term } from '../term.ts';

// A compute's walproposer keeps counting the acknowledgements of a lost replica until the walproposer is elected again. A fence raises the
// witnesses' terms, which forces that new election ("The fence" in docs/internals/recovery.md).

/** A term to which the witnesses are raised, and the lost replicas whose votes and acknowledgements then stop counting. */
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
 * How long a fence (a raised term) can be reused for further copies. The limit keeps a timeline that was deleted after the fence from being
 * restored by mistake. Safekeepers respond "deleted" for only 24 hours after a deletion, and then "not found", just as for a lost replica.
 * The limit is half of that time.
 */
const FENCE_AGE_MAX_MS = 12 * 60 * 60_000;
/**
 * How long a walproposer may need to reconnect after a fence; it usually takes about a second. Within this time, a timeline without a
 * connection may still have a running compute.
 */
const COMPUTE_RESTART_MS = 2_000;
const SETTLE_MAX_MS = 10_000;

/**
 * Whether a copy to `member` can reuse an earlier fence, instead of raising the members' term again. A fence cancels only the votes and
 * acknowledgements that were given before it. So it can be reused only if the member has given none since. That is certain if the member
 * lacked the timeline at the fence, still lacks it, and has not restarted in between. The fence must also be at most `FENCE_AGE_MAX_MS`
 * old.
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
 * Whether a compute is connected, but has not written any WAL in its own term yet. No fence may be raised then: Postgres panics if the
 * safekeepers' terms are raised between its election and its first WAL record.
 */
export function isElectionUnderWay(replicas: readonly Answered[]): boolean {
  return replicas.some(isConnected) && !leadersOf(replicas).some(({ status }) => status.lastLogTerm === status.term);
}

/**
 * Whether a copy may begin, now that the members' term has been raised (the fence). The raised term makes the compute hold an election,
 * which changes the donor's term and would break a running copy. So the copy waits for the election, for at most `SETTLE_MAX_MS`. Safety
 * does not depend on this wait.
 *
 * If the compute needs the new replica for a majority, the election can succeed only after the copy. The copy then waits only for the
 * walproposer to reconnect (`COMPUTE_RESTART_MS`), and not at all unless the fence has restarted one (`interrupts`). `sinceMs` is the time
 * since the fence.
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
 * The operator warns about a term that lies more than this far in the future. A term corresponds to a time, because a fence derives its
 * term from the time of day. A term can lie slightly in the future for harmless reasons: clocks differ a little, and fences in quick
 * succession raise the term faster than time passes. The limit is well above both effects.
 */
const AHEAD_MS_MAX = 10 * 60_000;

/**
 * Whether the term was made by a clock that was set to a future time. A recovery normally derives its term from the time of day. After a
 * term from the future, recoveries have to add a constant to the highest term instead, until the real time has caught up. Two simultaneous
 * recoveries may then get the same term.
 */
export function isAheadOfClock(value: Term, wallTimeMs: number): boolean {
  return value > fenceTerm(INITIAL_TERM, wallTimeMs + AHEAD_MS_MAX);
}
