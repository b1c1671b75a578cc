import { compareLogEnds } from '../log-position.ts';
import type { Members } from '../members/members.ts';
import { areMajority } from '../membership.ts';
import type { MeasuredSpace } from '../observation.ts';
import { blocked, type Plan, type PlanInput, wait } from './plan.ts';
import { isRescued } from './proposal.ts';
import { REASONS } from '../conditions/reasons.ts';
import { chooseDonor, hasWitnessBound, highestTerm, possibleDonors, sendsWal, witnessesOf } from './recovery-intent.ts';
import { GRACE_PERIOD_MIN_MS, sameAnswerForMs } from './recovery-memory.ts';
import { ATTEMPTS_BEFORE_STALLED, retryDelayMs, urgentDelayMs } from './recovery-policy.ts';
import { mayServe, type Replica, type Witness } from '../replicas/replica-state.ts';
import { isFenceSince, maxTerm } from '../term.ts';

// The checks that must pass before a lost replica is pulled. Each returns what prevents the pull, or undefined.

/** Time until the replicas are read again while a recovery waits, for example for a member's response. */
export const RECHECK_MS = 5_000;

const DISK_RESERVE_FRACTION = 0.1;

/**
 * Waits until enough intact replicas are reachable for a safe copy, such as 2 of 3. By default it also waits for the remaining unreachable
 * members, but for no longer than `unknownTimeout`.
 */
export function waitForWitnesses(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  ready: 'ReplicaLost' | 'ReplicaUnreachable',
): Plan | undefined {
  const unreachable = replicas.filter(({ state }) => state === 'Unreachable' || state === 'Unknown');
  const bound = hasWitnessBound(members, witnessesOf(replicas));
  const timedOut = unreachable.every(
    ({ id }) => sameAnswerForMs(input.memory, input.observation, id, input.nowMs) >= input.policy.unknownTimeoutMs,
  );
  if (bound && (timedOut || input.policy.witnesses === 'Quorum')) return undefined;
  const isWaiting = ({ id }: Replica) => 'isRestoring' in (input.observation.get(id)?.answer ?? {});
  const remedy = unreachable.every(isWaiting) ? 'See the log of restore on those safekeepers.' : 'Bring them back.';
  const who = unreachable
    .map((replica) => {
      const { id, state, message } = replica;
      if (isWaiting(replica)) return `safekeeper ${id} waits for restore`;
      const does = state === 'Unreachable' ? 'is unreachable' : 'gives no usable response';
      return `safekeeper ${id} ${does} (${message})`;
    })
    .join('; ');
  const serving = replicas.filter(mayServe).map(({ id }) => id);
  const stopped = areMajority(serving, members.sets) ? '' : `${REASONS.NoMajorityReachable} `;
  return {
    kind: 'Wait',
    reason: 'WaitingForWitnesses',
    ready,
    stalled: timedOut ? 'ReplicaUnreachable' : undefined,
    untilMs: input.nowMs + RECHECK_MS,
    message: timedOut
      ? `${stopped}Too few members are reachable to restore anything safely: ${who}. ${remedy}`
      : `${stopped}Waiting for every member: ${who}.`,
  };
}

/**
 * Waits until the replica has been lost for the whole grace period. Its safekeeper may return with the disk, or the timeline may be so
 * new that it has not reached that safekeeper yet. There is no wait if the safekeeper is stopped and `restore` has locked its data
 * directory.
 */
export function grace(input: PlanInput, lost: Replica): Plan | undefined {
  if (input.ownRecipient === lost.id) return undefined;
  const remainingMs = gracePeriodOf(input) - lostForMs(input, lost);
  if (remainingMs <= 0) return undefined;
  return wait(
    'GracePeriod',
    input.nowMs + remainingMs,
    lost.isAwaited === true
      ? `The timeline is moving to safekeeper ${lost.id}, which does not have it yet. If the timeline has not arrived by the end of the grace period, the operator will copy it there.`
      : `Safekeeper ${lost.id} lost its replica. It is restored when the grace period ends, unless the replica comes back before then.`,
  );
}

