import { Failure } from '../../../src/base/failure.ts';
import { limits } from '../../../src/base/limits.ts';
import type { HttpRequest, HttpResponse, HttpStream } from '../../../src/http/client.ts';
import type { HttpConnections } from '../../../src/http/renewable-client.ts';
import type { Random } from './random.ts';
import type { Time } from './time.ts';

export interface Request extends Pick<HttpRequest, 'method' | 'headers' | 'body'> {
  readonly path: string;
  readonly query: string;
  /** The client no longer waits for the response. */
  isAbandoned: boolean;
  /** Whether it compares the bytes of histories, and whether it takes no time: see `Setup.slowDigests`. */
  readonly isFingerprint?: boolean;
  readonly isInstant?: boolean;
}

export interface Response {
  readonly status: number;
  readonly text: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** For a body that keeps arriving. */
  readonly open?: (signal: AbortSignal) => HttpStream['body'];
}

/** `Reset` fails the request at once; `Dropped` leaves it to its timeout. */
export type Reply = Response | 'Reset' | 'Dropped';
export type Server = (request: Request) => Reply | Promise<Reply>;

export const NO_ROUTE: Response = { status: 404, text: 'Not Found' };

export function json(body: unknown, status = 200): Response {
  return { status, text: JSON.stringify(body) };
}

/** Longer than most timeouts, so that some requests take effect after their client has given up. */
const DELAY_MAX_MS = 15_000;

/** After this time TCP's keepalive probes have ended a connection that carries nothing any more. */
const KEEPALIVE_MS = 70_000;

/** Carries HTTP requests without sockets. */
export class Network {
  /** The share of messages that is lost, and the share that is late. */
  readonly faults = { lost: 0, late: 0 };
  hasSlowDigests = false;
  /** See `Setup.flushesOnRequest`. */
  hasFlushes = false;
  /** Speaks another protocol than HTTP, whose messages `post` carries. */
  connectBeside: ((post: (path: string, body: string) => Promise<Response>) => object) | undefined;
  /** Told of each request when its server has handled it. */
  readonly observers = new Set<(request: HttpRequest, reply: Reply) => void>();
  /** Scripts may put something in front of a server. */
  proxyOf: (origin: string) => { serve(request: Request, server: Server): Promise<Reply> } | undefined = () =>
    undefined;
  private readonly time: Time;
  private readonly random: Random;
  private readonly connect: (origin: string) => Server;
  private date = { second: NaN, text: '' };

  constructor(time: Time, random: Random, connect: (origin: string) => Server) {
    this.time = time;
    this.random = random;
    this.connect = connect;
  }

  get isReliable(): boolean {
    return this.faults.lost + this.faults.late === 0;
  }

  /** The connections of a process. Once it is `killed` it sends nothing, but what is under way still arrives. */
  client(killed: AbortSignal): HttpConnections {
    const request = (sent: HttpRequest, signal: AbortSignal) =>
      killed.aborted ? Promise.reject(killed.reason) : this.exchange(sent, signal);
    const stream = async (sent: HttpRequest, signal: AbortSignal) => {
      const { status, headers, text, open } = await request(sent, signal);
      return { status, headers, body: open?.(signal) ?? Object.assign(chunksOf(text), { destroy: () => undefined }) };
    };
    const close = async () => undefined;
    const connectBeside = async (origin: string, _port: number, signal: AbortSignal) => {
      const post = (path: string, body: string) =>
        request({ method: 'POST', url: origin + path, body, timeoutMs: KEEPALIVE_MS }, signal);
      return this.connectBeside && { reader: this.connectBeside(post), token: undefined };
    };
    return { request, stream, connectBeside, close, [Symbol.asyncDispose]: close };
  }

  private exchange(sent: HttpRequest, signal: AbortSignal): Promise<Response & HttpResponse> {
    const { method, url, timeoutMs } = sent;
    const [, origin = '', path = '', query = ''] = /^(\w+:\/\/[^/]+)([^?]*)\??(.*)$/.exec(url) ?? [];
    if (!this.hasFlushes && path.endsWith('/import_wal')) return Promise.resolve({ headers: {}, ...NO_ROUTE });
    const isFingerprint = timeoutMs === limits.fingerprintTimeoutMs;
    const isInstant = isFingerprint && !this.hasSlowDigests;
    const request: Request = { ...sent, path, query, isAbandoned: false, isFingerprint, isInstant };
    const carry = (arrive: () => void, reset: () => void) => (isInstant ? arrive() : this.carry(arrive, reset));
    const serve = this.connect(origin);
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const end = () => {
        request.isAbandoned = true;
        timeout.cancel();
        signal.removeEventListener('abort', onAbort);
      };
      const fail = (error: unknown) => {
        end();
        reject(error);
      };
      const onAbort = () => fail(signal.reason);
      const onReset = () => fail(new Failure('Unreachable', `${method} ${url}: connection reset`));
      const onTimeout = () => fail(new Failure('DeadlineExceeded', `${method} ${url} took too long`));
      const respond = (reply: Reply) => {
        for (const observe of this.observers) observe(sent, reply);
        if (reply === 'Dropped') return;
        if (reply === 'Reset') return carry(onReset, onReset);
        const headers = { date: this.httpDate() };
        carry(() => {
          end();
          resolve({ headers, ...reply });
        }, onReset);
      };
      const timeout = this.time.after(timeoutMs, onTimeout);
      signal.addEventListener('abort', onAbort);
      carry(() => {
        const reply = this.proxyOf(origin)?.serve(request, serve) ?? serve(request);
        if (reply instanceof Promise) void reply.then(respond);
        else respond(reply);
      }, onReset);
    });
  }

  private httpDate(): string {
    const second = Math.floor(this.time.wallMs / 1_000);
    if (second !== this.date.second) this.date = { second, text: new Date(this.time.wallMs).toUTCString() };
    return this.date.text;
  }

  /** One message on its way. */
  private carry(arrive: () => void, reset: () => void): void {
    const { random, faults, time } = this;
    const delayMs = 1 + random.next() * (random.chance(faults.late) ? DELAY_MAX_MS : random.chance(0.01) ? 300 : 4);
    if (!random.chance(faults.lost)) time.after(delayMs, arrive);
    else time.after(random.chance(0.5) ? delayMs : KEEPALIVE_MS, reset);
  }
}

async function* chunksOf(text: string): AsyncGenerator<Buffer> {
  yield Buffer.from(text);
}
