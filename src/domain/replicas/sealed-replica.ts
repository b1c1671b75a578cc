import type { SafekeeperId } from '../ids.ts';
import type { Members } from '../members/members.ts';
import { blocked, type Plan, type PlanInput } from '../recovery/plan.ts';
import { isProbed } from '../recovery/horizon-probe.ts';
import { RECHECK_MS } from '../recovery/recovery-rules.ts';
import { hasStreamingSurvivor } from '../recovery/unfenced-copy.ts';
import type { Replica } from './replica-state.ts';

// Plans for sealed replicas. A sealed replica counts as lost, but no pull can replace it. `restore` replaces it when
// its safekeeper restarts.

/**
 * Plans to restart a safekeeper, so that `restore` replaces its sealed replica. Undefined if the replica is not sealed. Call this function
 * only if `restore` would be able to copy. `acceptedLoss` is the id of a person's decision to allow the copy despite a lost quorum.
 */
export function planSealed(input: PlanInput, { id }: Replica, acceptedLoss?: string): Plan | undefined {
  const answer = input.observation.get(id)?.answer;
  if (answer?.kind !== 'NotFound' || answer.seal === undefined) return undefined;
  // A person has allowed a copy that may lose commits. The operator normally passes that consent to `restore` in the pod's roster, but it
  // cannot do so for an `Unmanaged` seal. A restart is useless then, and the person has to remove the seal. So let the caller plan a pull,
  // which is the only way to find out whether the seal is gone.
  if (answer.seal === 'Unmanaged' && acceptedLoss !== undefined) return undefined;
  const repair = { id, acceptedLoss };
  const message = `The replica of safekeeper ${id} is sealed, and can be restored now.`;
  if (answer.seal === 'Unmanaged' || input.policy.mode !== 'Automatic') {
    return {
      ...blocked('ReplicaSealed', message, 'RestartSafekeeper', { kind: 'Sealed', id }),
      repair,
    };
  }
  return {
    kind: 'Wait',
    reason: 'ReplicaSealed',
    ready: 'ReplicaLost',
    stalled: undefined,
    untilMs: input.nowMs + RECHECK_MS,
    repair,
    message,
  };
}

/**
 * Plans a restart for a timeline that has one intact replica, to which a compute still streams, and sealed replicas otherwise. That happens
 * when two pods could not reach each other, and both sealed their replicas. The plan restarts one of these pods. Its `restore` then tests
 * whether the compute is alive, and if so, copies the intact replica. No restart is planned here in two cases:
 * - The compute has already failed that test.
 * - A person has accepted a loss, so the copy does not depend on a compute.
 */
export function planSealedBesideSurvivor(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
): Plan | undefined {
  const isSilent = replicas.some(({ status }) => status !== undefined && isProbed(status));
  if (isSilent || input.decisions.forced !== undefined || !hasStreamingSurvivor(members, replicas)) return undefined;
  const untried = replicas.filter(({ id }) => input.futileRestarts?.includes(id) !== true);
  return untried.flatMap((each) => planSealed(input, each) ?? [])[0];
}

/**
 * If the timeline is sealed, a sentence that says so; otherwise an empty string. It is added to the message about a
 * timeline that no member has.
 */
export function describeSeals(input: Pick<PlanInput, 'observation'>): string {
  const isSealed = sealsOf(input).size > 0;
  return isSealed ? ' The timeline is sealed, so that no compute creates it again (docs/guides/restore.md#seals).' : '';
}

/** A sentence to add to the advice about `force-donor`; empty unless a person has to remove a seal first. */
export function describeLifting(input: Pick<PlanInput, 'observation'>, recipient: SafekeeperId): string {
  return sealsOf(input).get(recipient) === 'Unmanaged'
    ? ` First stop the timeline's computes and lift the seal on safekeeper ${recipient} (docs/guides/restore.md#seals).`
    : '';
}

export function sealsOf({ observation }: Pick<PlanInput, 'observation'>): Map<SafekeeperId, string> {
  return new Map(
    [...observation.values()].flatMap(({ id, answer }) =>
      answer.kind === 'NotFound' && answer.seal !== undefined ? [[id, answer.seal] as const] : [],
    ),
  );
}
