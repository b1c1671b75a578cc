import { type ClusterView, idOf } from '../pods/cluster-view.ts';
import { isTerminating, type Pod } from '../pods/pod.ts';
import { comesAfter } from '../pods/workloads.ts';
import type { WantedRepairs } from '../scanned-cluster.ts';
import { blockersOf, type GateView } from './gate.ts';
import { RESCUING } from './repair-plan.ts';

/** After a rescue has restarted a safekeeper, that restart counts as recent for this long. */
const RECENT_MS = 10 * 60_000;

/**
 * When a rescue restarts the pod `first`, it may restart other pods at the same time. Returns those other pods. The list is not stored in
 * the status. If one of them is not deleted, for example because the operator crashes, that pod is restarted later, on its own.
 */
export function companionsOf(view: GateView, wanted: WantedRepairs, first: Pod): Pod[] {
  const ids = wanted.get(idOf(view, first) ?? NaN)?.together ?? [];
  const others = view.pods.filter((pod) => ids.includes(idOf(view, pod) ?? NaN) && !isTerminating(pod));
  const group = [first, ...others];
  // Do not restart pods together if they are in one OrderedReady StatefulSet, because they would wait for each other. For example,
  // `restore` in sk-0 would wait for an answer from sk-1, but the StatefulSet does not create sk-1 until sk-0 is ready.
  const holdsUpAnother = (pod: Pod) =>
    group.some(({ metadata }) => comesAfter(`pod/${metadata.name}`, pod, view.owners?.get(pod)?.workload));
  if (group.some(holdsUpAnother)) return [];
  return others.filter((pod) => !wasJustRestarted(view, pod) && blockersOf(view, pod, 'JoinRescue').length === 0);
}

/**
 * Whether a rescue has recently restarted this pod. If so, the pod is not restarted together with other pods now. Pods that start together
 * may be unable to reach each other. That may be why the last restart did not help, and it would happen again.
 */
function wasJustRestarted(view: ClusterView & Pick<GateView, 'nowMs'>, pod: Pod): boolean {
  return (view.status.protection?.history ?? []).some(
    ({ safekeeper, cause, at }) =>
      safekeeper === idOf(view, pod) && cause === RESCUING && Math.abs(view.nowMs - Date.parse(at)) < RECENT_MS,
  );
}
