import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import { unlessMissing } from '../api-calls.ts';
import { type Pod, workloadOf } from '../pods/pod.ts';

export interface Workload extends KubeObject {
  readonly spec: {
    readonly replicas?: number;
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
 */
export type RolloutState = 'Current' | 'Outdated' | 'Pending' | 'Released' | 'Surging';

export function workloadType(kind: string): ResourceType<Workload> {
  return { group: 'apps', version: 'v1', plural: `${kind.toLowerCase()}s`, kind, namespaced: true };
}

export async function readRolloutStates(
  client: Pick<KubeClient, 'get'>,
  namespace: string,
  pods: readonly Pod[],
  signal: AbortSignal,
): Promise<Map<Pod, RolloutState>> {
  const known = new Map<string, Workload | undefined>();
  const read = async (kind: string, name: string) => {
    const key = `${kind}/${name}`;
    if (!known.has(key))
      known.set(key, await unlessMissing(client.get(workloadType(kind), { namespace, name }, signal)));
    return known.get(key);
  };
  const rolloutStates = new Map<Pod, RolloutState>();
  for (const pod of pods) {
    const { kind = '', name = '' } = workloadOf(pod) ?? {};
    const workload = kind === 'StatefulSet' || kind === 'Deployment' ? await read(kind, name) : undefined;
    const hash = pod.metadata.labels?.['pod-template-hash'];
    rolloutStates.set(
      pod,
      rolloutStateOf(pod, workload, kind === 'Deployment' ? await read('ReplicaSet', `${name}-${hash}`) : undefined),
    );
  }
  return rolloutStates;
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
