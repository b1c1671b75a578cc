import type { KubeClient } from '../kube/kube-client.ts';
import { blockersOf } from './disruptions/gate.ts';
import { takeTurn } from './disruptions/turn.ts';
import type { ClusterView } from './pods/cluster-view.ts';
import { isTerminating } from './pods/pod.ts';

export interface EvictionRequest {
  readonly pod: string;
  readonly isDryRun: boolean;
  readonly nowMs: number;
}

/**
 * Decides on an eviction as the operator's own PodDisruptionBudget would. Returns why the pod has to stay, or undefined if the pod may be
 * evicted. Before it allows a real eviction, this function takes the lock that lets only one pod stop at a time (turn.ts).
 */
export async function reviewEviction(
  client: Pick<KubeClient, 'mergePatch'>,
  view: ClusterView,
  { pod: name, isDryRun, nowMs }: EvictionRequest,
  signal: AbortSignal,
): Promise<string | undefined> {
  const pod = view.pods.find(({ metadata }) => metadata.name === name);
  // Allow the eviction of a pod that is gone, terminating or pending. Kubernetes ignores every budget for such pods
  // too.
  if (pod === undefined || isTerminating(pod) || pod.status?.phase === 'Pending') return undefined;
  if (view.spec.source.kind !== 'pods' || !view.spec.source.disruptionBudget) return undefined;
  const [blocker] = blockersOf({ ...view, nowMs }, pod, 'Drain');
  if (blocker !== undefined || isDryRun) return blocker?.message;
  return (await takeTurn(client, view.pods, pod, nowMs, signal)) === undefined
    ? 'a safekeeper pod has changed while this eviction was being checked, so try again'
    : undefined;
}
