import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { Clock } from '../base/clock.ts';
import { describeError, Failure } from '../base/failure.ts';
import type { Logger } from '../base/log.ts';
import type { RouteMatch, Router } from '../http/router.ts';
import { readRequestBody } from '../http/server.ts';
import type { TokenVerifier } from '../http/token-verifier.ts';
import type { AgentMetrics } from '../observability/agent-metrics.ts';
import { TRANSFER_STATUS_BY_REASON } from '../transfer/transfer-failure.ts';
import { type Access, type Caller, identifyCaller, requireAccess } from './access.ts';
import { errorReply, NOT_FOUND, type Reply, sendReply } from './reply.ts';

/** A request as handlers see it. */
export interface Call {
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** The caller's access to this route is already checked. Only with `TenantOfBody` must the handler check it. */
  readonly caller: Caller;
  /** Reads the whole body, up to a size limit. Returns '' if the request has no body. Call it only once. */
  readonly readBody: () => Promise<string>;
  /** Aborted when the client disconnects before it has its response. */
  readonly signal: AbortSignal;
}

export type Handler = (call: Call) => Promise<Reply>;

export interface Route {
  readonly access: Access;
  readonly handle: Handler;
}

export interface Dispatcher {
  readonly listener: RequestListener;
  /** Resolves when no handler is running. */
  settled(): Promise<void>;
}

export interface DispatcherOptions {
  readonly router: Router<Route>;
  /** Undefined when no token is required. */
  readonly tokens: TokenVerifier | undefined;
  readonly metrics: Pick<AgentMetrics, 'requests' | 'requestSeconds'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** For requests without an `x-request-id`. */
  readonly newRequestId: () => string;
  /** How long a streamed response may make no progress. */
  readonly stallTimeoutMs: number;
  readonly requestBodyBytesMax: number;
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Undefined for an unknown path or method. */
  readonly match: RouteMatch<Route> | undefined;
  readonly search: string;
  readonly log: Logger;
}

/**
 * Routes requests of permitted callers to handlers and sends the responses. If a handler throws a Failure, its reason
 * determines the HTTP status.
 */
export function createDispatcher(options: DispatcherOptions): Dispatcher {
  const running = new Set<Promise<void>>();
  const listener: RequestListener = (request, response) => {
    const requestId = request.headers['x-request-id']?.toString() ?? options.newRequestId();
    response.setHeader('x-request-id', requestId);
    const log = options.log.child({ request: requestId, method: request.method, path: request.url });
    const [path = '', search = ''] = (request.url ?? '').split('?', 2);
    const match = options.router.match(request.method ?? '', path);
    measure(options, request, response, match?.pattern ?? 'unknown');
    const work = serve(options, { request, response, match, search, log }).finally(() => running.delete(work));
    running.add(work);
  };
  return {
    listener,
    settled: async () => {
      while (running.size > 0) await Promise.all(running);
    },
  };
}

function measure(
  { metrics, clock }: DispatcherOptions,
  request: IncomingMessage,
  response: ServerResponse,
  route: string,
): void {
  const method = request.method ?? '';
  const startedMs = clock.monotonicMs();
  onClose(response, (isSent) => {
    const status = isSent ? String(response.statusCode) : 'broken';
    metrics.requests.inc({ method, route, status });
    metrics.requestSeconds.observe({ method, route }, (clock.monotonicMs() - startedMs) / 1000);
  });
}

/**
 * Calls `listener` when the response closes, and tells it whether the whole response was sent. `writableFinished`
 * cannot show that, because it is also true for a response that was ended after its connection broke.
 */
function onClose(response: ServerResponse, listener: (isSent: boolean) => void): void {
  let isSent = false;
  response.once('finish', () => (isSent = true));
  response.once('close', () => listener(isSent));
}

/** Never rejects. When no response is possible it closes the connection. */
async function serve(options: DispatcherOptions, exchange: Exchange): Promise<void> {
  const { request, response, log } = exchange;
  const gone = new AbortController();
  onClose(response, (isSent) => {
    if (!isSent) gone.abort(new Failure('ClientGone', 'the client closed the connection'));
  });
  try {
    const answer = await answerRequest(options, exchange, gone.signal);
    if (answer.kind !== 'stream' && answer.status >= 500) log.warn({ answer }, 'request failed');
    await sendReply(request, response, answer, options.stallTimeoutMs, gone.signal);
  } catch (error) {
    if (error instanceof Failure) log.warn({ reason: error.reason, error: describeError(error) }, 'response cut short');
    else log.error({ error: describeError(error) }, 'response cut short');
    response.destroy();
  }
}

async function answerRequest(options: DispatcherOptions, exchange: Exchange, signal: AbortSignal): Promise<Reply> {
  const { request, response, match, search, log } = exchange;
  try {
    const caller = await admit(options.tokens, request, match, log);
    if (match === undefined) return NOT_FOUND;
    return await match.handler.handle({
      params: match.params,
      query: new URLSearchParams(search),
      caller,
      readBody: () => readRequestBody(request, options.requestBodyBytesMax),
      signal,
    });
  } catch (error) {
    if (signal.aborted) throw error;
    // The rest of the request's body will not be read, so the connection cannot be reused.
    if (!request.complete) response.setHeader('connection', 'close');
    return answerFailure(error);
  }
}

/**
 * Identifies the caller and checks its permissions. Without a valid token a caller does not even learn which routes
 * exist.
 */
async function admit(
  tokens: TokenVerifier | undefined,
  request: IncomingMessage,
  match: RouteMatch<Route> | undefined,
  log: Logger,
): Promise<Caller> {
  if (match?.handler.access === 'Anyone') return { kind: 'Anyone' };
  const caller = await identifyCaller(tokens, request.headers.authorization, log);
  if (match !== undefined) requireAccess(caller, match.handler.access, match.params['tenant_id']);
  return caller;
}

const STATUS_BY_REASON: Readonly<Record<string, number>> = {
  ...TRANSFER_STATUS_BY_REASON,
  InvalidRequest: 400,
  BodyTooLarge: 413,
  TokenMissing: 401,
  TokenRefused: 403,
};

/** Text that safekeepers put before the message. */
const PREFIX_BY_STATUS: Readonly<Record<number, string>> = {
  401: 'Unauthorized: ',
  403: 'Forbidden: ',
  404: 'NotFound: ',
  409: 'Conflict: ',
};

/** Maps a failure to a response by its reason. Unlisted reasons and other errors are internal errors. */
function answerFailure(error: unknown): Reply {
  const status = (error instanceof Failure ? STATUS_BY_REASON[error.reason] : undefined) ?? 500;
  const message = describeError(error);
  // For status 400, safekeepers put an extra pair of quotes around the message.
  return errorReply(status, status === 400 ? JSON.stringify(message) : `${PREFIX_BY_STATUS[status] ?? ''}${message}`);
}
