import type { Dispatcher } from 'undici';
import { type Abortable, startDeadline, untilAborted } from '../base/deadline.ts';
import { describeError, errorCode, Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { type ConnectionOptions, Connections } from './connections.ts';
import { type Download, download, hostOf } from './download.ts';
import { explainConnection } from './connection-errors.ts';
import { redactResponse, redactStream, rememberCredentials, type TokenSource } from './tokens.ts';
import { lookupWithout, refuse, type RefusesAddress } from './addresses.ts';
import { RequestDeadline } from './request-deadline.ts';
import { SocketReaders } from './socket-reader.ts';
import { type ByteConnection, startTls, type TlsPrelude } from './start-tls.ts';
import { requestBuffered } from './buffered-response.ts';

export interface HttpRequest {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly url: string;
  readonly headers?: Readonly<Record<string, string | string[]>>;
  readonly body?: string;
  /** For the whole exchange; for streams only up to the headers. */
  readonly timeoutMs: number;
  /** A longer body is an error. */
  readonly bodyBytesMax?: number;
  /** Never repeats the request, even with a new token. */
  readonly isSentOnce?: boolean;
}

/** A GET whose body may have any length. */
export type DownloadRequest = Pick<HttpRequest, 'url' | 'headers' | 'timeoutMs'>;

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly text: string;
}

/** A body that is still arriving. The iteration throws when the connection breaks or the body is cut. */
export interface HttpStream {
  readonly status: number;
  readonly headers: HttpResponse['headers'];
  readonly body: AsyncIterable<Buffer> & { destroy(error?: Error): void };
}

interface ResponseData extends HttpStream {
  readonly body: Dispatcher.ResponseData['body'];
  /** The bearer token that was sent with the request. */
  readonly token: string | undefined;
}

export interface HttpClientOptions extends ConnectionOptions {
  readonly connectionsPerHostMax?: number;
  readonly token?: TokenSource;
  readonly settings?: SettingNames;
}

/** Names of settings in messages that tell people what to change. */
export interface SettingNames {
  /** The setting of trusted CAs. */
  readonly ca: string;
  readonly token: string;
}

/** The part of {@link HttpClient} that sends requests. */
export type HttpSender = Pick<HttpClient, 'request' | 'stream'> &
  Partial<Pick<HttpClient, 'connectBeside'>> & { readonly settings?: SettingNames | undefined };

/**
 * HTTP with pooled connections and deadlines. Without a response it throws a Failure `Unreachable`, `DeadlineExceeded`
 * or `BodyTooLarge`; a response of any status is returned. Redirects are not followed.
 */
export class HttpClient implements AsyncDisposable {
  readonly settings: SettingNames | undefined;
  private readonly connections: Connections;
  /**
   * Separate connections for downloads over TLS, which may last for hours and would delay other requests.
   * `limits.transfersMax` limits their number.
   */
  private readonly downloadConnections: Connections;
  private readonly token: TokenSource | undefined;
  private readonly refuses: RefusesAddress | undefined;
  private readonly lookup: ConnectionOptions['lookup'];
  private readonly downloads = new SocketReaders();
  private readonly collecting = { bytes: 0 };

  constructor(options: HttpClientOptions = {}) {
    this.token = options.token;
    this.settings = options.settings;
    this.refuses = options.refuses;
    this.lookup = options.refuses === undefined ? options.lookup : lookupWithout(options.refuses, options.lookup);
    this.connections = new Connections(options, options.connectionsPerHostMax ?? 8);
    this.downloadConnections = new Connections(options, undefined);
  }

  async request(request: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
    using deadline = new RequestDeadline(request.timeoutMs, `${request.method} ${request.url}`, signal);
    try {
      const bodyBytesMax = request.bodyBytesMax ?? limits.statusBodyBytesMax;
      const attempt = (token: string | undefined) =>
        this.connections
          .send(
            request.method,
            (dispatcher) =>
              requestBuffered(dispatcher, optionsOf(request, token), bodyBytesMax, this.collecting, deadline),
            deadline,
          )
          .then((response) => redactResponse(response, token));
      if (request.isSentOnce === true) return await attempt(await this.currentToken(deadline));
      return await this.withToken(attempt, () => undefined, deadline);
    } catch (cause) {
      throw this.asFailure(request, cause, deadline);
    }
  }

  /** Resolves with the headers; the signal also ends the body. The caller must read or destroy the body. */
  async stream(request: HttpRequest, signal: AbortSignal): Promise<HttpStream> {
    return await this.streamOver(this.connections, request, signal);
  }

  /**
   * Like {@link HttpClient.stream}, but for bodies of gigabytes. A chunk of the body is valid only until the next one
   * is requested. Each download has its own connection. A download over plain HTTP bypasses undici, which needs much
   * more CPU time, unless the option `refuses` is set.
   */
  async download(request: DownloadRequest, signal: AbortSignal): Promise<Download> {
    const get: HttpRequest = { ...request, method: 'GET' };
    if (!/^http:/i.test(request.url) || this.refuses !== undefined)
      return await this.streamOver(this.downloadConnections, get, signal);
    using deadline = startDeadline(request.timeoutMs, `GET ${request.url}`, signal);
    try {
      const attempt = (token: string | undefined) =>
        download(
          { url: new URL(get.url), headers: headersOf(get, token), sockets: this.downloads },
          deadline.signal,
          signal,
        ).then((response) => redactStream(response, token));
      const drop = async ({ body }: Download) => body.destroy();
      return await this.withToken(attempt, drop, deadline.signal);
    } catch (cause) {
      throw this.asFailure(get, cause, deadline.signal);
    }
  }

