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
 * Plans the PodDisruptionBudget of a cluster's pods. The budget has one of two forms:
 * - It allows one eviction, and counts only the pods with the label `verified`: those whose safekeeper was seen with all its replicas. So a
 *   pod that comes back ready but empty blocks further evictions, even while the operator is down.
 * - It allows no eviction, and selects all pods. Even a pod without the label needs protection, because it may have the only copy of some
 *   WAL.
 *
 * `mayLabel` says whether the caller updates the labels before it writes the budget. If it does not, and a pod lacks a label that it should
 * have, the budget counts all ready pods instead.
 */
export function planBudget(view: ClusterView, mayLabel: boolean): BudgetPlan | 'Keep' | 'Remove' {
  const { pods, status, name, spec } = view;
  if (spec.source.kind !== 'pods' || !spec.source.disruptionBudget) return 'Remove';
  const { selector } = spec.source.pods;
  const good = pods.filter((pod) => !isTerminating(pod) && (isVerified(view, pod) || wasVerified(view, pod)));
  // `status.maintenance` is missing while the operator cannot scan the safekeepers. Leave the PodDisruptionBudget unchanged then, as if the
  // operator were down. But do so only if every safekeeper that timelines depend on still has a pod that was seen with all its replicas.
  if (status.maintenance === undefined && neededIds(view).every((id) => good.some((pod) => idOf(view, pod) === id)))
    return 'Keep';
  const heldBy = objectionToAny(view);
  if (heldBy !== undefined) return closedBudget(view, selector, heldBy);
  if (!mayLabel && !good.every((pod) => wasVerified(view, pod)))
    return { heldBy, spec: { minAvailable: Math.max(1, good.length, pods.filter(isReady).length) - 1, selector } };
  const matchLabels = { ...selector.matchLabels, [podMarks.verified]: name };
  // Leave out pods that are not ready and that no timeline depends on, but only if the caller also removes their label `verified`
  // (`mayLabel`). The budget selects pods by that label. If a pod were selected but not counted here, the budget would allow two evictions
  // instead of one as soon as that pod became ready.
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
 * The `minAvailable` with which the PodDisruptionBudget blocks all evictions: the number of the cluster's pods, including missing ones. For
 * example, it is 3 even while only two of three pods exist. With 2, the return of the third pod would allow an eviction. The missing pod of
 * a replaced safekeeper (`spec.replace`) counts too, because a person may start that pod again.
 */
function possiblePodCount(view: ClusterView): number {
  const { identities, pods } = view;
  const isAway = (id: number) => pods.every((pod) => idOf(view, pod) !== id);
  return pods.length + identities.filter(({ id }) => isAway(id)).length;
}
