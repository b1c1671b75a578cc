import { podMarks } from '../../api/protection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { isTerminating, type Pod, PODS } from '../pods/pod.ts';

// The *turn* is a lock that lets only one pod be stopped at a time. It is stored in a pod's annotation. The operator, its webhook and
// `repair` each take the lock before they remove a pod. Without it they could not see that one of the others is about to remove another
// pod.

/**
 * How long the lock stays valid. It must last until the pod's deletion is accepted, and other admission webhooks can delay a deletion by
 * this long.
 */
const TURN_MS = 30_000;

/**
 * The UID of the pod that has the turn, and then the UIDs of the pods that are deleted with it. Empty unless this pod's
 * annotation holds a valid turn.
 */
export function turnOn({ metadata }: Pod, nowMs: number): string[] {
  const [uid = '', at = '', ...companions] = metadata.annotations?.[podMarks.turn]?.split(' ') ?? [];
  return Math.abs(nowMs - Date.parse(at)) < TURN_MS ? [uid, ...companions] : [];
}

/** Another pod that has the turn, and is not terminating yet. */
export function rivalOf(pods: readonly Pod[], pod: Pod, nowMs: number): Pod | undefined {
  const granted = pods.map((each) => turnOn(each, nowMs)[0]);
  return pods.find(
    (each) =>
      each.metadata.uid !== pod.metadata.uid && !isTerminating(each) && granted.includes(each.metadata.uid ?? ''),
  );
}

/** Takes the turn for the pod, and returns the pod as it is now; undefined if somebody else was faster. */
export async function takeTurn(
  client: Pick<KubeClient, 'mergePatch'>,
  pods: readonly Pod[],
  pod: Pod,
  nowMs: number,
  signal: AbortSignal,
): Promise<Pod | undefined> {
  return (await takeTurnFor(client, pods, [pod], nowMs, signal))[0];
}

/**
 * Takes the turn for several pods that are deleted together. Returns the pods as they are now, or none if somebody else
 * was faster. Only the first of them holds the lock. That is enough, because once that pod is terminating, the gate
 * lets nobody else remove a pod.
 *
 * The annotation works as a lock because everybody writes it to the same pod, the first by name, and only if that pod
 * is unchanged since it was read.
 */
export async function takeTurnFor(
  client: Pick<KubeClient, 'mergePatch'>,
  pods: readonly Pod[],
  group: readonly Pod[],
  nowMs: number,
  signal: AbortSignal,
): Promise<Pod[]> {
  const [pod, ...companions] = group;
  if (pod === undefined || rivalOf(pods, pod, nowMs) !== undefined) return [];
  const { metadata } = pods.reduce((first, each) => (each.metadata.name < first.metadata.name ? each : first), pod);
  const turn = [pod.metadata.uid, formatTimestamp(nowMs), ...companions.map((each) => each.metadata.uid)];
  const annotations = { [podMarks.turn]: turn.join(' ') };
  const patch = { metadata: { resourceVersion: metadata.resourceVersion, annotations } };
  try {
    const written = await client.mergePatch(PODS, metadata, patch, signal);
    return group.map((each) => (each.metadata.uid === written.metadata.uid ? written : each));
  } catch (error) {
    if (isApiError(error, 'Conflict') || isApiError(error, 'NotFound')) return [];
    throw error;
  }
}