  /**
   * Connects to another port of the URL's host, for another protocol that uses the same token, such as a safekeeper's
   * Postgres protocol. Returns undefined if the URL has a path, or if it is `https://` and `tls` is not given.
   */
  async connectBeside(
    url: string,
    port: number,
    signal: AbortSignal,
    tls?: TlsPrelude,
  ): Promise<{ readonly reader: ByteConnection; readonly token: string | undefined } | undefined> {
    const target = new URL(url);
    const isDowngrade = target.protocol !== 'http:' && tls === undefined;
    if (isDowngrade || target.pathname !== '/') return undefined;
    const token = await this.currentToken(signal);
    const host = hostOf(target);
    const refusal = refuse(host, this.refuses);
    if (refusal !== undefined) throw refusal;
    const address = { host, port, lookup: this.lookup };
    if (tls === undefined) return { reader: this.downloads.connect(address), token };
    const reader = await startTls(
      address,
      tls,
      (plain) => this.downloadConnections.secure(plain, target, host),
      signal,
    );
    return { reader, token };
  }

  /** Refuses new requests, and resolves when the running ones have ended and the connections are closed. */
  async close(): Promise<void> {
    await Promise.all([this.connections.close(), this.downloadConnections.close()]);
  }

  /** Aborts running requests. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.downloads[Symbol.dispose]();
    await Promise.all([this.connections.destroy(), this.downloadConnections.destroy()]);
  }

  private async streamOver(connections: Connections, request: HttpRequest, signal: AbortSignal): Promise<HttpStream> {
    using deadline = startDeadline(request.timeoutMs, `${request.method} ${request.url}`, signal);
    const controller = new AbortController();
    const abort = () => controller.abort(deadline.signal.aborted ? deadline.signal.reason : signal.reason);
    if (deadline.signal.aborted) abort();
    else deadline.signal.addEventListener('abort', abort, { once: true });
    try {
      const { token, ...response } = await this.send(connections, request, controller.signal);
      signal.addEventListener('abort', abort, { once: true });
      // An error of a body that nobody reads must not end the process. Readers still get it.
      response.body.on('error', () => undefined);
      response.body.once('close', () => signal.removeEventListener('abort', abort));
      return redactStream(response, token);
    } catch (cause) {
      throw this.asFailure(request, cause, controller.signal);
    } finally {
      deadline.signal.removeEventListener('abort', abort);
    }
  }

  private async send(connections: Connections, request: HttpRequest, signal: AbortSignal): Promise<ResponseData> {
    const attempt = async (token: string | undefined) => {
      const {
        statusCode: status,
        headers,
        body,
      } = await connections.send(
        request.method,
        (dispatcher) => dispatcher.request({ ...optionsOf(request, token), signal }),
        signal,
      );
      return { status, headers, body, token };
    };
    return await this.withToken(attempt, ({ body }) => body.dump(), signal);
  }

  private async currentToken(signal: Abortable): Promise<string | undefined> {
    return this.token === undefined ? undefined : await untilAborted(this.token.current(), signal);
  }

  private async withToken<Answer extends { readonly status: number }>(
    attempt: (token: string | undefined) => Promise<Answer>,
    drop: (answer: Answer) => Promise<void> | undefined,
    signal: Abortable,
  ): Promise<Answer> {
    const token = await this.currentToken(signal);
    const answer = await attempt(token);
    if (this.token === undefined || (answer.status !== 401 && answer.status !== 403)) return answer;
    const fresh = await untilAborted(this.token.refresh(), signal);
    if (fresh === token) return answer;
    await drop(answer);
    return await attempt(fresh);
  }

  private asFailure({ method, url }: HttpRequest, cause: unknown, signal: Abortable): unknown {
    if (signal.aborted) return signal.reason;
    if (cause instanceof Failure) return cause;
    const explanation = explainConnection(url, cause, this.settings?.ca);
    // Leave out `cause`, which would only add OpenSSL's message to the explanation.
    if (explanation !== undefined) return new Failure('Unreachable', `${method} ${url}: ${explanation}`);
    const detail = describeError(cause) || (errorCode(cause) ?? 'unknown error');
    return new Failure('Unreachable', `${method} ${url}: ${detail}`, { cause });
  }
}

function optionsOf(request: HttpRequest, token: string | undefined): Dispatcher.DispatchOptions {
  const url = new URL(request.url);
  return {
    origin: url.origin,
    path: url.pathname + url.search,
    method: request.method,
    headers: headersOf(request, token),
    body: request.body ?? null,
  };
}

function headersOf({ headers }: HttpRequest, token: string | undefined): Record<string, string | string[]> {
  const all = { ...headers, ...(token === undefined ? {} : { authorization: `Bearer ${token}` }) };
  rememberCredentials(all);
  return all;
}
