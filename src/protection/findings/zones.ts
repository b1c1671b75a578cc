import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { unlessMissing } from '../api-calls.ts';
import { NODES, ZONE } from '../pods/nodes.ts';
import type { Pod } from '../pods/pod.ts';

/** The zone of each node; undefined for a node without one. Nodes that may not be read are absent. */
export type Zones = ReadonlyMap<string, string | undefined>;

export async function readZones(
  client: Pick<KubeClient, 'get'>,
  pods: readonly Pod[],
  signal: AbortSignal,
): Promise<Zones> {
  const zones = new Map<string, string | undefined>();
  for (const { metadata, spec } of pods) {
    const name = spec.nodeName;
    if (name === undefined || zones.has(name)) continue;
    try {
      // Newer versions of Kubernetes copy the zone label to the pod, which saves reading the node.
      zones.set(
        name,
        metadata.labels?.[ZONE] ?? (await unlessMissing(client.get(NODES, { name }, signal)))?.metadata.labels?.[ZONE],
      );
    } catch (error) {
      if (!isApiError(error, 'Forbidden')) throw error;
    }
  }
  return zones;
}
