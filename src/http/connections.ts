import type { LookupFunction, Socket } from 'node:net';
import { createSecureContext, type SecureContext } from 'node:tls';
import { callbackify } from 'node:util';
import { Agent, buildConnector, type Dispatcher, ProxyAgent } from 'undici';
import type { Abortable } from '../base/deadline.ts';
import { limits } from '../base/limits.ts';
import { normalizePem } from './pem.ts';
import { lookupWithout, refuse, type RefusesAddress } from './addresses.ts';
import type { Reloaded } from './reloaded.ts';
import { isStaleConnection } from './connection-errors.ts';
import { defaultSecureContext, trustedCas } from './system-cas.ts';
import type { ClientTls } from './tls.ts';

export interface ConnectionOptions {
  /** PEM. */
  readonly ca?: string;
  readonly clientCertificate?: { readonly cert: string; readonly key: string };
  readonly serverName?: string;
  /** Read before each new connection; overrides `ca` and `clientCertificate`. */
  readonly tls?: Reloaded<ClientTls>;
  /** False accepts any certificate. Use it only if the user has asked for that with `insecure-skip-tls-verify`. */
  readonly tlsVerify?: boolean;
  /** Checks the IP address of every new connection. With a proxy there is no check, and the proxy decides. */
  readonly refuses?: RefusesAddress;
  /** Proxy for all requests except downloads over plain HTTP. */
  readonly proxy?: URL;
  /** Resolves host names instead of the system. */
  readonly lookup?: LookupFunction;
  /** Called with each new pooled connection, unless there is a proxy. It must not consume data from the socket. */
  readonly onPooled?: (socket: Socket) => void;
}

/**
 * HTTP/2 is turned off. Downloads parse HTTP/1.1 from the socket themselves. And with HTTP/2, the limit on connections
 * would no longer limit the number of concurrent requests.
 */
const ONLY_HTTP_1 = { allowH2: false };

const COMMON = {
  ...ONLY_HTTP_1,
  pipelining: 1,
  // Turn off undici's timeouts, because we have our own. The response to a pull may come only after the whole copy.
  headersTimeout: 0,
  bodyTimeout: 0,
};

/** Only these requests are safe to repeat. The server may have acted on any other one, even if no response came. */
const SAFE_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD']);

/** The connections of one client to all servers. */
export class Connections {
  private readonly dispatcher: Dispatcher;
  private readonly connect: buildConnector.connector;

  constructor(options: ConnectionOptions, connectionsMax: number | undefined) {
    const common = { ...COMMON, ...(connectionsMax === undefined ? {} : { connections: connectionsMax }) };
    const connect = createConnector(options);
    this.connect = connect;
    this.dispatcher =
      options.proxy === undefined
        ? new Agent({ ...common, connect: reporting(connect, options.onPooled) })
        : openProxy(options, options.proxy, common);
  }

  /** Sends a request. A GET or HEAD is repeated if its pooled connection turns out to be closed. */
  async send<Answer>(
    method: string,
    request: (dispatcher: Dispatcher) => Promise<Answer>,
    signal: Abortable,
  ): Promise<Answer> {
    for (let tries = 1; ; tries++) {
      try {
        return await request(this.dispatcher);
      } catch (error) {
        const isRepeatable = SAFE_METHODS.has(method) && isStaleConnection(error);
        if (!isRepeatable || signal.aborted || tries > limits.staleConnectionRetriesMax) throw error;
      }
    }
  }

  /** Starts TLS on an open connection to `hostname`, with the settings of HTTPS. */
  secure(httpSocket: Socket, { host, port }: URL, hostname: string): Promise<Socket> {
    return new Promise((resolve, reject) =>
      this.connect({ protocol: 'https:', host, hostname, port, httpSocket }, (error, socket) =>
        error === null ? resolve(socket) : reject(error),
      ),
    );
  }

  /** Refuses new requests, and resolves when the running ones have ended and the connections are closed. */
  async close(): Promise<void> {
    await this.dispatcher.close();
  }

  /** Aborts running requests. */
  async destroy(): Promise<void> {
    await this.dispatcher.destroy();
  }
}

function reporting(
  connect: buildConnector.connector,
  onPooled: ConnectionOptions['onPooled'],
): buildConnector.connector {
  if (onPooled === undefined) return connect;
  return (target, callback) =>
    connect(target, (...result) => {
      if (result[0] === null) onPooled(result[1]);
      callback(...result);
    });
}

function openProxy(options: ConnectionOptions, proxy: URL, common: typeof COMMON): Dispatcher {
  const timeout = limits.probeTimeoutMs;
  return new ProxyAgent({
    ...common,
    uri: proxy.href,
    // Send plain HTTP requests directly to the proxy, because it may refuse a CONNECT tunnel for them.
    proxyTunnel: false,
    proxyTls: {
      ...ONLY_HTTP_1,
      timeout,
      ...(proxy.protocol === 'https:' ? { secureContext: defaultSecureContext() } : {}),
    },
    requestTls: { ...ONLY_HTTP_1, timeout, secureContext: secureContextOf(options), ...verificationOf(options) },
  });
}

/** Opens connections with the current TLS settings. Existing connections keep theirs. */
function createConnector(options: ConnectionOptions): buildConnector.connector {
  const { tls } = options;
  if (tls === undefined) return connectWith(options, options);
  let known: { readonly tls: ClientTls; readonly connect: buildConnector.connector } | undefined;
  const connector = callbackify(async () => {
    const next = await tls.current();
    if (known?.tls !== next) known = { tls: next, connect: connectWith(options, next) };
    return known.connect;
  });
  return (target, callback) =>
    connector((error: Error | null, connect) => {
      if (error === null) connect(target, callback);
      else callback(error, null);
    });
}

function connectWith(options: ConnectionOptions, tls: ClientTls): buildConnector.connector {
  const { refuses } = options;
  const lookup = refuses === undefined ? options.lookup : lookupWithout(refuses, options.lookup);
  const common = {
    ...ONLY_HTTP_1,
    timeout: limits.probeTimeoutMs,
    ...verificationOf(options),
    ...(lookup === undefined ? {} : { lookup }),
  };
  const plain = buildConnector(common);
  let secure: buildConnector.connector | undefined;
  return (target, callback) => {
    // Check the host here as well, because `lookup` is not called if the host is already an IP address.
    const host = target.hostname.replace(/^\[(.*)\]$/, '$1');
    const refusal = refuse(host, refuses);
    if (refusal !== undefined) return callback(refusal, null);
    if (target.protocol !== 'https:') return plain(target, callback);
    try {
      secure ??= buildConnector({ ...common, secureContext: secureContextOf(tls) });
    } catch (cause) {
      // Invalid certificates throw here, and nothing else would catch that.
      return callback(cause as Error, null);
    }
    secure(target, callback);
  };
}

function secureContextOf({ ca, clientCertificate }: ClientTls): SecureContext {
  if (ca === undefined && clientCertificate === undefined) return defaultSecureContext();
  return createSecureContext({
    ca: ca === undefined ? [...trustedCas()] : normalizePem(ca),
    ...(clientCertificate === undefined
      ? {}
      : { cert: normalizePem(clientCertificate.cert), key: normalizePem(clientCertificate.key) }),
  });
}

function verificationOf({ serverName, tlsVerify }: ConnectionOptions) {
  return {
    ...(serverName === undefined ? {} : { servername: serverName }),
    ...(tlsVerify === false ? { rejectUnauthorized: false } : {}),
  };
}
