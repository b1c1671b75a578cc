import type { IncomingMessage, RequestListener } from 'node:http';
import type { Registry } from 'prom-client';

/** Returns undefined when all is well, otherwise one sentence that says what is wrong. */
export type HealthCheck = () => string | undefined;

export interface HealthOptions {
  readonly registry: Registry;
  /** The checks of /healthz. They should fail only when a restart of the process would help. */
  readonly liveness: Readonly<Record<string, HealthCheck>>;
  /** The checks of /readyz. They fail while the process cannot do its work yet. */
  readonly readiness: Readonly<Record<string, HealthCheck>>;
  /** Further pages by path. */
  readonly pages?: Readonly<Record<string, (query: URLSearchParams) => Promise<Page>>>;
  /** If true, `pages` are served only to requests from localhost, such as those of `kubectl port-forward`. */
  readonly arePagesLocal?: boolean;
}

export interface Page {
  readonly status: number;
  readonly contentType: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly text: string;
}

/** Serves GET /metrics, /healthz and /readyz. The probes list every check, like those of the API server. */
export function createHealthHandler(options: HealthOptions): RequestListener {
  const pages: Readonly<Record<string, (query: URLSearchParams) => Page | Promise<Page>>> = {
    '/metrics': async () => ({
      status: 200,
      contentType: options.registry.contentType,
      text: await options.registry.metrics(),
    }),
    '/healthz': () => probe(options.liveness),
    '/readyz': () => probe(options.readiness),
    ...options.pages,
  };
  return (request, response) => {
    const send = ({ status, contentType, headers, text }: Page) => {
      response.writeHead(status, { 'content-type': contentType, ...headers });
      response.end(request.method === 'HEAD' ? undefined : text);
    };
    const path = pathOf(request.url ?? '/');
    const page = Object.hasOwn(pages, path) ? pages[path] : undefined;
    if (page === undefined) send(plain(404, 'not found: there are /metrics, /healthz and /readyz\n'));
    else if (options.arePagesLocal === true && page === options.pages?.[path] && !isLocal(request))
      send(plain(403, 'this page is served only at localhost: use kubectl port-forward, or --status-page=all\n'));
    else if (request.method !== 'GET' && request.method !== 'HEAD') send(plain(405, 'only GET and HEAD\n'));
    else
      Promise.resolve(page(queryOf(request.url ?? ''))).then(send, () =>
        send(plain(500, 'the metrics could not be collected\n')),
      );
  };
}

/**
 * Whether a request comes from this machine or pod. The source must be exactly 127.0.0.1 or ::1, because Istio's
 * sidecar forwards outside requests from 127.0.0.6. The Host header must name localhost too. That keeps out requests
 * which other proxies in the pod forward, and requests of web sites whose DNS name points to a forwarded port.
 */
function isLocal({ socket, headers }: IncomingMessage): boolean {
  const isFromHere = /^(::1|(::ffff:)?127\.0\.0\.1)$/.test(socket.remoteAddress ?? '');
  return isFromHere && /^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/i.test(headers.host ?? '');
}

/**
 * The path of a request target, which a proxy may send as a full URL. `new URL` is avoided, because it throws for the
 * target `//`, and an exception here would crash the operator.
 */
function pathOf(target: string): string {
  return target.replace(/^https?:\/\/[^/?#]*/i, '').replace(/[?#].*$/s, '') || '/';
}

function queryOf(target: string): URLSearchParams {
  return new URLSearchParams(/\?[^#]*/.exec(target)?.[0]);
}

function plain(status: number, text: string): Page {
  return { status, contentType: 'text/plain; charset=utf-8', text };
}

function probe(checks: Readonly<Record<string, HealthCheck>>): Page {
  const problems = Object.entries(checks).map(([name, check]) => ({ name, problem: check() }));
  const healthy = problems.every(({ problem }) => problem === undefined);
  const lines = problems.map(({ name, problem }) =>
    problem === undefined ? `[+]${name} ok` : `[-]${name} failed: ${problem}`,
  );
  return plain(healthy ? 200 : 503, [...lines, healthy ? 'ok' : 'not ok', ''].join('\n'));
}
