import { type Fence, isConnected, isElectionUnderWay } from '../recovery/fence.ts';
import { interruption } from '../recovery/interruption.ts';
import { formatLsn, INVALID_LSN, maxLsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { blocked, type Plan, type PlanInput, type Refill } from '../recovery/plan.ts';
import { chooseFence, hasWitnessBound, highestTerm, witnessesOf } from '../recovery/recovery-intent.ts';
import { sameAnswerForMs, unmovedForMs } from '../recovery/recovery-memory.ts';
import { gracePeriodOf, toMiB } from '../recovery/recovery-rules.ts';
import { beginsEarlier, forkBetween, historyOf } from '../history/history.ts';
import { isWitness, type Replica, type Witness } from './replica-state.ts';

// How a hollow replica gets its WAL back from a compute. If a compute is not configured with membership generations, it creates a lost
// replica again, empty. What follows depends on whether the timeline itself has generations:
// - Without generations, the compute usually sends the WAL to the new replica. Meanwhile the replica can vote, although it lacks commits.
//   But the compute may remember how much WAL the lost replica had acknowledged, and so believe that the new replica needs none. The
//   compute then sends no WAL until a fence makes it forget that acknowledgement.
// - With generations, the new replica has no membership configuration, so it neither votes nor gets WAL. The operator first raises a fence,
//   so that the replica's vote can do no harm. Then the operator sends the replica the timeline's configuration.

/**
 * Keeps a hollow replica marked as hollow until it has all WAL that was committed at the previous read. Until then, the replica's vote
 * could elect a compute that lacks commits.
 */
export function stillHollow(input: PlanInput, replicas: readonly Replica[]): readonly Replica[] {
  const reported = witnessesOf(replicas).reduce((far, { status }) => maxLsn(far, status.commitLsn), INVALID_LSN);
  const { committedBefore } = input.memory;
  const committed = committedBefore === INVALID_LSN ? reported : committedBefore;
  return replicas.map((replica): Replica => {
    if (!isWitness(replica) || input.recorded.get(replica.id)?.isHollow !== true) return replica;
    const { flushLsn } = replica.status;
    if (flushLsn >= committed) return replica;
    const message = `its WAL ends at ${formatLsn(flushLsn)}, so it lacks the WAL up to ${formatLsn(committed)}, which is committed`;
    return { ...replica, state: 'Hollow', message };
  });
}

/**
 * Keeps hollow replicas marked as hollow while no intact replica is left to compare them with. They may look intact again because a compute
 * has filled them, but that WAL may differ from the WAL that they lost. This function is for timelines whose members are unknown. The
 * operator makes no baseline for such a timeline, and so might not notice the difference.
 */
export function stillHollowWithoutWitness({ recorded }: PlanInput, replicas: readonly Replica[]): readonly Replica[] {
  if (witnessesOf(replicas).some(({ id }) => recorded.get(id)?.isHollow !== true)) return replicas;
  const message = 'it lost WAL earlier, and may still lack commits: no intact replica is left for a comparison';
  return replicas.map((replica) => (isWitness(replica) ? { ...replica, state: 'Hollow', message } : replica));
}

/**
 * Whether a hollow replica has an older generation than the timeline. The replica then neither votes nor accepts WAL, until it is sent the
 * current membership configuration.
 */
export function isBarred({ status }: Replica, { membership }: Members): boolean {
  return status !== undefined && status.membership.generation < membership.generation;
}

/**
 * The plan for getting a connected compute to send a hollow replica its missing WAL. The plan is to wait for the compute, to prepare a
 * fence, or to raise a fence. In these cases the result is undefined, and `planUnusable` then usually plans a repair:
 * - No compute can send the missing WAL.
 * - The operator is not allowed to raise a fence.
 * - Neither waiting nor a fence has helped.
 */
export function planRefill(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  hollow: Replica,
): Plan | undefined {
  const { evidence, policy, wallTimeMs } = input;
  const witnesses = witnessesOf(replicas);
  if (!hasWitnessBound(members, witnesses) || !mayBeRefilled(hollow, witnesses)) return undefined;
  const isWaiting = isBarred(hollow, members);
  if (isWaiting && (policy.mode !== 'Automatic' || !isAlone(members, replicas))) return undefined;
  const message = describe(hollow, witnesses, isWaiting);
  const alarm = blocked('ReplicaHollow', message, 'WaitForRefill');
  if (unchangedForMs(input, hollow) < gracePeriodOf(input)) return alarm;
  const process = evidence.processes.get(hollow.id);
  if (process === undefined) return { kind: 'Inspect', disks: [], processes: [hollow.id], space: hollow.id };
  if (process === 'NotOffered' || policy.mode !== 'Automatic' || input.brake !== undefined) return undefined;
  const fence = chooseFence(input, replicas, hollow.id);
  const raised = replicas.filter((replica) => replica.status !== undefined).map(({ id }) => id);
  const duringElection = isElectionUnderWay(witnesses);
  const refill: Refill = { recipient: hollow.id, fence, raised, duringElection, admits: undefined, message };
  // Check that the intact replicas really have the fence's raised term. The operator may have stored a fence and then not sent it to any
  // member, because an election was running or the network connection was lost.
  const isRaised = witnesses.every((witness) => witness.status.term >= fence.term);
  if (fence === input.fence && isRaised) {
    if (isWaiting && haveWalAfter(fence, witnesses)) {
      // Send the hollow replica the membership configuration, and also the highest term of all members. The term keeps the replica from
      // voting in an older election, which may have begun while the other members still lacked commits.
      const admits = { membership: members.membership, term: highestTerm(replicas) };
      return { kind: 'Fence', refill: { ...refill, admits } };
    }
    // The fence is already raised. Give the compute one grace period to send the missing WAL, and then give up, because a second fence
    // would not help.
    return wallTimeMs - fence.decidedAtMs < gracePeriodOf(input) ? alarm : undefined;
  }
  // Raising the members' term (the fence) forces an election. If the hollow replica can vote in it, the election could lose a commit. So
  // first wait until every intact replica has all committed WAL. Skip that wait if the hollow replica cannot vote (`isWaiting`), because on
  // a busy timeline it hardly ever ends: the members are read one after another, and each read shows a later commit.
  const committed = replicas.reduce((far, each) => maxLsn(far, each.status?.commitLsn ?? INVALID_LSN), INVALID_LSN);
  const areLevel = witnesses.every((witness) => witness.status.flushLsn >= committed);
  // Give up once the hollow replica has got no WAL for two grace periods. The compute will not fill it without a fence then. And on a busy
  // timeline, the moment for a safe fence may never come.
  if (!(isWaiting || areLevel)) return unchangedForMs(input, hollow) < 2 * gracePeriodOf(input) ? alarm : undefined;
  return interruption(input, members, replicas, hollow) === undefined ? { kind: 'Fence', refill } : alarm;
}

/**
 * Whether a connected compute can send the hollow replica its missing WAL. That is impossible if the replica contains commits of another
 * history, because a safekeeper never truncates committed WAL. It is also ruled out if the replica's last WAL has a higher term than that
 * of every intact replica. The hollow replica would then win the next election, and its WAL would replace theirs.
 */
function mayBeRefilled({ status }: Replica, witnesses: readonly Witness[]): boolean {
  if (status === undefined || !witnesses.some(isConnected)) return false;
  if (witnesses.every((witness) => witness.status.lastLogTerm < status.lastLogTerm)) return false;
  return witnesses.every((witness) => {
    const history = historyOf(witness.status);
    const hasPassedStart = beginsEarlier(status, history) && historyOf(status).endLsn > history.startLsn;
    return !hasPassedStart && forkBetween(witness.status, status) === undefined;
  });
}

/**
 * Whether the hollow replica is the only bad replica: all other members are witnesses, they are a majority without it, and no migration
 * is under way.
 */
function isAlone({ sets }: Members, replicas: readonly Replica[]): boolean {
  return sets.length === 1 && replicas.length > 2 && replicas.filter((replica) => !isWitness(replica)).length === 1;
}

/**
 * Whether every intact replica has WAL that was written after the fence. The operator checks this before it lets an empty replica vote in
 * place of a lost one. If the result is true, no commit depends on the lost replica any more:
 * - Each intact replica has all WAL that the lost replica had acknowledged.
 * - Later commits reach all intact replicas too, because the empty replica acknowledges nothing.
 */
function haveWalAfter(fence: Fence, witnesses: readonly Witness[]): boolean {
  return witnesses.every(({ status }) => status.lastLogTerm >= fence.term);
}

/** Time since the replica's WAL last grew or its configuration last changed. */
function unchangedForMs({ memory, observation, nowMs }: PlanInput, { id }: Replica): number {
  return Math.min(unmovedForMs(memory, id, nowMs), sameAnswerForMs(memory, observation, id, nowMs));
}

function describe(hollow: Replica, witnesses: readonly Witness[], isWaiting: boolean): string {
  const furthest = witnesses.reduce((far, { status }) => maxLsn(far, status.flushLsn), INVALID_LSN);
  const start = witnesses.reduce((far, { status }) => maxLsn(far, status.timelineStartLsn), INVALID_LSN);
  const missingBytes = Number(furthest - maxLsn(hollow.status?.flushLsn ?? INVALID_LSN, start));
  const missing = `${toMiB(Math.max(0, missingBytes))} MiB of WAL are missing`;
  if (isWaiting) {
    const isNew = hollow.status?.flushLsn === INVALID_LSN;
    const prevention =
      'To keep computes from creating empty replicas, start the value of their setting neon.safekeepers with g#N: (including the colon). N is the generation.';
    return (
      `Safekeeper ${hollow.id}: ${hollow.message}. The replica has no vote, because it lacks the timeline's membership configuration. The ` +
      `operator raises the members' term and sends the configuration, and then the compute sends this replica its missing WAL. ${missing}.${isNew ? ` ${prevention}` : ''}`
    );
  }
  const refill =
    hollow.status?.computes === 0
      ? 'A compute could send this replica its missing WAL, but is connected only to other members so far'
      : 'A compute is connected, and sends this replica its missing WAL';
  return (
    `Safekeeper ${hollow.id}: ${hollow.message}. ${refill}. ${missing}. ` +
    'Until that WAL has arrived, the replica votes with incomplete WAL, so commits can be lost.'
  );
}
