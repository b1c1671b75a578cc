import { isReady, isTerminating, type Pod, readinessChangedAtMs } from '../pods/pod.ts';

// Infers that a pod's volume cannot be mounted, which a pod's status does not say. The sign is that no container
// starts, because the kubelet mounts all volumes first.

/** How long a kubelet waits for a pod's volumes to be mounted, before it reports the first failure. */
export const MOUNT_TIMEOUT_MS = 2 * 60_000;

const BEFORE_ANY_ATTEMPT: ReadonlySet<string | undefined> = new Set([
  undefined,
  'ContainerCreating',
  'PodInitializing',
]);

/** Whether the kubelet has tried to start one of the pod's containers, and so has mounted the volumes. */
export function hasMounted({ status }: Pod, sinceMs: number): boolean {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].some(
    ({ state = {} }) =>
      state.running !== undefined ||
      !BEFORE_ANY_ATTEMPT.has(state.waiting?.reason) ||
      Date.parse(state.terminated?.startedAt ?? '') >= sinceMs,
  );
}

/** Since when the pod has been waiting to be scheduled, or for its first container to start. NaN if the pod waits for neither. */
export function unmountedSinceMs(pod: Pod): number {
  const { metadata, status } = pod;
  const changedMs = readinessChangedAtMs(pod);
  const sinceMs = Number.isNaN(changedMs) ? Date.parse(metadata.creationTimestamp ?? '') : changedMs;
  const isReported = status?.phase === 'Pending' || status?.containerStatuses !== undefined;
  const isWaiting = isReported && !isReady(pod) && !isTerminating(pod);
  return isWaiting && !hasMounted(pod, sinceMs) ? sinceMs : Number.NaN;
}
