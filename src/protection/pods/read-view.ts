import { bounds } from '../../api/bounds.ts';
import type { ClusterSpec } from '../../api/cluster-spec.ts';
import { annotations } from '../../api/names.ts';
import { parseNewDisk } from '../../api/outages.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { Failure } from '../../base/failure.ts';
import type { PodLister } from '../../kube/core-objects.ts';
import { formatSelector } from '../../api/pod-selection.ts';
import type { ClusterView } from './cluster-view.ts';
import { hasEnded, type Pod, PODS } from './pod.ts';

/** Reads the cluster's current pods, and returns them with its spec and status. If the spec lists safekeepers by URL, there are no pods. */
export async function readView(
  client: PodLister,
  { metadata: { name, namespace, uid, annotations: marks }, status = {} }: SafekeeperCluster,
  spec: ClusterSpec,
  signal: AbortSignal,
): Promise<ClusterView> {
  let pods: Pod[] = [];
  if (spec.source.kind === 'pods') {
    const labelSelector = formatSelector(spec.source.pods.selector);
    const { items } = await client.list(PODS, { namespace, labelSelector }, undefined, signal);
    pods = items.filter((pod) => !hasEnded(pod));
  }
  if (pods.length > bounds.safekeeperCountMax)
    throw new Failure('InvalidSpec', `the selector matches more than ${bounds.safekeeperCountMax} pods`);
  const orderedDisk = parseNewDisk(marks?.[annotations.newDisk]);
  return { name, namespace, uid, spec, status, identities: status.protection?.identities ?? [], pods, orderedDisk };
}
