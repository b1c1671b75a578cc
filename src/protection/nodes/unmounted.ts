import { isReady, isTerminating, type Pod, readinessChangedAtMs } from '../pods/pod.ts';

// Detects that a pod's volume cannot be mounted. The pod's status does not report such a failure. But the kubelet starts containers only
// after it has mounted all volumes, so the sign of the failure is that none of the pod's containers starts.

/** How long a kubelet waits for a pod's volumes to be mounted, before it reports the first failure. */
export const MOUNT_TIMEOUT_MS = 2 * 60_000;

const BEFORE_ANY_ATTEMPT: ReadonlySet<string | undefined> = new Set([
  undefined,
  'ContainerCreating',
  'PodInitializing',
]);

/**
 * Whether the kubelet has tried to start one of the pod's containers, and so has mounted the volumes. A container that has ended counts
 * only if it started at `sinceMs` or later.
 */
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
