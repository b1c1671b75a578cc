import type { SafekeeperId } from '../ids.ts';
import { mostAdvanced } from '../log-position.ts';
import type { Members } from '../members/members.ts';
import { areMajority } from '../membership.ts';
import type { ProcessStart, ReplicaStatus } from '../observation.ts';
import { fenceTerm, INITIAL_TERM, type Term } from '../term.ts';

// "The fence" in docs/internals/recovery.md: a proposer counts the acknowledgements of a lost replica until it is elected
// again. Raising the witnesses' terms forces that election.

/** A term that witnesses are raised to, and the losses that it covers. */
export interface Fence {
  readonly term: Term;
  /** Wall time. */
  readonly decidedAtMs: number;
  /** Members that did not have the timeline when the fence was decided, with the process that said so. */
  readonly lost: ReadonlyMap<SafekeeperId, ProcessStart>;
}

/** A replica that returned its status. */
interface Answered {
  readonly id: SafekeeperId;
  readonly status: ReplicaStatus;
}

/**
 * Safekeepers forget deletions after 24 hours. Within half of that "not found" still means that the timeline was lost.
 */
const FENCE_AGE_MAX_MS = 12 * 60 * 60_000;
/**
 * An interrupted compute returns after about a second. Before that, a timeline without a connection need not be idle.
 */
const COMPUTE_RESTART_MS = 2_000;
const SETTLE_MAX_MS = 10_000;

/**
 * Whether a remembered fence still covers everything that the member may have acknowledged or voted for. It does while
 * the process of that time still does not have the timeline, because nobody can have restored it meanwhile.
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
 * vote and the new leader's first record.
 */
export function isElectionUnderWay(replicas: readonly Answered[]): boolean {
  return replicas.some(isConnected) && !leadersOf(replicas).some(({ status }) => status.lastLogTerm === status.term);
}

/**
 * Whether a copy may begin. A snapshot breaks when the donor's term changes, so it waits for the compute's election,
 * which is no matter of safety. A compute that has no majority without the copy is elected only after it. `sinceMs`
 * is the time since the witnesses were raised; `interrupts` says whether that has restarted a compute.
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

/** Far more than clocks differ by, and than repeated fences add. */
const AHEAD_MS_MAX = 10 * 60_000;

/** Whether a term is from a clock that was ahead of ours. Later fences are then no longer in the order of time. */
export function isAheadOfClock(value: Term, wallTimeMs: number): boolean {
  return value > fenceTerm(INITIAL_TERM, wallTimeMs + AHEAD_MS_MAX);
}
