import { untilAborted } from '../base/deadline.ts';
import { limits } from '../base/limits.ts';
import { HttpClient } from '../http/client.ts';
import type { HttpConnections, OpenHttp } from '../http/renewable-client.ts';
import type { AccessSource, KubeAccess } from './access/kube-access.ts';

/**
 * The connection pools for one set of credentials. Watches have a separate pool, because they stay open and would use
 * up the connections for other requests.
 */
export interface KubeConnection {
  readonly access: KubeAccess;
  readonly calls: HttpConnections;
  readonly watches: HttpConnections;
}

/** The connections to one API server. They are replaced when its address or TLS settings change. */
export class KubeConnections implements AsyncDisposable {
  private readonly access: AccessSource;
  private readonly openHttp: OpenHttp;
  private current: KubeConnection | undefined;

  constructor(access: AccessSource, openHttp: OpenHttp = (options) => new HttpClient(options)) {
    this.access = access;
    this.openHttp = openHttp;
  }

  /** Sends a request, and after a 401 once more with credentials that were read again. */
  async send<R extends { readonly status: number }>(
    request: (connection: KubeConnection) => Promise<R>,
    signal: AbortSignal,
  ): Promise<R> {
    const connection = await this.connectionFor(await untilAborted(this.access.current(), signal));
    const response = await request(connection);
    if (response.status !== 401) return response;
    const renewed = await untilAborted(this.access.refresh(connection.access), signal);
    return await request(await this.connectionFor(renewed));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const last = this.current;
    this.current = undefined;
    await close(last);
  }

  /**
   * Returns the connections for `access`. If only the token has changed, the old connections are kept. If the server,
   * the proxy or the TLS settings have changed, new connections are opened, and requests on the old ones are aborted.
   */
  private async connectionFor(access: KubeAccess): Promise<KubeConnection> {
    const last = this.current;
    if (last?.access === access) return last;
    const connection =
      last !== undefined && sameEndpoint(last.access, access) ? { ...last, access } : open(access, this.openHttp);
    this.current = connection;
    if (last !== undefined && last.calls !== connection.calls) await close(last);
    return connection;
  }
}

function sameEndpoint(a: KubeAccess, b: KubeAccess): boolean {
  return a.server === b.server && a.proxy === b.proxy && JSON.stringify(a.tls) === JSON.stringify(b.tls);
}

function open(access: KubeAccess, openHttp: OpenHttp): KubeConnection {
  const { ca, cert, key, serverName, verify } = access.tls;
  const tls = {
    tlsVerify: verify,
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined || key === undefined ? {} : { clientCertificate: { cert, key } }),
    ...(serverName === undefined ? {} : { serverName }),
    ...(access.proxy === undefined ? {} : { proxy: new URL(access.proxy) }),
  };
  return {
    access,
    calls: openHttp({ ...tls, connectionsPerHostMax: limits.kubeConnectionsMax }),
    watches: openHttp({ ...tls, connectionsPerHostMax: limits.kubeWatchesMax }),
  };
}

async function close(connection: KubeConnection | undefined): Promise<void> {
  await Promise.all([connection?.calls[Symbol.asyncDispose](), connection?.watches[Symbol.asyncDispose]()]);
}
