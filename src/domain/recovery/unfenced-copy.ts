import type { Members } from '../members/members.ts';
import type { ReplicaStatus } from '../observation.ts';
import { relate } from '../history/history.ts';
import { unseenForkOf } from '../history/joined.ts';
import { isWitness, type Replica, type Witness } from '../replicas/replica-state.ts';
import { canBeProbed, isProbed, loweredHorizon } from './horizon-probe.ts';
import { type Plan, type PlanInput, type Probe, wait } from './plan.ts';
import { isQuorumLost, witnessesOf } from './recovery-intent.ts';

// Copies the last intact replica while a compute still streams to it, without the usual fence that raises the members' term ("A compute's
// survivor" in docs/internals/recovery.md). Only a stopped safekeeper makes this copy, for itself, and only if the compute is proven to be
// alive. An open connection is no proof: after the compute's machine has died, a safekeeper lists the connection for ten more minutes. But
// a living compute sends a message every second, and the test in horizon-probe.ts detects these messages.

/** A safekeeper flushes once a second, so if committed WAL is still arriving, its commit_lsn moves within this time. */
const LEVEL_MS = 2_000;
const HEARTBEAT_TIMEOUT_MS = 5_000;
/**
 * How long the operator waits for a sign of life from the compute at the first attempt. The time is short, because other timelines wait
 * meanwhile. After a failed attempt, the longer `HEARTBEAT_TIMEOUT_MS` applies.
 */
const FIRST_PROBE_MS = 1_200;
/**
 * After this many failed tests in a row, the compute counts as dead. A test whether the compute is alive can end without a result, because
 * the storage broker interferes (see horizon-probe.ts). The test is then repeated, and without a limit that might never end.
 */
const FAILED_PROBES_MAX = 5;
const PROBE_RECHECK_MS = 200;
const TURN_RECHECK_MS = 500;

/**
 * Decides whether `restore` may copy the last intact replica of a timeline whose quorum is lost, while a compute streams to that replica.
 * Such a copy is made without raising the members' term. Returns `Copy` if the copy is safe, a plan to wait if it may become safe soon, and
 * otherwise undefined.
 */
export function planUnfencedCopy(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  own: Replica,
): 'Copy' | Plan | undefined {
  if (members.sets.length > 1 || (members.former ?? []).length > 0) return undefined;
  if (!hasStreamingSurvivor(members, replicas)) return undefined;
  const { observation, baseline, nowMs } = input;
  const survivors = witnessesOf(replicas);
  const unproven = survivors.filter((each) => !isLevelWithCompute(input, each));
  if (unproven.some((each) => isComputeSilent(input, each))) return undefined;
  // If two safekeepers are restoring the timeline at once, the one with the higher id waits for the other. If both copied the last intact
  // replica at the same time, the two new replicas would form a majority without the intact one.
  const first = [...observation.values()].find(
    ({ id, answer }) =>
      id < own.id && members.all.includes(id) && answer.kind === 'NotFound' && answer.isRestoring === true,
  );
  if (first !== undefined) {
    const message = `Safekeeper ${first.id} has lost the timeline, too, and gets its copy first.`;
    return wait('WaitingForWitnesses', nowMs + TURN_RECHECK_MS, message);
  }
  if (unproven.length === 0) {
    // The compute may have started on outdated replicas, and overwritten commits. So copy only if every remaining replica has the whole
    // stored history (`baseline`), and shows no sign that later commits were overwritten. A mere suspicion forbids the copy, because only
    // the pageserver could clear it up, and `restore` cannot ask the pageserver.
    const hasAll = ({ status }: Witness) =>
      baseline === undefined ||
      (relate(baseline, status).kind === 'Extension' && unseenForkOf(baseline, status) === undefined);
    return survivors.every(hasAll) ? 'Copy' : undefined;
  }
  return {
    ...wait(
      'WaitingForCompute',
      nowMs + PROBE_RECHECK_MS,
      'Waiting until the compute has shown that it is running, and has sent every commit to the last intact replica.',
    ),
    probes: unproven.flatMap((each) => dueProbe(input, each) ?? []),
  };
}

/**
 * Whether the last intact replica has all of the compute's commits. That is proven if, for `LEVEL_MS`, the compute was alive and the
 * replica's commit_lsn did not move. A compute sends any outstanding WAL before it sends a heartbeat. So if the replica had lacked a
 * commit, commit_lsn would have moved in that period.
 */
function isLevelWithCompute({ memory }: PlanInput, { id }: Witness): boolean {
  const heard = memory.positions.get(id)?.heard;
  return heard !== undefined && heard.lastMs - heard.firstMs >= LEVEL_MS;
}

function isComputeSilent({ memory, nowMs }: PlanInput, { id }: Witness): boolean {
  const { probedSinceMs = nowMs, failedProbes = 0 } = memory.positions.get(id) ?? {};
  return nowMs - probedSinceMs >= HEARTBEAT_TIMEOUT_MS || failedProbes >= FAILED_PROBES_MAX;
}

function dueProbe({ memory, nowMs }: PlanInput, { id, status }: Witness): Probe | undefined {
  const { heard, failedProbes = 0 } = memory.positions.get(id) ?? {};
  if (isProbed(status) || (heard !== undefined && nowMs - heard.firstMs < LEVEL_MS)) return undefined;
  return {
    id,
    horizonLsn: loweredHorizon(status),
    timeoutMs: failedProbes === 0 ? FIRST_PROBE_MS : HEARTBEAT_TIMEOUT_MS,
  };
}

/**
 * Whether the quorum is lost, and every remaining replica reports that the compute which wrote its last WAL is still streaming. That does
 * not prove that the compute is alive.
 */
export function hasStreamingSurvivor(members: Members, replicas: readonly Replica[]): boolean {
  return (
    isQuorumLost(members, replicas) &&
    replicas.some(isWitness) &&
    replicas.every((replica) => (isWitness(replica) ? followsLeader(replica.status) : replica.state === 'Lost'))
  );
}

function followsLeader(status: ReplicaStatus): boolean {
  const { compute, term, lastLogTerm, peerHorizonLsn, flushLsn } = status;
  return compute === 'Streaming' && lastLogTerm === term && canBeProbed(status) && peerHorizonLsn <= flushLsn;
}
