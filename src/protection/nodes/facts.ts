import type { V1StorageClass } from '@kubernetes/client-node';
import { type NewDisk, ordersIn, type Outage } from '../../api/outages.ts';
import { matchesSelector } from '../../api/pod-selection.ts';
import { mapBounded } from '../../base/concurrency.ts';
import { type Claim, CLAIMS, CONFIG_MAPS } from '../../kube/core-objects.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { BuiltIn, ResourceType } from '../../kube/object.ts';
import { getIfPossible, listAll, unlessForbidden, unlessMissing } from '../api-calls.ts';
import { type ClusterView, idOf } from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { type Node, nodeOfVolume, NODES, type PersistentVolume, VOLUMES, zoneOf } from '../pods/nodes.ts';
import { hasEnded, type Pod, PODS } from '../pods/pod.ts';
import { whyNotOn } from '../pods/scheduling.ts';
import { nextPodOf } from '../pods/next-pod.ts';
import { readOwners } from '../pods/workloads.ts';
import { claimNames } from '../proofs/site.ts';

export type StorageClass = BuiltIn<V1StorageClass>;

const STORAGE_CLASSES: ResourceType<StorageClass> = {
  group: 'storage.k8s.io',
  version: 'v1',
  plural: 'storageclasses',
  kind: 'StorageClass',
  namespaced: false,
};
/** At most this many nodes are considered for the new pod, because the operator has to list the pods of each such node. */
const CANDIDATES_MAX = 50;
const READ_CONCURRENCY = 8;
const AUTOSCALER_STATUS = { namespace: 'kube-system', name: 'cluster-autoscaler-status' };
const KARPENTER_LABEL = 'karpenter.sh/nodepool';

/** The Kubernetes objects, beyond the cluster's own pods, that decide where a new volume can go. */
export interface Surroundings {
  readonly nodes: readonly Node[];
  readonly volumes: readonly PersistentVolume[];
  readonly classes: readonly StorageClass[];
  /**
   * The pod that the safekeeper's workload would create now. Undefined if the safekeeper has no pod, because its workload is then unknown.
   */
  readonly next: Pod | undefined;
  /** How many pods the safekeeper's workload wants. */
  readonly podCount?: number | undefined;
  /** The pod's claims, except the claim with the safekeeper's data and any claim that is being deleted. */
  readonly otherClaims: readonly Claim[];
  /** The nodes that the new pod may fit on. `neighbours` has the pods that run on those nodes. */
  readonly candidates: readonly Node[];
  readonly neighbours: readonly Pod[];
  /**
   * Further pods that may use a PersistentVolumeClaim, and so block its deletion. `ended` has this cluster's pods in the phase Succeeded or
   * Failed. `foreign` has the namespace's pods that do not belong to this cluster. Neither kind is in `ClusterView.pods`.
   */
  readonly ended: readonly Pod[];
  readonly foreign: readonly Pod[];
  /** Absent if there is no sign of an autoscaler. */
  readonly autoscaler?: 'Karpenter' | 'ClusterAutoscaler' | undefined;
}

/** All facts on which the replacement of one safekeeper's volume is decided. */
export interface DiskFacts extends Surroundings {
  /**
   * The cluster and its pods. The pods must be read before `claim`. In the other order, the claim could be replaced between the two reads.
   * A pod on the new claim, which has the same name, would then be mistaken for a user of the old claim, and be deleted.
   */
  readonly view: ClusterView;
  readonly id: number;
  readonly claim: Claim | undefined;
  readonly volume: PersistentVolume | undefined;
  readonly outage: Outage | undefined;
  /** The stored decision to give this safekeeper a new volume, if any. */
  readonly decided: NewDisk | undefined;
  /** Why the safekeeper's replacement pod would not get a working `restore`, as far as the caller can tell. */
  readonly nextPodProblem: string | undefined;
  /**
   * Set if the operator replaces the volume by itself, and absent if a person runs `repair --new-disk`. The command has fewer limits than
   * the operator:
   * - It does not wait for the safekeeper's node to return.
   * - It can put a majority of the safekeepers on one node or in one zone, if `acceptedFindings` allows that.
   */
  readonly operator?: { readonly delayMs: number; readonly heldBy: string | undefined } | undefined;
  /** Set if a person has agreed to discard the disk, although it may have the last copy of some commits. */
  readonly acceptsLoss?: boolean | undefined;
  readonly nowMs: number;
}

type Reader = Pick<KubeClient, 'get' | 'list'>;

/**
 * The safekeeper's pods, the scheduled one first. There may be two, because a Deployment creates a new pod while the old pod is still
 * terminating.
 */
export function podsOf(view: ClusterView, id: number): Pod[] {
  const isWaiting = ({ spec }: Pod) => Number(spec.nodeName === undefined);
  return view.pods.filter((pod) => idOf(view, pod) === id).toSorted((a, b) => isWaiting(a) - isWaiting(b));
}

export function claimNameOf({ identities }: ClusterView, pod: Pod | undefined): string | undefined {
  const layout = pod === undefined ? undefined : layoutOf(pod, identities);
  return layout?.ok === true ? layout.value.volume?.persistentVolumeClaim?.claimName : undefined;
}

