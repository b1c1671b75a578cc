import { entryOf } from '../pods/cluster-view.ts';
import { stateOf } from '../pods/nodes.ts';
import { isReady, type Pod } from '../pods/pod.ts';
import { comesAfter } from '../pods/workloads.ts';
import type { Objection } from './blocker.ts';
import type { RolloutStates } from './rollout-state.ts';
import type { NextPodView } from './next-pod-rules.ts';

// The extra checks that gate.ts makes before all pods are restarted at once (`repair --all`). Such a restart needs more care, because no
// safekeeper keeps running, and no single pod has shown beforehand that the new pods work.

/** Why the pod that replaces `pod` after a restart might have a different spec, or might not be created at all. */
export function whyNotSameAgain(
  { rolloutStates }: { readonly rolloutStates?: RolloutStates },
  pod: Pod,
): Objection | undefined {
  const state = rolloutStates?.get(pod) ?? 'Released';
  if (state === 'Current' || state === 'Unproven') return undefined;
  if (state === 'Released')
    return {
      message: 'its StatefulSet or Deployment cannot be read, or was scaled down and would not create it again',
      advice: { text: 'Check that the workload exists, that it is not scaled down, and that you may read it' },
    };
  if (state === 'Surging')
    return {
      message: 'its Deployment may start a second pod on the same volume',
      advice: { text: 'Give the Deployment one replica, and the strategy Recreate' },
    };
  return {
    message: 'a rollout is pending, so all safekeepers would get the new pod template at once',
    advice: { text: 'Finish the rollout, or undo the change of the template' },
  };
}

/**
 * Why the pod's node may be dead, in which case the pod might not come back after a restart. If the safekeeper does not respond, there must
 * be evidence that the node's kubelet works. A pod that is still marked Ready is no such evidence, because Kubernetes keeps that mark for a
 * while after a node dies.
 */
export function whyMayBeDead(view: NextPodView, pod: Pod): string | false {
  if (pod.spec.nodeName === undefined) return 'it has no node';
  if (entryOf(view, pod)?.reachable === true) return false;
  const nodes = view.sites?.get(pod.metadata.uid ?? '')?.nodes ?? [];
  const hasLivingNode = nodes.some(
    (node) => node.metadata.name === pod.spec.nodeName && stateOf(node).state === 'Ready',
  );
  return (isReady(pod) || !hasLivingNode) && 'it does not respond, and its node may be down';
}

/**
 * Why restarting all pods at once could get stuck at this pod. An OrderedReady StatefulSet creates sk-1 only when sk-0 is ready, so
 * `restore` in sk-0 must not wait for sk-1. `restore` does not wait if its disk has replicas, or if the operator's annotation on the pod
 * (the roster) lists all timelines of the cluster. In any other case it waits for the other safekeepers.
 */
export function whyHoldsUpOthers(view: NextPodView, pod: Pod): Objection | undefined {
  const workload = view.owners?.get(pod)?.workload;
  if (!view.pods.some(({ metadata }) => comesAfter(`pod/${metadata.name}`, pod, workload))) return undefined;
  const { timelines = 0, lost = 0 } = entryOf(view, pod) ?? {};
  const startsAlone = timelines > lost || view.status.protection?.timelines?.areAllNamed === true;
  if (isReady(pod) && startsAlone) return undefined;
  const why = isReady(pod) ? "this pod's restore container may wait for those pods" : 'this pod is not ready now';
  return {
    message: `the pods with higher numbers would not be created again until this pod is ready (podManagementPolicy OrderedReady), and ${why}`,
    advice: { text: "Repair this pod's safekeeper first" },
  };
}
