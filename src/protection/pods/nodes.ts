import type { V1Node, V1PersistentVolume } from '@kubernetes/client-node';
import type { BuiltIn, ResourceType } from '../../kube/object.ts';

export type Node = BuiltIn<V1Node>;
export type PersistentVolume = BuiltIn<V1PersistentVolume>;

export const NODES: ResourceType<Node> = { group: '', version: 'v1', plural: 'nodes', kind: 'Node', namespaced: false };
export const VOLUMES: ResourceType<PersistentVolume> = {
  group: '',
  version: 'v1',
  plural: 'persistentvolumes',
  kind: 'PersistentVolume',
  namespaced: false,
};

export const HOSTNAME = 'kubernetes.io/hostname';
/** The annotation of a claim in which the scheduler names the node for the claim's new volume. */
export const SELECTED_NODE = 'volume.kubernetes.io/selected-node';
export const ZONE = 'topology.kubernetes.io/zone';
const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service';
/**
 * Matches the keys of labels whose value is a node's name: Kubernetes' own keys, and the keys of storage drivers, such as
 * topology.topolvm.io/node and openebs.io/nodename.
 */
const NODE_KEY = /(hostname|node|nodename|nodeid|^metadata\.name)$/i;

/** `Cordoned` means that the node is cordoned but still up: its kubelet still reports to the API server. */
export type NodeState = 'Ready' | 'Cordoned' | 'NotReady' | 'OutOfService' | 'Deleted';

/** The node's state, and the wall time at which that state began. `sinceMs` is NaN if the Node does not show that time. */
export function stateOf(node: Node | undefined): { readonly state: NodeState; readonly sinceMs: number } {
  if (node === undefined) return { state: 'Deleted', sinceMs: Number.NaN };
  const taint = node.spec?.taints?.find(({ key }) => key === OUT_OF_SERVICE);
  if (taint !== undefined) return { state: 'OutOfService', sinceMs: Date.parse(taint.timeAdded ?? '') };
  const ready = node.status?.conditions?.find(({ type }) => type === 'Ready');
  if (ready?.status !== 'True') return { state: 'NotReady', sinceMs: Date.parse(ready?.lastTransitionTime ?? '') };
  return { state: node.spec?.unschedulable === true ? 'Cordoned' : 'Ready', sinceMs: Number.NaN };
}

/** Whether the node's kubelet still reports to the API server, and so could confirm that a deleted pod's processes have ended. */
export function isUp(node: Node | undefined): boolean {
  return ['Ready', 'Cordoned'].includes(stateOf(node).state);
}

export function zoneOf(node: Node | undefined): string | undefined {
  return node?.metadata.labels?.[ZONE];
}

/** The only node that can mount the volume. Undefined if other nodes can mount the volume too, even if only the nodes of one zone. */
export function nodeOfVolume(volume: PersistentVolume | undefined, nodes: readonly Node[]): string | undefined {
  const [term, other] = volume?.spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  const { key = '', values: [value] = [] } =
    [...(term?.matchExpressions ?? []), ...(term?.matchFields ?? [])].find(
      (each) => each.operator === 'In' && each.values?.length === 1 && NODE_KEY.test(each.key),
    ) ?? {};
  if (value === undefined || other !== undefined) return undefined;
  const [node, another] = nodes.filter(({ metadata }) => metadata.labels?.[key] === value);
  return another === undefined ? (node?.metadata.name ?? value) : undefined;
}
