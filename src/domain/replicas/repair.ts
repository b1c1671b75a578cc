import type { SafekeeperId } from '../ids.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import type { Planned } from '../recovery/recovery-plan.ts';
import { isConnected } from '../recovery/fence.ts';

/**
 * The member whose pod has to be restarted, because only `restore` can replace its replica. That is the case if the replica exists but is
 * bad, or if the replica is lost and pulls do not succeed. Undefined if the other members include too few witnesses for a safe copy.
 */
export function repairTarget(planned: Planned): SafekeeperId | undefined {
  const { members, replicas, plan } = planned;
  if ('repair' in plan && plan.repair !== undefined) return plan.repair.id;
  const id = findBad(planned);
  if (id === undefined || members?.sets.length !== 1) return undefined;
  return hasWitnessBound(
    members,
    witnessesOf(replicas).filter((each) => each.id !== id),
  )
    ? id
    : undefined;
}

/**
 * The member whose replica `restore` should replace at the next start of its pod. Unlike `repairTarget`, this function does not check that
 * there are enough witnesses for a copy.
 */
export function findBad({ plan, replicas }: Planned): SafekeeperId | undefined {
  if (plan.kind === 'Wait' && (plan.stalled === 'DonorAtSegmentBoundary' || plan.stalled === 'RecoveryKeepsFailing'))
    return replicas.find(({ state }) => state === 'Lost')?.id;
  // If a replica went missing when its safekeeper crashed, restart the pod instead of waiting to pull. The replica's directory may still be
  // on the disk, where it would make every pull fail. Only `restore` can see that directory, and `restore` needs no grace period.
  if (plan.kind === 'Wait' && plan.reason === 'GracePeriod')
    return replicas.find(({ mayBeUnloaded }) => mayBeUnloaded === true)?.id;
  if (plan.kind !== 'Blocked') return undefined;
  return (
    plan.stuck ??
    replicas.find(({ state }) => ['Hollow', 'Damaged', 'Corrupt'].includes(state) && plan.reason === `Replica${state}`)
      ?.id
  );
}

/**
 * Whether the repair would interrupt a connected compute, by raising the members' term. Two kinds of repair leave the term alone:
 * - The restart for a stuck replica, which needs no copy.
 * - The copy of the last intact replica while a compute streams to that replica.
 */
export function interruptsCompute(planned: Planned): boolean {
  const { plan, members, replicas } = planned;
  if (!('reason' in plan) || ['Rescuing', 'ReplicaStuck'].includes(plan.reason)) return false;
  if (members === undefined || repairTarget(planned) === undefined) return false;
  const witnesses = witnessesOf(replicas);
  const isForced = 'repair' in plan && plan.repair?.acceptedLoss !== undefined;
  return (isForced || hasWitnessBound(members, witnesses)) && witnesses.some(isConnected);
}
