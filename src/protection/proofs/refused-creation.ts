import type { PodEvent } from '../../api/protection.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { EVENTS } from '../../kube/reporting/events.ts';
import { isApiError } from '../../kube/api-error.ts';

/**
 * The event of a controller that could not replace an evicted pod, because a policy or a webhook denied the new one.
 */
export async function readRefusedCreation(
  client: Pick<KubeClient, 'list'>,
  namespace: string,
  { pod, at }: PodEvent,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const { items } = await client.list(EVENTS, { namespace, fieldSelector: 'reason=FailedCreate' }, undefined, signal);
    // Compare the names without the ReplicaSet's hash, because a Deployment may create the next pod through another
    // ReplicaSet.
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
