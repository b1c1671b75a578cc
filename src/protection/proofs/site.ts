import { type Claim, CLAIMS } from '../../kube/core-objects.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ObjectName, ResourceType } from '../../kube/object.ts';
import { getIfPossible, unlessForbidden } from '../api-calls.ts';
import { type Node, NODES, type PersistentVolume, VOLUMES } from '../pods/nodes.ts';
import { isReady, type Pod, PODS } from '../pods/pod.ts';
import { whyNotOn } from '../pods/scheduling.ts';
import { nextPodOf } from '../pods/next-pod.ts';
import type { Owners } from '../pods/workloads.ts';
import { findMissingReference } from './references.ts';

/**
 * The nodes, volumes and pods that decide whether a pod's replacement gets a node, and starts there. Objects that may
 * not be read are left out.
 */
export interface Site {
  /** The nodes of the cluster's pods. */
  readonly nodes: readonly Node[];
  /**
   * All nodes of the Kubernetes cluster. They are listed only if the old pod is ready and the new pod would not fit on the old pod's node.
   * Undefined otherwise, and also if the list is longer than one page of the API server's response.
   */
  readonly allNodes?: readonly Node[] | undefined;
  /** The new pod's claims, by name. */
  readonly claims: ReadonlyMap<string, Claim | 'Missing'>;
  readonly volumes: readonly PersistentVolume[];
  /** The other safekeeper pods of this SafekeeperCluster, and all other pods on this pod's node. */
  readonly neighbours: readonly Pod[];
  /**
   * Pods that the scheduler has not placed on a node yet. While the safekeeper's pod is being replaced, one of them could take its place on
   * the node, and leave no room for the replacement.
   */
  readonly unscheduled: readonly Pod[];
  readonly missingReference: string | undefined;
}

export function claimNames({ spec }: Pod): string[] {
  return spec.volumes?.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []) ?? [];
}

/** Reads the {@link Site} of each pod in `some`, and returns them by the pods' UIDs. */
export async function readSites(
  client: Pick<KubeClient, 'get' | 'list'>,
  { pods, owners }: { readonly pods: readonly Pod[]; readonly owners: Owners },
  some: readonly Pod[],
  signal: AbortSignal,
): Promise<Map<string, Site>> {
  const sites = new Map<string, Site>();
  for (const pod of some) {
    const next = nextPodOf(pod, owners.get(pod)?.workload);
    sites.set(pod.metadata.uid ?? '', await readSite(client, { pod, next, pods }, signal));
  }
  return sites;
}

async function readSite(
  client: Pick<KubeClient, 'get' | 'list'>,
  { pod, next, pods }: { readonly pod: Pod; readonly next: Pod; readonly pods: readonly Pod[] },
  signal: AbortSignal,
): Promise<Site> {
  const { namespace = '', uid } = pod.metadata;
  const getAll = async <T extends KubeObject>(
    type: ResourceType<T>,
    names: readonly string[],
    at: Partial<ObjectName> = {},
  ) => {
    const found = new Map<string, T | 'Missing'>();
    for (const name of new Set(names)) {
      const object = await getIfPossible(client, type, { ...at, name }, signal);
      if (object !== undefined) found.set(name, object);
    }
    return found;
  };
  const podsOn = async (node: string) =>
    (await unlessForbidden(client.list(PODS, { fieldSelector: `spec.nodeName=${node}` }, undefined, signal)))?.items ??
    [];
  const nodes = existing(
    await getAll(
      NODES,
      pods.flatMap(({ spec }) => spec.nodeName ?? []),
    ),
  );
  const claims = await getAll(CLAIMS, claimNames(next), { namespace });
  const volumes = existing(
    await getAll(
      VOLUMES,
      existing(claims).flatMap(({ spec }) => spec.volumeName ?? []),
    ),
  );
  const node = nodes.find(({ metadata }) => metadata.name === pod.spec.nodeName);
  const all = [...pods, ...(node === undefined ? [] : await podsOn(node.metadata.name))];
  const neighbours = new Map(all.map((each) => [each.metadata.uid, each]));
  neighbours.delete(uid);
  const mustMove =
    node !== undefined && isReady(pod) && whyNotOn(next, node, { nodes, pods: [...neighbours.values()] }) !== undefined;
  const listed = mustMove ? await unlessForbidden(client.list(NODES, {}, undefined, signal)) : undefined;
  return {
    nodes,
    allNodes: (listed?.metadata.continue ?? '') === '' ? listed?.items : undefined,
    claims,
    volumes,
    neighbours: [...neighbours.values()],
    unscheduled: node === undefined ? [] : await podsOn(''),
    missingReference: await findMissingReference(client, next, signal),
  };
}

function existing<T extends KubeObject>(found: ReadonlyMap<string, T | 'Missing'>): T[] {
  return [...found.values()].filter((each): each is T => each !== 'Missing');
}
