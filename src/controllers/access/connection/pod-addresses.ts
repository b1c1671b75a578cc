import { lookup } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';

/**
 * Resolves the host names of pods. DNS servers cache a response for up to half a minute, so the name of a replaced pod
 * has its old address for that long. Once DNS has returned the same address as the API server for a name, the API
 * server is used for it. Other names, for example of a load balancer, are left to DNS.
 */
export class PodAddresses {
  private addresses: ReadonlyMap<string, string> = new Map();
  /** Stays while a pod has no address, because its successor gets another one. Pods that keep their name are few. */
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
