import { podMarks } from '../../api/protection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { isTerminating, type Pod, PODS } from '../pods/pod.ts';

// The one record of a restart under way. The operator, its webhook and `repair` all take the turn before a pod goes, because
// until the deletion nothing else shows that it is going.

/** Other webhooks may take that long before the pod is deleted. */
const TURN_MS = 30_000;

/** The UID of the pod whose turn is recorded on this one. */
export function turnOn({ metadata }: Pod, nowMs: number): string | undefined {
  const [uid, at = ''] = metadata.annotations?.[podMarks.turn]?.split(' ') ?? [];
  return Math.abs(nowMs - Date.parse(at)) < TURN_MS ? uid : undefined;
}

/** Another pod that has been allowed to go, and has not begun to yet. */
export function rivalOf(pods: readonly Pod[], pod: Pod, nowMs: number): Pod | undefined {
  const granted = pods.map((each) => turnOn(each, nowMs));
  return pods.find(
    (each) =>
      each.metadata.uid !== pod.metadata.uid && !isTerminating(each) && granted.includes(each.metadata.uid ?? ''),
  );
}

/**
 * Records that the pod may go, unless somebody else has been faster since `pods` were read. All write to the same pod, and only
 * to the version that they have read. Returns the pod as it is now.
 */
export async function takeTurn(
  client: Pick<KubeClient, 'mergePatch'>,
  pods: readonly Pod[],
  pod: Pod,
  nowMs: number,
  signal: AbortSignal,
): Promise<Pod | undefined> {
  if (rivalOf(pods, pod, nowMs) !== undefined) return undefined;
  const { metadata } = pods.reduce((first, each) => (each.metadata.name < first.metadata.name ? each : first), pod);
  const annotations = { [podMarks.turn]: `${pod.metadata.uid} ${formatTimestamp(nowMs)}` };
  const patch = { metadata: { resourceVersion: metadata.resourceVersion, annotations } };
  try {
    const written = await client.mergePatch(PODS, metadata, patch, signal);
    return written.metadata.uid === pod.metadata.uid ? written : pod;
  } catch (error) {
    if (isApiError(error, 'Conflict') || isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}
