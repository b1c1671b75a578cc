import { type ClusterView, idOf, isReplaced } from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { isPersistent, restoreState } from '../pods/layout.ts';
import { isReady, isTerminating, type Pod, workloadOf } from '../pods/pod.ts';
import { isLabelled, neededIds } from './budget-plan.ts';
import type { RolloutState } from './workloads.ts';

/** An eviction passes the budget, which is the only lock against drains. A pod that serves no quorum is deleted. */
export interface RolloutStep {
  readonly kind: 'Evict' | 'Delete';
  readonly pod: Pod;
}

/** For so long after its creation, or after its `restore`, a pod is starting, not broken. */
const STARTING_MS = 60_000;

/** When the guard is turned off it stays on outdated pods, whose controllers would otherwise delete them together. */
export function needsGuard(view: ClusterView, pod: Pod, rolloutState: RolloutState | undefined): boolean {
  if (rolloutState === undefined) return isLabelled(view, pod, 'guarded');
  if (rolloutState === 'Released' || rolloutState === 'Surging') return false;
  return (
    view.spec.protection?.guardRollouts === true || (isLabelled(view, pod, 'guarded') && rolloutState !== 'Current')
  );
}

/** The one outdated pod that may be replaced now, if any. `verified` are the pods that have all their replicas now. */
export function planRollout(
  view: ClusterView,
  rolloutStates: ReadonlyMap<Pod, RolloutState>,
  verified: ReadonlySet<Pod>,
  nowMs: number,
): RolloutStep | undefined {
  const pods = view.pods.filter((pod) => isReady(pod) || !isReplaced(view, idOf(view, pod)));
  if (pods.some(isTerminating)) return undefined;
  // From the highest ordinal down, as a StatefulSet does.
  const outdated = pods
    .filter((pod) => rolloutStates.get(pod) === 'Outdated' && isLabelled(view, pod, 'guarded'))
    .toSorted((a, b) => b.metadata.name.localeCompare(a.metadata.name, 'en', { numeric: true }));
  const healthy = new Set(pods.filter((pod) => isReady(pod) && verified.has(pod)).map((pod) => idOf(view, pod)));
  const unhealthy = neededIds(view).filter((id) => !healthy.has(id));
  const areOthersHealthy = (pod: Pod) => healthy.size > 0 && unhealthy.every((id) => id === idOf(view, pod));
  const isUpdated = (pod: Pod) => ['Current', 'Unproven'].includes(rolloutStates.get(pod) ?? '');
  const isUpdateFailing = (pod: Pod) =>
    pods.some((other) => !isReady(other) && isUpdated(other) && workloadOf(other)?.name === workloadOf(pod)?.name);
  // The update may be its repair, and its controller does not get to it while others are refused.
  const isBroken = (pod: Pod) => {
    if (Math.abs(nowMs - startedAtMs(pod)) < STARTING_MS) return false;
    const keepsDisk = isPersistent(layoutOf(pod, view.identities));
    if (isReady(pod))
      return keepsDisk && !verified.has(pod) && !isLabelled(view, pod, 'verified') && areOthersHealthy(pod);
    return restoreState(pod)?.running === undefined && (keepsDisk || areOthersHealthy(pod));
  };
  const candidates = outdated.filter((pod) => !isUpdateFailing(pod));
  const broken = candidates.find(isBroken);
  if (broken !== undefined) return { kind: 'Delete', pod: broken };
  const pod = candidates.find(isReady);
  const isSafe =
    view.status.maintenance?.allowed === true &&
    unhealthy.length === 0 &&
    pods.every((each) => idOf(view, each) !== undefined && rolloutStates.get(each) !== 'Unproven');
  return pod !== undefined && isSafe ? { kind: 'Evict', pod } : undefined;
}

function startedAtMs(pod: Pod): number {
  const { exitCode, finishedAt } = restoreState(pod)?.terminated ?? {};
  return Date.parse((exitCode === 0 ? finishedAt : undefined) ?? pod.metadata.creationTimestamp ?? '');
}
