import { lsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import type { ReplicaStatus } from '../observation.ts';
import { relate } from '../replicas/history.ts';
import { isWitness, type Replica, type Witness } from '../replicas/replica-state.ts';
import { type Plan, type PlanInput, wait } from './plan.ts';
import { isQuorumLost, witnessesOf } from './recovery-intent.ts';
import { isProbed } from './recovery-memory.ts';

// "A compute's survivor" in docs/internals/safety.md. Only a stopped safekeeper makes this copy, for itself.
//
// A safekeeper lists a compute whose machine has died as streaming for ten minutes, so that proves nothing. A living one sends
// a message every second, and each sets the replica's peer_horizon_lsn. So that is lowered by a byte, and has to come back.

/** The broker may once bring back a value that the safekeeper has sent before the probe. */
const HEARTBEATS_MIN = 3;
const HEARTBEAT_TIMEOUT_MS = 5_000;
const PROBE_RECHECK_MS = 200;
const TURN_RECHECK_MS = 500;

/** `Copy` when the replica needs neither the witness bound nor a fence, a wait when it soon may, otherwise undefined. */
export function planUnfencedCopy(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  own: Replica,
): 'Copy' | Plan | undefined {
  if (members.sets.length > 1 || (members.former ?? []).length > 0) return undefined;
  if (!hasStreamingSurvivor(members, replicas)) return undefined;
  const { observation, memory, baseline, nowMs } = input;
  const survivors = witnessesOf(replicas);
  const heardOf = ({ id }: Witness) => memory.positions.get(id);
  if (survivors.some((each) => nowMs - (heardOf(each)?.probedSinceMs ?? nowMs) >= HEARTBEAT_TIMEOUT_MS))
    return undefined;
  // Two copies of the survivor would be a majority without it.
  const first = [...observation.values()].find(
    ({ id, answer }) =>
      id < own.id && members.all.includes(id) && answer.kind === 'NotFound' && answer.isRestoring === true,
  );
  if (first !== undefined) {
    const message = `Safekeeper ${first.id} has lost the timeline, too, and gets its copy first.`;
    return wait('WaitingForWitnesses', nowMs + TURN_RECHECK_MS, message);
  }
  // A compute sends its WAL before a heartbeat, and every commit would move the survivor's commit_lsn.
  if (survivors.every((each) => (heardOf(each)?.heartbeats ?? 0) >= HEARTBEATS_MIN)) {
    const hasAll = ({ status }: Witness) => baseline === undefined || relate(baseline, status).kind === 'Extension';
    return survivors.every(hasAll) ? 'Copy' : undefined;
  }
  // Survivors tell each other their horizons, so all are probed at once.
  const isDue = survivors.every(({ status }) => !isProbed(status));
  return {
    ...wait(
      'WaitingForCompute',
      nowMs + PROBE_RECHECK_MS,
      'Waiting until the compute has shown that it lives, and has sent every commit to the last replica.',
    ),
    probes: isDue ? survivors.map(({ id, status }) => ({ id, horizonLsn: lsn(status.peerHorizonLsn - 1n) })) : [],
  };
}

/** Whether the quorum is lost, and all replicas that are left list the compute that wrote them. It may be dead all the same. */
export function hasStreamingSurvivor(members: Members, replicas: readonly Replica[]): boolean {
  return (
    isQuorumLost(members, replicas) &&
    replicas.some(isWitness) &&
    replicas.every((replica) => (isWitness(replica) ? followsLeader(replica.status) : replica.state === 'Lost'))
  );
}

function followsLeader({ compute, term, lastLogTerm, peerHorizonLsn }: ReplicaStatus): boolean {
  return compute === 'Streaming' && lastLogTerm === term && peerHorizonLsn > 0n;
}
