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
 * The member whose replica `restore` should replace when the member's pod next starts, even if `restore` could not get a copy of the
 * timeline at the moment.
 */
export function findBad({ plan, replicas }: Planned): SafekeeperId | undefined {
  if (plan.kind === 'Wait' && (plan.stalled === 'DonorAtSegmentBoundary' || plan.stalled === 'RecoveryKeepsFailing'))
    return replicas.find(({ state }) => state === 'Lost')?.id;
  // If a replica is missing after its safekeeper has crashed, restart the pod without waiting for the grace period, which `restore` does
  // not need. The replica may still be on the disk, although the safekeeper has not loaded it. Its directory would then block a pull, and
  // only `restore` can see that directory.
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
