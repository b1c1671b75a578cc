import type { Members } from '../members/members.ts';
import type { ReplicaStatus } from '../observation.ts';
import { isWitness, type Replica } from '../replicas/replica-state.ts';
import { type Plan, type PlanInput, wait } from './plan.ts';
import { isQuorumLost, witnessesOf } from './recovery-intent.ts';
import { commitUnmovedForMs } from './recovery-memory.ts';

// "Copies without a fence" in docs/internals/safety.md. Only a stopped safekeeper makes them, for itself.

/** A survivor that still catches up reports a later commit within milliseconds. */
const LEVEL_MS = 2_000;
const TURN_RECHECK_MS = 500;

/** `Copy` when the replica needs neither the witness bound nor a fence, a wait when it soon may, otherwise undefined. */
export function planUnfencedCopy(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  own: Replica,
): 'Copy' | Plan | undefined {
  if (members.sets.length > 1 || (members.former ?? []).length > 0) return undefined;
  if (neverHadIt(input, replicas, own)) return 'Copy';
  if (!hasStreamingSurvivor(members, replicas)) return undefined;
  const { observation, memory, nowMs } = input;
  // Two copies of the survivor would be a majority without it.
  const first = [...observation.values()].find(
    ({ id, answer }) =>
      id < own.id && members.all.includes(id) && answer.kind === 'NotFound' && answer.isRestoring === true,
  );
  if (first !== undefined) {
    const message = `Safekeeper ${first.id} has lost the timeline, too, and gets its copy first.`;
    return wait('WaitingForWitnesses', nowMs + TURN_RECHECK_MS, message);
  }
  const leftMs = LEVEL_MS - Math.min(...witnessesOf(replicas).map(({ id }) => commitUnmovedForMs(memory, id, nowMs)));
  if (leftMs <= 0) return 'Copy';
  return wait(
    'WaitingForCompute',
    nowMs + leftMs,
    'Waiting until the compute has sent every commit to the last replica.',
  );
}

/** Whether the quorum is lost, but the compute that has every acknowledged commit still writes to all that are left. */
export function hasStreamingSurvivor(members: Members, replicas: readonly Replica[]): boolean {
  return (
    isQuorumLost(members, replicas) &&
    replicas.some(isWitness) &&
    replicas.every((replica) => (isWitness(replica) ? followsLeader(replica.status) : replica.state === 'Lost'))
  );
}

/**
 * Whether the timeline was created while this safekeeper was down, so that it has acknowledged nothing. A leader advances
 * peer_horizon_lsn once all members have acknowledged. That speaks for the current leader only if it streams to all others.
 */
function neverHadIt({ newcomer }: PlanInput, replicas: readonly Replica[], own: Replica): boolean {
  const witnesses = witnessesOf(replicas);
  if (newcomer === undefined || witnesses.length === 0) return false;
  if (witnesses.some(({ status }) => status.peerHorizonLsn > status.timelineStartLsn)) return false;
  const others = replicas.filter((replica) => replica !== own);
  if (others.every(isWitness)) return witnesses.every(({ status }) => followsLeader(status));
  return newcomer === 'Confirmed' && others.every((other) => isWitness(other) || other.state === 'Unreachable');
}

function followsLeader({ compute, term, lastLogTerm }: ReplicaStatus): boolean {
  return compute === 'Streaming' && lastLogTerm === term;
}
