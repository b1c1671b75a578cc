import type { KubeClient } from '../../../kube/kube-client.ts';
import { PODS } from '../../../kube/core-objects.ts';

/** The DNS name of a StatefulSet's pod: `pod.service.namespace.svc`, with or without the cluster's domain. */
const POD_HOST = /^(?<pod>[^.]+)\.[^.]+\.(?<namespace>[^.]+)\.svc(?:\.|$)/;
const POD_NAME_LABEL = 'statefulset.kubernetes.io/pod-name';

/** A pod that a safekeeper's URL names. Without `uid` it does not exist now. */
export interface NamedPod {
  readonly url: string;
  readonly name: string;
  readonly uid: string | undefined;
  readonly ip: string | undefined;
}

/** The pod of this namespace that a URL names, if it names one. */
export function podNameOf(url: string, namespace: string | undefined): string | undefined {
  const groups = URL.canParse(url) ? POD_HOST.exec(new URL(url).hostname)?.groups : undefined;
  return groups?.['namespace'] === namespace ? groups?.['pod'] : undefined;
}

/** The pods of this namespace that listed safekeepers have as their address. */
export async function listNamedPods(
  client: Pick<KubeClient, 'list'>,
  namespace: string,
  urls: readonly string[],
  signal: AbortSignal,
): Promise<readonly NamedPod[]> {
  const named = urls.flatMap((url) => {
    const name = podNameOf(url, namespace);
    return name === undefined ? [] : [{ url, name }];
  });
  if (named.length === 0) return [];
  const labelSelector = `${POD_NAME_LABEL} in (${named.map(({ name }) => name).join(',')})`;
  const { items } = await client.list(PODS, { namespace, labelSelector }, undefined, signal);
  const pods = new Map(items.map((pod) => [pod.metadata.name, pod]));
  return named.map(({ url, name }) => {
    const { metadata, status } = pods.get(name) ?? {};
    return { url, name, uid: metadata?.uid, ip: status?.podIP };
  });
}
