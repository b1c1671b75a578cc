import type { V1DeploymentSpec, V1StatefulSetSpec, V1StatefulSetStatus } from '@kubernetes/client-node';
import type { AsJson } from '../../base/json.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import { unlessMissing } from '../api-calls.ts';
import { hasTemplate, isReady, ordinalOf, type Pod, workloadOf } from './pod.ts';

/**
 * A StatefulSet, a Deployment or a ReplicaSet. The type combines the fields of all three kinds, although a real object has only the fields
 * of its own kind.
 */
export type Workload = KubeObject & {
  readonly spec: Partial<AsJson<V1StatefulSetSpec & V1DeploymentSpec>> & { readonly template: Pick<Pod, 'spec'> };
  readonly status?: AsJson<V1StatefulSetStatus>;
};

/** The StatefulSet or Deployment of each pod that has one. */
export type Owners = ReadonlyMap<Pod, { readonly workload: Workload; readonly replicaSet?: Workload | undefined }>;

export function workloadType(kind: string): ResourceType<Workload> {
  return { group: 'apps', version: 'v1', plural: `${kind.toLowerCase()}s`, kind, namespaced: true };
}

/**
 * Whether the pod named by `slot`, such as `pod/sk-2`, has a higher ordinal than `pod` in the same `OrderedReady` StatefulSet. If so, it
 * cannot be created until `pod` is ready.
 */
export function comesAfter(slot: string | undefined, pod: Pod, workload: Workload | undefined): boolean {
  if (workload?.spec.podManagementPolicy !== 'OrderedReady') return false;
  const [, set, ordinal] = /^pod\/(.+)-(\d+)$/.exec(slot ?? '') ?? [];
  return set === workload.metadata.name && Number(ordinal) > ordinalOf(pod);
}

/**
 * Whether a pod with a higher ordinal than `pod` is missing from an `OrderedReady` StatefulSet. The StatefulSet does not create the missing
 * pod until `pod` is ready.
 */
export function holdsBackAnother(pod: Pod, pods: readonly Pod[], workload: Workload | undefined): boolean {
  if (workload?.spec.podManagementPolicy !== 'OrderedReady') return false;
  const { replicas = 1, ordinals } = workload.spec;
  const later = pods.filter(({ metadata }) => comesAfter(`pod/${metadata.name}`, pod, workload));
  return later.length < (ordinals?.start ?? 0) + replicas - ordinalOf(pod) - 1;
}

/**
 * The name of a pod that has a lower ordinal than `pod` and is not ready. An `OrderedReady` StatefulSet would wait for that pod before
 * creating `pod` again.
 */
export function awaitedBefore(pod: Pod, pods: readonly Pod[], workload: Workload | undefined): string | undefined {
  if (workload?.spec.podManagementPolicy !== 'OrderedReady') return undefined;
  const earlier = pods.filter(
    (other) =>
      comesAfter(`pod/${pod.metadata.name}`, other, workload) &&
      other.metadata.name.startsWith(`${workload.metadata.name}-`),
  );
  return earlier.find((other) => !isReady(other))?.metadata.name;
}

function replicaSetName(pod: Pod): string {
  return `${workloadOf(pod)?.name}-${pod.metadata.labels?.['pod-template-hash']}`;
}

/** Selects the objects that `readOwners` reads. */
export function selectOwners(namespace: string, pods: readonly Pod[]) {
  const select = (kind: string, name: string) => ({
    type: workloadType(kind),
    namespace,
    fieldSelector: `metadata.name=${name}`,
  });
  return pods.filter(hasTemplate).flatMap((pod) => {
    const { kind = '', name = '' } = workloadOf(pod) ?? {};
    return [select(kind, name), ...(kind === 'Deployment' ? [select('ReplicaSet', replicaSetName(pod))] : [])];
  });
}

/** Reads the workload of each pod. A workload with several pods is read only once. */
export async function readOwners(
  client: Pick<KubeClient, 'get'>,
  namespace: string,
  pods: readonly Pod[],
  signal: AbortSignal,
): Promise<Owners> {
  const known = new Map<string, Workload | undefined>();
  const read = async (kind: string, name: string) => {
    const key = `${kind}/${name}`;
    if (!known.has(key))
      known.set(key, await unlessMissing(client.get(workloadType(kind), { namespace, name }, signal)));
    return known.get(key);
  };
  const owners = new Map<Pod, { workload: Workload; replicaSet: Workload | undefined }>();
  for (const pod of pods.filter(hasTemplate)) {
    const { kind = '', name = '' } = workloadOf(pod) ?? {};
    const workload = await read(kind, name);
    const replicaSet = kind === 'Deployment' ? await read('ReplicaSet', replicaSetName(pod)) : undefined;
    if (workload !== undefined) owners.set(pod, { workload, replicaSet });
  }
  return owners;
}
