import type { ResourceType } from '../../kube/object.ts';
import { type Pod as PodWithStatus, PODS as CORE_PODS } from '../../kube/core-objects.ts';

export interface SecurityContext {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly runAsNonRoot?: boolean;
  readonly capabilities?: { readonly drop?: readonly string[] };
}

export interface VolumeMount {
  readonly name: string;
  readonly mountPath: string;
  readonly subPath?: string;
  readonly subPathExpr?: string;
  readonly readOnly?: boolean;
}

export interface Container {
  readonly name: string;
  readonly image?: string;
  readonly imagePullPolicy?: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: ReadonlyArray<{ readonly name: string; readonly value?: string; readonly valueFrom?: object }>;
  readonly ports?: ReadonlyArray<{ readonly name?: string; readonly containerPort: number }>;
  readonly volumeMounts?: readonly VolumeMount[];
  readonly resources?: object;
  readonly securityContext?: SecurityContext;
}

export interface Volume {
  readonly name: string;
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly secret?: {
    readonly secretName: string;
    readonly items?: ReadonlyArray<{ readonly key: string; readonly path: string }>;
  };
  readonly emptyDir?: object;
  readonly ephemeral?: object;
  readonly projected?: object;
}

/** At admission a pod has no UID, and that of a Deployment has no name. */
export interface Pod extends PodWithStatus {
  readonly spec: {
    readonly nodeName?: string;
    readonly subdomain?: string;
    readonly serviceAccountName?: string;
    readonly imagePullSecrets?: ReadonlyArray<{ readonly name: string }>;
    readonly containers: readonly Container[];
    readonly initContainers?: readonly Container[];
    readonly volumes?: readonly Volume[];
    readonly securityContext?: SecurityContext;
  };
}

export const PODS = CORE_PODS as ResourceType<Pod>;

export { isReady, isTerminating, restartsOf } from '../../kube/core-objects.ts';

/** Since when the pod has been ready, or not; NaN when the kubelet has not said. */
export function readinessChangedAtMs({ status }: Pod): number {
  return Date.parse(status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? '');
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

/** Whether a controller creates it again, from a template that can be read. */
export function hasTemplate(pod: Pod): boolean {
  return ['StatefulSet', 'Deployment'].includes(workloadOf(pod)?.kind ?? '');
}

/** What a pod has in common with its successor. */
export function slotOf(pod: Pod): string {
  const workload = workloadOf(pod);
  return workload?.kind === 'Deployment' ? `deployment/${workload.name}` : `pod/${pod.metadata.name}`;
}

/** `pod a` or `pods a, b and 7 more`. */
export function namePods(pods: readonly Pod[]): string {
  const shown = pods.slice(0, 5).map(({ metadata }) => metadata.name);
  const more = pods.length > shown.length ? ` and ${pods.length - shown.length} more` : '';
  return `${pods.length === 1 ? 'pod' : 'pods'} ${shown.join(', ')}${more}`;
}
