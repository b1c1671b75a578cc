import type { V1Container, V1SecurityContext, V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import { podMarks } from '../../api/protection.ts';
import type { AsJson } from '../../base/json.ts';
import type { Pod } from '../../kube/core-objects.ts';

export {
  isReady,
  isTerminating,
  isUnready,
  isUnreported,
  type Pod,
  PODS,
  restartsOf,
} from '../../kube/core-objects.ts';

export type Container = AsJson<V1Container>;
export type SecurityContext = AsJson<V1SecurityContext>;
export type Volume = AsJson<V1Volume>;
export type VolumeMount = AsJson<V1VolumeMount>;

/** The time at which the pod's condition `Ready` last changed; NaN if the kubelet has not reported that time. */
export function readinessChangedAtMs({ status }: Pod): number {
  return Date.parse(status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? '');
}

/** The safekeeper id that a person has written into the pod's annotation, if any. */
export function statedId({ metadata }: Pod): number | undefined {
  const value = metadata.annotations?.[podMarks.id] ?? '';
  return /^\d{1,15}$/.test(value) ? Number(value) : undefined;
}

export function hasEnded({ status }: Pod): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed';
}

/** The StatefulSet or Deployment of a pod, or whatever else controls it. */
export function workloadOf({ metadata }: Pod): { readonly kind: string; readonly name: string } | undefined {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  if (owner === undefined) return undefined;
  if (owner.apiVersion !== 'apps/v1') return { kind: `${owner.kind}.${owner.apiVersion}`, name: owner.name };
  const suffix = `-${metadata.labels?.['pod-template-hash']}`;
  if (owner.kind !== 'ReplicaSet' || !owner.name.endsWith(suffix)) return owner;
  return { kind: 'Deployment', name: owner.name.slice(0, -suffix.length) };
}

/** Whether the pod belongs to a StatefulSet or Deployment, which would create the pod again from a template that the operator can read. */
export function hasTemplate(pod: Pod): boolean {
  return ['StatefulSet', 'Deployment'].includes(workloadOf(pod)?.kind ?? '');
}

/** Whether the pod cannot be scheduled because it waits for the node that has its volume. */
export function isPinned({ status }: Pod): boolean {
  return (status?.conditions ?? []).some(
    ({ type, message = '' }) => type === 'PodScheduled' && /volume.* node affinity/i.test(message),
  );
}

/**
 * The pod's *slot*: a name that stays the same when the pod is replaced. It is the Deployment's name if there is one, otherwise the pod's.
 */
export function slotOf(pod: Pod): string {
  const workload = workloadOf(pod);
  return workload?.kind === 'Deployment' ? `deployment/${workload.name}` : `pod/${pod.metadata.name}`;
}

/** The ordinal of a StatefulSet's pod. */
export function ordinalOf({ metadata }: Pod): number {
  return Number(metadata.name.split('-').at(-1));
}

/** Names pods in a message, as `pod a` or `pods a, b and 7 more`. */
export function namePods(pods: readonly Pod[]): string {
  const shown = pods.slice(0, 5).map(({ metadata }) => metadata.name);
  const more = pods.length > shown.length ? ` and ${pods.length - shown.length} more` : '';
  return `${pods.length === 1 ? 'pod' : 'pods'} ${shown.join(', ')}${more}`;
}
