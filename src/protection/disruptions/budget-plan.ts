import type { PodSelector } from '../../api/pod-selection.ts';
import { podMarks } from '../../api/protection.ts';
import { type ClusterView, idOf, isUnreadySpare, isVerified, neededIds, wasVerified } from '../pods/cluster-view.ts';
import { isReady, isTerminating } from '../pods/pod.ts';
import { objectionToAny } from './may-go.ts';

export interface BudgetPlan {
  readonly spec: { readonly minAvailable: number; readonly selector: PodSelector };
  /** Why no pod may be evicted; undefined if one may. */
  readonly heldBy: string | undefined;
}

/**
 * Plans the PodDisruptionBudget of a cluster's pods.
 *
 * A pod is *verified* if its safekeeper has all its replicas. `mayLabel` is true if the caller puts the label `verified` on those pods
 * before it writes the budget.
 *
 * An *open* budget allows one eviction, and counts only verified pods. So a pod that comes back ready but empty blocks further evictions,
 * even while the operator is down. A *closed* budget allows no eviction. A closed budget selects all pods, because an unverified pod may
 * have the only copy of some WAL.
 */
export function planBudget(view: ClusterView, mayLabel: boolean): BudgetPlan | 'Keep' | 'Remove' {
  const { pods, status, name, spec } = view;
  if (spec.source.kind !== 'pods' || !spec.source.disruptionBudget) return 'Remove';
  const { selector } = spec.source.pods;
  const good = pods.filter((pod) => !isTerminating(pod) && (isVerified(view, pod) || wasVerified(view, pod)));
  // If the cluster cannot be scanned, leave the budget unchanged, just as if the operator were down. Do so only if each safekeeper that
  // timelines depend on still has a pod that was seen with all its replicas.
  if (status.maintenance === undefined && neededIds(view).every((id) => good.some((pod) => idOf(view, pod) === id)))
    return 'Keep';
  const heldBy = objectionToAny(view);
  if (heldBy !== undefined) return closedBudget(view, selector, heldBy);
  if (!mayLabel && !good.every((pod) => wasVerified(view, pod)))
    return { heldBy, spec: { minAvailable: Math.max(1, good.length, pods.filter(isReady).length) - 1, selector } };
  const matchLabels = { ...selector.matchLabels, [podMarks.verified]: name };
  // Do not count a pod that is not ready and that no timeline depends on, but only if the caller also removes that pod's label `verified`.
  // If the label stayed, the budget would still select the pod. Once the pod was ready again, the budget would have one healthy pod more
  // than planned, and would allow two evictions instead of one.
  const counted = mayLabel ? good.filter((pod) => !isUnreadySpare(view, pod)) : good;
  return { heldBy, spec: { minAvailable: Math.max(1, counted.length) - 1, selector: { ...selector, matchLabels } } };
}

/** Why the operator's own budget would refuse an eviction. */
export function whyBudgetHolds(view: ClusterView): string | undefined {
  const budget = planBudget(view, true);
  if (budget !== 'Keep') return budget === 'Remove' ? undefined : budget.heldBy;
  const away = view.pods.find((pod) => !isReady(pod) || isTerminating(pod));
  return away === undefined ? undefined : `pod ${away.metadata.name} is not ready`;
}

export function closedBudget(view: ClusterView, selector: PodSelector, heldBy: string): BudgetPlan {
  return { heldBy, spec: { minAvailable: possiblePodCount(view), selector } };
}

/**
 * The number of the cluster's pods, including pods that are missing now. To block all evictions, the operator uses this number as the
 * PodDisruptionBudget's `minAvailable`. If only existing pods were counted, the return of a missing pod would allow an eviction. The number
 * also includes the missing pods of safekeepers that have a successor (`spec.replace`), because a person may start those pods again.
 */
function possiblePodCount(view: ClusterView): number {
  const { identities, pods } = view;
  const isAway = (id: number) => pods.every((pod) => idOf(view, pod) !== id);
  return pods.length + identities.filter(({ id }) => isAway(id)).length;
}
