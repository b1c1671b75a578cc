import type {
  V1ConfigMap,
  V1ContainerState,
  V1ContainerStatus,
  V1PersistentVolumeClaim,
  V1Pod,
  V1Secret,
} from '@kubernetes/client-node';
import type { AsJson, With } from '../base/json.ts';
import type { Selection } from './kube-client.ts';
import type { BuiltIn, KubeList, ResourceType } from './object.ts';

export type Secret = BuiltIn<V1Secret>;
export type ConfigMap = BuiltIn<V1ConfigMap>;
export type Claim = With<BuiltIn<V1PersistentVolumeClaim>, 'spec'>;
/** A pod. In an admission request, a new pod has no UID yet, and a Deployment's new pod has no name either. */
export type Pod = With<BuiltIn<V1Pod>, 'spec'>;
export type ContainerStatus = AsJson<V1ContainerStatus>;
export type ContainerState = AsJson<V1ContainerState>;

export interface PodLister {
  list(
    type: ResourceType<Pod>,
    selection: Selection,
    continueToken: undefined,
    signal: AbortSignal,
  ): Promise<KubeList<Pod>>;
}

export function isTerminating({ metadata }: Pod): boolean {
  return metadata.deletionTimestamp !== undefined;
}

export function isReady({ status }: Pod): boolean {
  return status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
}

/**
 * Whether Kubernetes has explicitly reported the pod as not ready. Such a pod may still respond, but Services no longer
 * route to it.
 */
export function isUnready({ status }: Pod): boolean {
  return status?.conditions?.some((each) => each.type === 'Ready' && each.status !== 'True') === true;
}

/**
 * Whether the pod is not ready only because its kubelet has stopped reporting. In that case Kubernetes marks the pod as
 * not `Ready`, but leaves `ContainersReady` and the readiness gates true. The pod's containers may still run and serve.
 */
export function isUnreported(pod: Pod): boolean {
  const holds = (type: string) => pod.status?.conditions?.find((each) => each.type === type)?.status === 'True';
  const gates = pod.spec.readinessGates?.map(({ conditionType }) => conditionType) ?? [];
  return !isReady(pod) && ['ContainersReady', ...gates].every(holds);
}

/**
 * The total number of restarts of the pod's containers. Restarts matter because they do not run the init containers
 * again, although the restarted container may find a different disk.
 */
export function restartsOf({ status }: Pod): number {
  return (status?.containerStatuses ?? []).reduce((sum, { restartCount }) => sum + (restartCount ?? 0), 0);
}

export const SECRETS: ResourceType<Secret> = coreType('secrets', 'Secret');
export const CONFIG_MAPS: ResourceType<ConfigMap> = coreType('configmaps', 'ConfigMap');
export const CLAIMS: ResourceType<Claim> = coreType('persistentvolumeclaims', 'PersistentVolumeClaim');
export const PODS: ResourceType<Pod> = coreType('pods', 'Pod');

function coreType(plural: string, kind: string): ResourceType<never> {
  return { group: '', version: 'v1', plural, kind, namespaced: true };
}
