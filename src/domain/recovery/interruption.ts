import { commitsWait } from './commits-wait.ts';
import { isElectionUnderWay } from './fence.ts';
import type { Members } from '../members/members.ts';
import { type Plan, type PlanInput, wait } from './plan.ts';
import { chooseFence, interruptedComputes, witnessesOf } from './recovery-intent.ts';
import { unmovedForMs } from './recovery-memory.ts';
import { gracePeriodOf, lostForMs, RECHECK_MS } from './recovery-rules.ts';
import type { Replica, Witness } from '../replicas/replica-state.ts';

// Before each copy, a recovery raises the members' term (the fence), because commits could otherwise be lost. The fence restarts the
// walproposer of a connected compute. This file decides when that interruption is allowed.

const ELECTION_RECHECK_MS = 1_000;

/** A plan to wait if a fence must not interrupt the compute yet; undefined if the fence may be raised now. */
export function interruption(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  lost: Replica,
): Plan | undefined {
  const witnesses = witnessesOf(replicas);
  const count = interruptedComputes(chooseFence(input, replicas, lost.id), witnesses);
  if (count === 0) return undefined;
  // Commits are waiting already, so there is no point in waiting for a better moment.
  if (input.policy.fencing !== 'Never' && commitsWait(members, replicas, input.memory.committedBefore))
    return election(input, witnesses);
  return idleness(input, lost) ?? election(input, witnesses);
}

/** Applies `spec.recovery.fencing`. */
function idleness(input: PlanInput, lost: Replica): Plan | undefined {
  const { policy, nowMs } = input;
  const what = `Safekeeper ${lost.id} lost its replica. Restoring the replica would restart the connected compute's walproposer`;
  switch (policy.fencing) {
    case 'Always':
      return undefined;
    case 'Never':
      return wait(
        'WaitingForCompute',
        nowMs + RECHECK_MS,
        `${what}, so the recovery waits until no compute is connected.`,
      );
    case 'WhenIdle': {
      const graceMs = input.ownRecipient === lost.id ? 0 : gracePeriodOf(input);
      const remainingMs = graceMs + gracePeriodOf(input) - lostForMs(input, lost);
      if (remainingMs <= 0) return undefined;
      const message = `${what}, so the recovery waits until no compute is connected, but for ${Math.ceil(remainingMs / 1_000)} s at most.`;
      return wait('WaitingForCompute', nowMs + Math.min(remainingMs, RECHECK_MS), message);
    }
  }
}

/**
 * Delays the fence while a compute's election is running. Postgres panics if the safekeepers' terms are raised after it has won the
 * election, but before it has written its first WAL record.
 */
function election({ memory, policy, nowMs }: PlanInput, witnesses: readonly Witness[]): Plan | undefined {
  if (!isElectionUnderWay(witnesses)) return undefined;
  // Measure how long the election has lasted, so that the fence is not delayed forever. There is one special case: a compute has won, but
  // writes only to hollow replicas. The intact replicas then still show an election, although `electionSinceMs` is unset. In that case,
  // count the time since an intact replica last got WAL.
  const waitedMs =
    memory.electionSinceMs === undefined
      ? Math.min(...witnesses.map(({ id }) => unmovedForMs(memory, id, nowMs)))
      : nowMs - memory.electionSinceMs;
  if (waitedMs >= policy.unknownTimeoutMs) return undefined;
  return wait(
    'WaitingForCompute',
    nowMs + ELECTION_RECHECK_MS,
    "Waiting until the compute's walproposer has finished its election.",
  );
}
