import type { PodEvent } from '../../api/protection.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { EVENTS } from '../../kube/reporting/events.ts';
import { isApiError } from '../../kube/api-error.ts';

/**
 * After the operator has evicted a pod, looks for an event which says that a policy or a webhook has denied the pod's replacement. Returns
 * the event's message.
 */
export async function readRefusedCreation(
  client: Pick<KubeClient, 'list'>,
  namespace: string,
  { pod, at }: PodEvent,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const { items } = await client.list(EVENTS, { namespace, fieldSelector: 'reason=FailedCreate' }, undefined, signal);
    // Compare the names without the ReplicaSet's hash, because a Deployment may create the replacement pod through another ReplicaSet.
    const isOwner = ({ kind, name }: { readonly kind: string; readonly name: string }) =>
      kind === 'ReplicaSet' ? withoutSuffix(name) === withoutSuffix(withoutSuffix(pod)) : name === withoutSuffix(pod);
    return items.findLast(
      ({ involvedObject, lastTimestamp, message }) =>
        isOwner(involvedObject) && Date.parse(lastTimestamp) >= Date.parse(at) && /denied/.test(message),
    )?.message;
  } catch (error) {
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  }
}

function withoutSuffix(name: string): string {
  return name.replace(/-[^-]*$/, '');
}
