import { createHash } from 'node:crypto';
import type { ClusterView } from '../pods/cluster-view.ts';
import { restoreReport } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';

// Remembers in the status that `restore` has once reached another safekeeper, so that this proof is not lost when the pods are replaced.
// That matters after a power cut: all pods then start at once and reach no peer, although nothing is wrong with the network.

type View = Pick<ClusterView, 'pods' | 'status'>;

/** Whether `restore` has reached a peer from one of the pods, or from an earlier pod with the same containers. */
export function hasReachedPeers(view: View): boolean {
  const proven = digestOfProvenPod(view);
  return view.pods.some((pod) => digestOf(pod) === proven);
}

/**
 * The digest of a pod whose `restore` has reached another safekeeper. If no current pod reports that, this is the digest of an earlier pod,
 * as stored in `status.internal.provenPodDigest`.
 */
export function digestOfProvenPod({ pods, status }: View): string | undefined {
  const pod = pods.find((each) => (restoreReport(each)?.proof?.reached ?? 0) > 0);
  return pod === undefined ? status.internal?.provenPodDigest : digestOf(pod);
}

/**
 * A digest of the names and images of the pod's containers. If a container is added, such as that of a service mesh, the digest changes,
 * and `restore` has to show again that it reaches its peers.
 */
function digestOf({ spec }: Pod): string {
  const containers = [...(spec.initContainers ?? []), ...spec.containers].map(({ name, image }) => [name, image]);
  return createHash('sha256').update(JSON.stringify(containers)).digest('hex').slice(0, 16);
}
