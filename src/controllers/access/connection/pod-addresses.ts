import { lookup } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { PODS } from '../../../kube/core-objects.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';

/** The DNS name of a StatefulSet's pod: `pod.service.namespace.svc`, with or without the cluster's domain. */
const POD_HOST = /^(?<pod>[^.]+)\.[^.]+\.(?<namespace>[^.]+)\.svc(?:\.|$)/;
const POD_NAME_LABEL = 'statefulset.kubernetes.io/pod-name';

/** A pod whose DNS name appears in a safekeeper's URL. `uid` is undefined if the pod does not exist now. */
export interface NamedPod {
  readonly url: string;
  readonly name: string;
  readonly uid: string | undefined;
  readonly ip: string | undefined;
  readonly node?: string | undefined;
}

/** The pod of this namespace that a URL names, if it names one. */
export function podNameOf(url: string, namespace: string | undefined): string | undefined {
  const groups = URL.canParse(url) ? POD_HOST.exec(new URL(url).hostname)?.groups : undefined;
  return groups?.['namespace'] === namespace ? groups?.['pod'] : undefined;
}

/** The pods of this namespace whose DNS names appear in the URLs of `spec.safekeepers`. */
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
    const { metadata, spec, status } = pods.get(name) ?? {};
    return { url, name, uid: metadata?.uid, ip: status?.podIP, node: spec?.nodeName };
  });
}

/**
 * Resolves the host names of pods, where possible with the pod addresses that the API server reports. DNS alone is too slow: it caches a
 * response for up to half a minute, and for that long returns the old address of a pod that was replaced.
 *
 * Each name is first resolved by DNS. Once DNS has returned the pod's own address, the name is known to belong to that pod. From then on
 * the address comes from the API server. Other names, for example of a load balancer, are always left to DNS.
 */
export class PodAddresses {
  private addresses: ReadonlyMap<string, string> = new Map();
  /**
   * The host names that are known to belong to a pod, because DNS has once resolved the name to that pod's IP address. Names are never
   * removed. So when the pod is replaced, the new pod's address is used at once, without waiting for DNS. The set stays small, because only
   * a few pods have a stable name.
   */
  private readonly proven = new Set<string>();
  private readonly askDns: LookupFunction;

  constructor(askDns: LookupFunction = lookup) {
    this.askDns = askDns;
  }

  update(pods: readonly { readonly url: string | undefined; readonly ip?: string | undefined }[]): void {
    this.addresses = new Map(
      pods.flatMap(({ url, ip }) => (url === undefined || ip === undefined ? [] : [[new URL(url).hostname, ip]])),
    );
  }

  readonly lookup: LookupFunction = (hostname, options, callback) => {
    const address = this.addresses.get(hostname);
    if (address === undefined) return this.askDns(hostname, options, callback);
    if (this.proven.has(hostname)) {
      const family = isIP(address);
      if (options.all === true) callback(null, [{ address, family }]);
      else callback(null, address, family);
      return;
    }
    this.askDns(hostname, options, (error, found, family) => {
      if (error === null) {
        const all = typeof found === 'string' ? [found] : found.map((each) => each.address);
        if (all.includes(address)) this.proven.add(hostname);
      }
      callback(error, found, family);
    });
  };
}