/**
 * When `spec.replace` replaces a safekeeper, delays the copy to its successor until the old safekeeper has been unreachable for
 * `unknownTimeout`. Otherwise a safekeeper that is merely restarting could be taken to be gone for good.
 */
export function silence(input: PlanInput, { former = [] }: Members, lost: Replica): Plan | undefined {
  const { memory, observation, nowMs, policy, sources } = input;
  const replaced = former.find((id) => sources.replacements?.get(id) === lost.id);
  if (replaced === undefined) return undefined;
  const remainingMs = policy.unknownTimeoutMs - sameAnswerForMs(memory, observation, replaced, nowMs);
  if (remainingMs <= 0) return undefined;
  return wait(
    'GracePeriod',
    nowMs + Math.min(remainingMs, policy.unknownTimeoutMs),
    `Safekeeper ${lost.id} replaces safekeeper ${replaced}. The copy starts when the replaced safekeeper has been unreachable for the time in spec.recovery.unknownTimeout.`,
  );
}

export function lostForMs({ memory, observation, nowMs }: PlanInput, lost: Replica): number {
  return sameAnswerForMs(memory, observation, lost.id, nowMs);
}

/**
 * Time in ms until a hollow replica that has caught up counts as intact again. Typically the replica's disk was lost, and `restore`
 * refilled it before the operator noticed. The operator then sees only that the replica's position went back. The result is:
 * - Normally, the rest of one grace period. During that time the replica must keep responding with the same membership generation.
 * - 0 if this replica and all witnesses have the term of a new fence, as after the refill of an idle timeline. That fence has cancelled the
 *   acknowledgements from before the loss.
 * - Infinity while the replica's WAL or term is less advanced than the witnesses'.
 * - Infinity while there are too few witnesses for a safe copy, unless a rescue is copying one of them.
 */
export function probationMs(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  { id, state, status }: Replica,
): number {
  const before = input.recorded.get(id);
  if (state !== 'Hollow' || status === undefined || before === undefined) return Infinity;
  const witnesses = witnessesOf(replicas);
  const [best] = possibleDonors(witnesses);
  const isLevel =
    best !== undefined &&
    (hasWitnessBound(members, witnesses) || isRescued(input, replicas)) &&
    compareLogEnds(status, best.status) >= 0 &&
    status.term >= maxTerm(before.term, highestTerm(replicas));
  if (!isLevel) return Infinity;
  if (isFenceSince(status.term, before.term) && witnesses.every((each) => each.status.term === status.term)) return 0;
  return gracePeriodOf(input) - sameAnswerForMs(input.memory, input.observation, id, input.nowMs);
}

/** Refuses the recovery if the spec disables it, or the storm brake is on. */
export function refusal(input: PlanInput, lost: Replica): Plan | undefined {
  if (input.policy.mode === 'Disabled') {
    return blocked('RecoveryDisabled', `Safekeeper ${lost.id} lost its replica, but spec.recovery.mode is Disabled.`);
  }
  return input.brake === undefined ? undefined : blocked('StormBrake', input.brake);
}

/**
 * Plans to read two facts about the safekeeper that will receive the copy: its free disk space, and the start time of its process. The
 * start time later shows whether the safekeeper has restarted since the fence. Both reads are quick, so they come before the check of the
 * other members' WAL files.
 */
export function inspectRecipient(input: PlanInput, replicas: readonly Replica[], lost: Replica): Plan | undefined {
  const { processes, spaces } = input.evidence;
  if (processes.has(lost.id) && spaces.has(lost.id)) return undefined;
  // Read the start times of the other lost members too, so that the same fence can be reused for their copies.
  const unknown = replicas.filter(({ id, state }) => (state === 'Lost' || id === lost.id) && !processes.has(id));
  return { kind: 'Inspect', disks: [], processes: unknown.map(({ id }) => id), space: lost.id };
}

/**
 * Plans to check that the WAL files are on each witness's disk. All witnesses are checked, because after the fence any of them may be the
 * most advanced, and so become the donor.
 */
