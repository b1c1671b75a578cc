import { commitsWait } from './commits-wait.ts';
import { isElectionUnderWay } from './fence.ts';
import type { Members } from '../members/members.ts';
import { type Plan, type PlanInput, wait } from './plan.ts';
import { chooseDonor, chooseFence, interruptedComputes, witnessesOf } from './recovery-intent.ts';
import { gracePeriodOf, lostForMs, RECHECK_MS, toMiB } from './recovery-rules.ts';
import type { Replica, Witness } from '../replicas/replica-state.ts';

// Decides when a fence may restart a connected compute's walproposer. Every recovery has a fence, because commits could
// be lost without one.

const ELECTION_RECHECK_MS = 1_000;
/** Approximate speed of a copy between safekeepers: 24 segments of 16 MiB take four seconds. */
const COPIED_BYTES_PER_SECOND = 100 * 1024 * 1024;
/**
 * A fence pauses commits for the time of the copy at most. If that is no longer than this, the recovery does not wait
 * for a lagging witness.
 */
const PAUSE_SECONDS_MAX = 5;
/** A lag that a compute makes up for in a fraction of a second. */
const LAG_BYTES_MAX = 16n * 1024n * 1024n;

/** The wait that is needed before terms are raised; undefined if they may be raised now. */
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
  return idleness(input, lost) ?? election(input, witnesses) ?? laggard(input, witnesses, lost);
}

/** Applies `spec.recovery.fencing`. */
function idleness(input: PlanInput, lost: Replica): Plan | undefined {
  const { policy, nowMs } = input;
  const what = `Safekeeper ${lost.id} lost its replica. Restoring it restarts the connected compute's walproposer`;
  switch (policy.fencing) {
    case 'Always':
      return undefined;
    case 'Never':
      return wait('WaitingForCompute', nowMs + RECHECK_MS, `${what}, so it waits until no compute is connected.`);
    case 'WhenIdle': {
      const graceMs = input.ownRecipient === lost.id ? 0 : gracePeriodOf(input);
      const remainingMs = graceMs + gracePeriodOf(input) - lostForMs(input, lost);
      if (remainingMs <= 0) return undefined;
      const message = `${what}, so it waits for a moment without a compute, for ${Math.ceil(remainingMs / 1_000)} s at most.`;
      return wait('WaitingForCompute', nowMs + Math.min(remainingMs, RECHECK_MS), message);
    }
  }
}

/**
 * Waits for a running election. Postgres panics when terms are raised between the vote and the new leader's first WAL
 * record.
 */
function election({ memory, policy, nowMs }: PlanInput, witnesses: readonly Witness[]): Plan | undefined {
  if (!isElectionUnderWay(witnesses)) return undefined;
  if (nowMs - (memory.electionSinceMs ?? nowMs) >= policy.unknownTimeoutMs) return undefined;
  return wait('WaitingForCompute', nowMs + ELECTION_RECHECK_MS, 'Waiting until the compute has been elected.');
}

/**
 * Lets a lagging witness catch up before a long copy, while commits still go on. Once the fence is raised, a commit
 * needs two up-to-date replicas, so commits would pause until that witness or the copy is ready.
 */
function laggard(input: PlanInput, witnesses: readonly Witness[], lost: Replica): Plan | undefined {
  const donor = chooseDonor(witnesses, input.donorTurn);
  if (donor === undefined) return undefined;
  const pauseSeconds = Math.round(donor.status.snapshotSizeBytes / COPIED_BYTES_PER_SECOND);
  const graceMs = input.ownRecipient === lost.id ? 0 : gracePeriodOf(input);
  const isOver = lostForMs(input, lost) - graceMs >= input.policy.unknownTimeoutMs;
  if (pauseSeconds <= PAUSE_SECONDS_MAX || isOver) return undefined;
  const behind = (witness: Witness) => donor.status.flushLsn - witness.status.flushLsn;
  const late = witnesses.find((witness) => witness.status.compute === 'Streaming' && behind(witness) > LAG_BYTES_MAX);
  if (late === undefined) return undefined;
  return wait(
    'WaitingForCompute',
    input.nowMs + ELECTION_RECHECK_MS,
    `Safekeeper ${lost.id} lost its replica; safekeeper ${late.id} is ${toMiB(Number(behind(late)))} MiB behind ` +
      `and catches up first, because commits would pause for up to ${pauseSeconds} s otherwise.`,
  );
}
