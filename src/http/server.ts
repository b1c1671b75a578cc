import type { IncomingMessage, RequestListener } from 'node:http';
import { createServer, type Server, type ServerOptions } from 'node:http';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { errorCode, Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import type { Reloaded } from './reloaded.ts';
import type { ServerTls } from './tls.ts';

/** Interval at which the timeouts are checked. */
const CHECK_INTERVAL_MS = 1_000;
const CLOSE_SWEEP_INTERVAL_MS = 50;

/** Host for all addresses: Node includes IPv6 where the machine has it. */
export const ALL_ADDRESSES = '';

export interface ListenOptions {
  readonly host: string;
  /** 0 lets the system choose. */
  readonly port: number;
  /** Further connections are closed at once. By default `limits.connectionsMax`. */
  readonly connectionsMax?: number;
  /**
   * For the headers of a request, for a TLS handshake, and for the first byte of a connection. By default
   * `limits.requestHeadersTimeoutMs`.
   */
  readonly headersTimeoutMs?: number;
  /** For a request with its body. By default `limits.requestTimeoutMs`. */
  readonly requestTimeoutMs?: number;
  /** For the next request on a connection. By default `limits.connectionIdleTimeoutMs`. */
  readonly idleTimeoutMs?: number;
  /** Serves HTTPS. Changes apply to new connections. */
  readonly tls?: Reloaded<ServerTls>;
}

/** A listening HTTP server. Disposing it closes every connection at once. */
export interface RunningServer extends AsyncDisposable {
  readonly host: string;
  readonly port: number;
  /** Without a trailing slash: `http://127.0.0.1:7676`. */
  readonly url: string;
  /** Refuses new connections, lets running requests finish for `graceMs`, then closes the rest. */
  close(graceMs: number): Promise<void>;
}

/** Starts a server that is safe against clients with slow headers or bodies. The time for responses is not limited. */
export async function listen(handler: RequestListener, options: ListenOptions): Promise<RunningServer> {
  const server = await createAnyServer(handler, options);
  server.maxConnections = options.connectionsMax ?? limits.connectionsMax;
  await new Promise<void>((resolve, reject) => {
    const fail = (cause: Error) => reject(explainListen(options, cause));
    server.once('error', fail);
    const host = options.host === ALL_ADDRESSES ? {} : { host: options.host };
    server.listen({ port: options.port, ...host }, () => {
      server.off('error', fail);
      resolve();
    });
  });
  const { port, address } = server.address() as AddressInfo;
  const host = options.host === ALL_ADDRESSES ? address : options.host;
  const close = closer(server);
  return {
    host,
    port,
    url: `${options.tls === undefined ? 'http' : 'https'}://${host.includes(':') ? `[${host}]` : host}:${port}`,
    close,
    [Symbol.asyncDispose]: () => close(0),
  };
}

function explainListen({ host, port }: ListenOptions, cause: Error): Error {
  if (errorCode(cause) !== 'EADDRINUSE') return cause;
  const where = host === ALL_ADDRESSES ? '' : ` of ${host}`;
  const problem = `port ${port}${where} is in use by another program: end that one, or choose another port`;
  return new Failure('PortInUse', problem, { retry: 'never', cause });
}

async function createAnyServer(handler: RequestListener, options: ListenOptions): Promise<Server | TlsServer> {
  const requestTimeoutMs = options.requestTimeoutMs ?? limits.requestTimeoutMs;
  const headersTimeoutMs = Math.min(options.headersTimeoutMs ?? limits.requestHeadersTimeoutMs, requestTimeoutMs);
  const serverOptions: ServerOptions = {
    headersTimeout: headersTimeoutMs,
    requestTimeout: requestTimeoutMs,
    keepAliveTimeout: options.idleTimeoutMs ?? limits.connectionIdleTimeoutMs,
    connectionsCheckingInterval: CHECK_INTERVAL_MS,
    maxHeaderSize: limits.requestHeaderBytesMax,
  };
  const { tls } = options;
  if (tls === undefined) return createServer(serverOptions, handler);
  let shown = await tls.current();
  const asksClients = shown.clientCa !== undefined;
  const server = createTlsServer(
    {
      ...serverOptions,
      ...secureContextOptions(shown),
      handshakeTimeout: headersTimeoutMs,
      requestCert: asksClients,
      rejectUnauthorized: asksClients,
    },
    handler,
  );
  const renew = async () => {
    const next = await tls.current();
    if (next !== shown) server.setSecureContext(secureContextOptions(next));
    shown = next;
  };
  // Ignore errors: `tls` logs problems with its files itself, and the last valid certificates stay in use.
  const timer = setInterval(() => void renew().catch(() => undefined), limits.credentialRecheckMs);
  server.once('close', () => clearInterval(timer));
  return server;
}

function secureContextOptions({ cert, key, clientCa }: ServerTls) {
  return { cert, key, minVersion: 'TLSv1.2', ...(clientCa === undefined ? {} : { ca: clientCa }) } as const;
}

/** Starts to track the server's connections, and returns the function that closes the server and all of them. */
function closer(server: Server | TlsServer): RunningServer['close'] {
  // The HTTP server does not know connections during their TLS handshake, so all sockets are kept here.
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  const closeAll = () => {
    for (const socket of sockets) socket.destroy();
  };
  return (graceMs) =>
    new Promise<void>((resolve) => {
      const timer = setTimeout(closeAll, graceMs);
      // A connection would otherwise stay open after its last request.
      const sweep = setInterval(() => server.closeIdleConnections(), CLOSE_SWEEP_INTERVAL_MS);
      server.close(() => {
        clearTimeout(timer);
        clearInterval(sweep);
        resolve();
      });
      server.closeIdleConnections();
      if (graceMs <= 0) closeAll();
    });
}

/** Reads the whole request body as text. Bounds as in {@link readRequestBytes}. */
export async function readRequestBody(request: IncomingMessage, bytesMax: number): Promise<string> {
  return (await readRequestBytes(request, bytesMax)).toString('utf8');
}

/**
 * Reads the whole request body. Throws a Failure `BodyTooLarge` beyond `bytesMax`. The rest is then read and dropped,
 * so that the client gets the response.
 */
export async function readRequestBytes(request: IncomingMessage, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > bytesMax) break;
    chunks.push(chunk);
  }
  if (sizeBytes <= bytesMax) return Buffer.concat(chunks);
  request.resume();
  throw new Failure('BodyTooLarge', `the request body is larger than ${bytesMax} bytes`, { retry: 'never' });
}
