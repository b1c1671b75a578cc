import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import { unlessMissing } from '../api-calls.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { findRestore, readsRoster } from '../pods/layout.ts';
import { type Pod, workloadOf } from '../pods/pod.ts';

export interface Workload extends KubeObject {
  readonly spec: {
    readonly replicas?: number;
    readonly minReadySeconds?: number;
    readonly ordinals?: { readonly start?: number };
    readonly updateStrategy?: { readonly type: string; readonly rollingUpdate?: { readonly partition?: number } };
    readonly strategy?: { readonly type: string; readonly rollingUpdate?: { readonly maxSurge?: number | string } };
    readonly template: Pick<Pod, 'spec'>;
  };
  readonly status?: { readonly observedGeneration?: number; readonly updateRevision?: string };
}

/**
 * What a pod's workload wants of it. `Pending`: its controller has not read the last change. `Released`: it is scaled away,
 * or has no StatefulSet or Deployment. `Surging`: a rollout starts a second pod beside it, which cannot be guarded.
 * `Unproven`: it is current, but has not been ready for `minReadySeconds`.
 */
export type RolloutState = 'Current' | 'Unproven' | 'Outdated' | 'Pending' | 'Released' | 'Surging';

export function workloadType(kind: string): ResourceType<Workload> {
  return { group: 'apps', version: 'v1', plural: `${kind.toLowerCase()}s`, kind, namespaced: true };
}

type Reader = Pick<KubeClient, 'get'>;

/** Reads each workload once. */
function workloadReader(client: Reader, namespace: string, signal: AbortSignal) {
  const known = new Map<string, Workload | undefined>();
  const read = async (kind: string, name: string) => {
    const key = `${kind}/${name}`;
    if (!known.has(key))
      known.set(key, await unlessMissing(client.get(workloadType(kind), { namespace, name }, signal)));
    return known.get(key);
  };
  const readOwner = async (pod: Pod) => {
    const { kind = '', name = '' } = workloadOf(pod) ?? {};
    return kind === 'StatefulSet' || kind === 'Deployment' ? await read(kind, name) : undefined;
  };
  return { read, readOwner };
}

export async function readRolloutStates(
  client: Reader,
  namespace: string,
  pods: readonly Pod[],
  nowMs: number,
  signal: AbortSignal,
): Promise<Map<Pod, RolloutState>> {
  const { read, readOwner } = workloadReader(client, namespace, signal);
  const rolloutStates = new Map<Pod, RolloutState>();
  for (const pod of pods) {
    const workload = await readOwner(pod);
    const setName = `${workload?.metadata.name}-${pod.metadata.labels?.['pod-template-hash']}`;
    const replicaSet = workloadOf(pod)?.kind === 'Deployment' ? await read('ReplicaSet', setName) : undefined;
    const state = rolloutStateOf(pod, workload, replicaSet);
    const readyAt = pod.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? '';
    const isYoung = Math.abs(nowMs - Date.parse(readyAt)) < (workload?.spec.minReadySeconds ?? 0) * 1_000;
    rolloutStates.set(pod, state === 'Current' && isYoung ? 'Unproven' : state);
  }
  return rolloutStates;
}

/** Pods whose `restore` came from the webhook, while their successors would get none. */
export async function findLosingRestore(
  client: Reader,
  { spec, namespace, pods }: ClusterView,
  signal: AbortSignal,
): Promise<Pod[]> {
  const { readOwner } = workloadReader(client, namespace, signal);
  const losing: Pod[] = [];
  for (const pod of spec.protection?.injectRestore === true ? [] : pods.filter(readsRoster)) {
    const template = (await readOwner(pod))?.spec.template;
    if (template !== undefined && findRestore({ ...pod, spec: template.spec }) === undefined) losing.push(pod);
  }
  return losing;
}

export function rolloutStateOf({ metadata }: Pod, workload: Workload | undefined, replicaSet?: Workload): RolloutState {
  if (workload === undefined || workload.metadata.deletionTimestamp !== undefined) return 'Released';
  const { replicas = 1, ordinals, updateStrategy, strategy } = workload.spec;
  const isPending = workload.status?.observedGeneration !== workload.metadata.generation;
  if (workload.kind === 'Deployment') {
    if (replicas === 0 || replicaSet === undefined) return 'Released';
    const surges = strategy?.type !== 'Recreate' && Number.parseInt(`${strategy?.rollingUpdate?.maxSurge}`, 10) !== 0;
    if (surges || replicas > 1) return 'Surging';
    if (replicaSet.spec.replicas === 0) return 'Outdated';
    return isPending ? 'Pending' : 'Current';
  }
  const index = Number(metadata.name.split('-').at(-1)) - (ordinals?.start ?? 0);
  if (index < 0 || index >= replicas) return 'Released';
  if (isPending) return 'Pending';
  if (updateStrategy?.type === 'OnDelete' || index < (updateStrategy?.rollingUpdate?.partition ?? 0)) return 'Current';
  return metadata.labels?.['controller-revision-hash'] === workload.status?.updateRevision ? 'Current' : 'Outdated';
}