/** The last decision to give this safekeeper a new volume, however old. */
export function earlierDisk(view: ClusterView, id: number): NewDisk | undefined {
  return [...ordersIn(view.orderedDisk), view.status.internal?.newDisk].find((each) => each?.safekeeper === id);
}

/**
 * The earliest time at which the safekeeper could have started after an outage: when its node came back, or when its pod was created,
 * whichever is later. NaN while the node is down.
 */
export function startableSinceMs(view: ClusterView, { safekeeper, backSince = '' }: Outage): number {
  const created = podsOf(view, safekeeper).flatMap(({ metadata }) => metadata.creationTimestamp ?? []);
  return Math.max(...[backSince, ...created].map((time) => Date.parse(time)));
}

export async function readDisk(
  client: Reader,
  namespace: string,
  name: string | undefined,
  signal: AbortSignal,
): Promise<Pick<DiskFacts, 'claim' | 'volume'>> {
  const claim = name === undefined ? undefined : await unlessMissing(client.get(CLAIMS, { namespace, name }, signal));
  const { volumeName = '' } = claim?.spec ?? {};
  const volume = volumeName === '' ? undefined : await unlessMissing(client.get(VOLUMES, { name: volumeName }, signal));
  return { claim, volume };
}

export async function readSurroundings(
  client: Reader,
  view: ClusterView,
  id: number,
  signal: AbortSignal,
): Promise<Surroundings> {
  const pods = podsOf(view, id).slice(0, 1);
  const [nodes, volumes, classes, owners, all] = await Promise.all([
    listAll(client, NODES, undefined, signal),
    listAll(client, VOLUMES, undefined, signal),
    listAll(client, STORAGE_CLASSES, undefined, signal),
    readOwners(client, view.namespace, pods, signal),
    listAll(client, PODS, view.namespace, signal),
  ]);
  const [next] = pods.map((pod) => nextPodOf(pod, owners.get(pod)?.workload));
  const [podCount] = pods.map((pod) => owners.get(pod)?.workload.spec.replicas);
  const fitting = nodes.filter(
    (node) => next !== undefined && whyNotOn(next, node, { nodes: [node], pods: [] }) === undefined,
  );
  const candidates = sampleOf(fitting, volumes);
  const neighbours = await mapBounded(candidates, READ_CONCURRENCY, (node) => podsOn(client, node, signal));
  const { source } = view.spec;
  const isOurs = (pod: Pod) =>
    source.kind === 'pods' && matchesSelector(source.pods.selector, pod.metadata.labels ?? {});
  const [ended, foreign] = [all.filter((pod) => isOurs(pod) && hasEnded(pod)), all.filter((pod) => !isOurs(pod))];
  const autoscaler = await findAutoscaler(client, nodes, signal);
  return {
    nodes,
    volumes,
    classes,
    next,
    podCount,
    otherClaims: await readOtherClaims(client, view, pods[0], signal),
    candidates,
    neighbours: neighbours.flat(),
    ended,
    foreign,
    autoscaler,
  };
}

/**
 * A sample of the nodes that alternates between zones, and between nodes with and without a free volume. If the first nodes in alphabetical
 * order were taken instead, they would often all be in one zone or node pool.
 */
function sampleOf(nodes: readonly Node[], volumes: readonly PersistentVolume[]): Node[] {
  const free = volumes.filter(({ spec }) => spec?.claimRef?.uid === undefined);
  const withVolume = new Set(free.map((volume) => nodeOfVolume(volume, nodes)));
  const counts = new Map<string, number>();
  const turns = nodes.map((node) => {
    const kind = `${zoneOf(node)} ${withVolume.has(node.metadata.name)}`;
    const turn = counts.get(kind) ?? 0;
    counts.set(kind, turn + 1);
    return { node, turn };
  });
  return turns
    .toSorted((a, b) => a.turn - b.turn)
    .slice(0, CANDIDATES_MAX)
    .map(({ node }) => node);
}

async function readOtherClaims(client: Reader, view: ClusterView, pod: Pod | undefined, signal: AbortSignal) {
  const own = claimNameOf(view, pod);
  const names = pod === undefined || own === undefined ? [] : claimNames(pod).filter((name) => name !== own);
  const read = (name: string) => unlessMissing(client.get(CLAIMS, { namespace: view.namespace, name }, signal));
  const claims = await Promise.all(names.map(read));
  return claims.flatMap((claim) => claim ?? []).filter(({ metadata }) => metadata.deletionTimestamp === undefined);
}

async function findAutoscaler(client: Reader, nodes: readonly Node[], signal: AbortSignal) {
  if (nodes.some(({ metadata }) => metadata.labels?.[KARPENTER_LABEL] !== undefined)) return 'Karpenter';
  const status = await getIfPossible(client, CONFIG_MAPS, AUTOSCALER_STATUS, signal);
  return typeof status === 'object' ? 'ClusterAutoscaler' : undefined;
}

/** The pods on a node. Empty if the operator may not list pods in all namespaces; the node's free capacity is then unknown. */
async function podsOn(client: Reader, { metadata }: Node, signal: AbortSignal): Promise<readonly Pod[]> {
  const selection = { fieldSelector: `spec.nodeName=${metadata.name}` };
  return (await unlessForbidden(client.list(PODS, selection, undefined, signal)))?.items ?? [];
}
