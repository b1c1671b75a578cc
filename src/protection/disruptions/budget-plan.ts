import { podMarks, type Repair } from '../../api/protection.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import type { PodSelector } from '../../api/pod-selection.ts';
import { describeMaintenanceBlockers } from '../../api/maintenance.ts';
import { type ClusterView, idOf, isReplaced } from '../pods/cluster-view.ts';
import { isReady, isTerminating, type Pod } from '../pods/pod.ts';

export interface BudgetPlan {
  readonly spec: { readonly minAvailable: number; readonly selector: PodSelector };
  /** Why no pod may be evicted, if so. */
  readonly heldBy: string | undefined;
}

export function isLabelled({ name }: ClusterView, pod: Pod, mark: 'verified' | 'guarded'): boolean {
  return pod.metadata.labels?.[podMarks[mark]] === name;
}

export function isUnderWay(repair: Repair | undefined): boolean {
  return repair !== undefined && (repair.timelines.length > 0 || repair.isCrashing === true);
}

/** The pod of the recorded repair, until it is restarted. */
export function podToRepair({ status, pods }: ClusterView): Pod | undefined {
  const repair = status.protection?.repair;
  return isUnderWay(repair)
    ? pods.find((pod) => pod.metadata.uid === repair?.podUid && !isTerminating(pod))
    : undefined;
}

/** The safekeepers that timelines depend on: not those that were replaced, drained or never used. */
export function neededIds(view: ClusterView): number[] {
  const { safekeepers = [] } = view.status;
  const hasSpares = safekeepers.length > USUAL_MEMBER_COUNT;
  const isNeeded = (id: number) => {
    const { reachable = false, timelines, lost = 0 } = safekeepers.find((each) => each.id === id) ?? {};
    return !(isReplaced(view, id) && !reachable) && !(hasSpares && timelines === 0 && lost === 0);
  };
  // A successor that has never responded has no identity yet.
  const successors = [...view.spec.replace.values()].map(Number);
  return [...new Set([...view.identities.map(({ id }) => id), ...successors])].filter(isNeeded);
}

/**
 * The budget of a cluster's pods; undefined while too little is known to change it.
 *
 * An open budget counts verified pods, so a pod that comes back ready but empty lets no further eviction through, even while
 * the operator is down. A closed one selects all pods, because an unverified one may have the only copy of some WAL.
 */
export function planBudget(
  view: ClusterView,
  selector: PodSelector,
  verified: ReadonlySet<Pod>,
  mayLabel: boolean,
): BudgetPlan | undefined {
  const { pods, status, name } = view;
  const needed = neededIds(view);
  const good = pods.filter(
    (pod) =>
      !isTerminating(pod) && pod !== podToRepair(view) && (verified.has(pod) || isLabelled(view, pod, 'verified')),
  );
  const unverified = needed.filter((id) => good.every((pod) => idOf(view, pod) !== id));
  const waiting = unverified.length === 0 ? undefined : `safekeeper ${unverified.join(', ')}: no verified pod`;
  const heldBy =
    (status.maintenance === undefined ? undefined : describeMaintenanceBlockers(status.maintenance)) ?? waiting;
  if (heldBy !== undefined) return { heldBy, spec: { minAvailable: possiblePodCount(view), selector } };
  if (status.maintenance === undefined) return undefined;
  if (!mayLabel || !good.every((pod) => isLabelled(view, pod, 'verified')))
    return { heldBy, spec: { minAvailable: Math.max(1, good.length, pods.filter(isReady).length) - 1, selector } };
  const matchLabels = { ...selector.matchLabels, [podMarks.verified]: name };
  return { heldBy, spec: { minAvailable: Math.max(1, good.length) - 1, selector: { ...selector, matchLabels } } };
}

/** With those that are away: a budget counts pods, and would open when one of them returns. */
function possiblePodCount(view: ClusterView): number {
  const { identities, pods } = view;
  const isAway = (id: number) => !isReplaced(view, id) && pods.every((pod) => idOf(view, pod) !== id);
  return pods.length + identities.filter(({ id }) => isAway(id)).length;
}
