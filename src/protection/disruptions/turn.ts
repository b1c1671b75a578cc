import { podMarks } from '../../api/protection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { isTerminating, type Pod, PODS } from '../pods/pod.ts';

// The *turn* is a lock that lets only one pod be stopped at a time. The lock is stored in a pod's annotation. The operator, its webhook and
// the command `repair` each take the lock before they remove a pod. Without the lock, two of them could each remove a different pod at the
// same moment.

/**
 * A caller takes a lock before it removes a safekeeper pod. The lock expires after this time. It must last until the API server has
 * accepted the pod's deletion, which other admission webhooks can delay by this long.
 */
const TURN_MS = 30_000;

/**
 * Returns the UIDs of the pods that somebody has got permission to remove, main pod first. That permission is a lock, stored as an
 * annotation on one of the cluster's pods, which need not be among those to remove. Empty if the given pod does not carry the lock, or if
 * the lock has expired.
 */
export function turnOn({ metadata }: Pod, nowMs: number): string[] {
  const [uid = '', at = '', ...companions] = metadata.annotations?.[podMarks.turn]?.split(' ') ?? [];
  return Math.abs(nowMs - Date.parse(at)) < TURN_MS ? [uid, ...companions] : [];
}

/** Another pod that is about to be removed: somebody has taken the lock for its removal, but the pod is not terminating yet. */
export function rivalOf(pods: readonly Pod[], pod: Pod, nowMs: number): Pod | undefined {
  const granted = pods.map((each) => turnOn(each, nowMs)[0]);
  return pods.find(
    (each) =>
      each.metadata.uid !== pod.metadata.uid && !isTerminating(each) && granted.includes(each.metadata.uid ?? ''),
  );
}

/** Takes the lock that allows removing this pod. Returns the pod as it is now, or undefined if somebody else was faster. */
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
 * Takes the lock that allows removing the pods in `group` together. Returns those pods as they are now, or no pods if somebody else took
 * the lock first. Once the group's first pod is terminating, the lock no longer counts, because the rules in gate.ts then forbid other
 * removals.
 *
 * The lock is an annotation on the cluster's alphabetically first pod. Writing the annotation succeeds only if that pod is unchanged since
 * the caller read it. So if two callers try at the same time, only one gets the lock.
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
