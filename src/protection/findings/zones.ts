import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { ResourceType } from '../../kube/object.ts';
import { unlessMissing } from '../api-calls.ts';
import type { Pod } from '../pods/pod.ts';

/** By node; undefined for a node without a zone. Nodes that may not be read are absent. */
export type Zones = ReadonlyMap<string, string | undefined>;

export const NODES: ResourceType = { group: '', version: 'v1', plural: 'nodes', kind: 'Node', namespaced: false };
export const ZONE = 'topology.kubernetes.io/zone';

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
      // Newer versions of Kubernetes copy the label to the pod.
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