export function inspectDisks(input: PlanInput, replicas: readonly Replica[], lost: Replica): Plan | undefined {
  const disks = witnessesOf(replicas).flatMap(({ id }) => (input.evidence.disks.has(id) ? [] : [id]));
  return disks.length > 0 ? { kind: 'Inspect', disks, processes: [], space: lost.id } : undefined;
}

/** Refuses a pull that would fill the recipient's disk. A full disk would stop the recipient's healthy timelines too. */
export function lacksSpace(input: PlanInput, witnesses: readonly Witness[], lost: Replica): Plan | undefined {
  const space = input.evidence.spaces.get(lost.id);
  const donor = chooseDonor(witnesses, input.donorTurn);
  if (space?.kind !== 'Measured' || donor === undefined) return undefined;
  const { free, needed } = spaceFor(space, donor.status.snapshotSizeBytes);
  if (free >= needed) return undefined;
  return blocked(
    'RecipientDiskFull',
    `Safekeeper ${lost.id} has ${toMiB(free)} MiB free, but restoring this replica needs ${toMiB(needed)} MiB including a reserve of 10 %. Free or add disk space.`,
  );
}

/** The free bytes on the disk, and the bytes that a copy of `sizeBytes` needs there, including the reserve. */
export function spaceFor({ capacityBytes, usedBytes }: MeasuredSpace, sizeBytes: number) {
  return { free: capacityBytes - usedBytes, needed: sizeBytes + capacityBytes * DISK_RESERVE_FRACTION };
}

/** Waits if a pull from any possible donor would copy only the control file, and no WAL. */
export function withoutWal(input: PlanInput, witnesses: readonly Witness[]): Plan | undefined {
  const donor = chooseDonor(witnesses, input.donorTurn);
  if (donor === undefined || sendsWal(donor.status)) return undefined;
  return wait(
    'WaitingForWitnesses',
    input.nowMs + RECHECK_MS,
    `Safekeeper ${donor.id} cannot be the donor yet: it would send its replica without WAL. Waiting until it reports both remote_consistent_lsn (how far the pageserver has uploaded) and backup_lsn (how far the WAL has been uploaded) above 0.`,
  );
}

/**
 * Delays the copy until the recipient is restarted, if the recipient has a tombstone from a rescue. This happens if a rescue has removed
 * the recipient's replica, and somebody then deleted the SafekeeperTimeline before the rescue ended. Until it restarts, the safekeeper
 * regards the timeline as deleted and refuses every copy. Each attempt would raise the members' term for nothing.
 */
export function tombstone({ observation, nowMs }: PlanInput, { id }: Replica): Plan | undefined {
  const answer = observation.get(id)?.answer;
  if (answer?.kind !== 'NotFound' || answer.isExcluded !== true) return undefined;
  const message = `Safekeeper ${id} accepts no copy until you restart it, because an unfinished rescue has removed its replica.`;
  return {
    ...wait('RetryBackoff', nowMs + RECHECK_MS, message),
    stalled: 'RecoveryKeepsFailing',
    restart: { id, needsRestore: false },
  };
}

/** Waits after a failed attempt. */
export function backoff({ failed, nowMs }: PlanInput, commitsWait: boolean): Plan | undefined {
  if (failed === undefined) return undefined;
  const delayMs = retryDelayMs(failed.count);
  const untilMs = failed.nextAttemptAtMs - (commitsWait ? delayMs - urgentDelayMs(delayMs) : 0);
  if (untilMs <= nowMs) return undefined;
  const message = `Attempt ${failed.count} failed: ${failed.message}`;
  const stalled =
    failed.reason === 'DonorAtSegmentBoundary'
      ? 'DonorAtSegmentBoundary'
      : failed.count >= ATTEMPTS_BEFORE_STALLED
        ? 'RecoveryKeepsFailing'
        : undefined;
  return {
    kind: 'Wait',
    reason: 'RetryBackoff',
    ready: 'ReplicaLost',
    stalled,
    untilMs,
    message,
  };
}

export function gracePeriodOf({ policy }: Pick<PlanInput, 'policy'>): number {
  return Math.max(policy.gracePeriodMs, GRACE_PERIOD_MIN_MS);
}

export function toMiB(sizeBytes: number): number {
  return Math.round(sizeBytes / (1024 * 1024));
}
