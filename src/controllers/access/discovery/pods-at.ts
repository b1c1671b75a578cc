import { isIP } from 'node:net';
import { isApiError } from '../../../kube/api-error.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import { type Pod, PODS } from '../../../kube/core-objects.ts';

interface NetworkedPod extends Pod {
  readonly spec?: { readonly hostNetwork?: boolean };
}

/**
 * UIDs of the running pods that have the IP address of `url`, in all namespaces, or in `namespace` if the operator may
 * see only that one. Empty when `url` has a host name.
 */
export async function podsAt(
  client: Pick<KubeClient, 'list'>,
  namespace: string,
  url: string,
  signal: AbortSignal,
): Promise<string[]> {
  const host = new URL(url).hostname.replaceAll(/[[\]]/g, '');
  if (isIP(host) === 0) return [];
  const fieldSelector = `status.podIP=${host}`;
  const { items } = await client.list(PODS, { fieldSelector }, undefined, signal).catch((error: unknown) => {
    if (!isApiError(error, 'Forbidden')) throw error;
    return client.list(PODS, { namespace, fieldSelector }, undefined, signal);
  });
  return items.filter(hasAddress).map(({ metadata }) => metadata.uid ?? '');
}

/**
 * A pod that has ended, or whose node is lost, no longer has its address. Pods in the network of their node share its
 * address with other processes.
 */
function hasAddress({ metadata, spec, status }: NetworkedPod): boolean {
  const isReady = status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True');
  return isReady === true && metadata.deletionTimestamp === undefined && spec?.hostNetwork !== true;
}
