import { Failure } from '../base/failure.ts';
import type { HttpClient, HttpClientOptions, HttpRequest, HttpResponse, HttpSender, HttpStream } from './client.ts';

/** Connections that send requests until they are closed. */
export type HttpConnections = HttpSender & Pick<HttpClient, 'close'> & AsyncDisposable;

export type OpenHttp = (options: HttpClientOptions) => HttpConnections;

/** A set of connections, and the number of calls that use it. */
interface Pool {
  readonly http: HttpConnections;
  calls: number;
  retired: boolean;
}

/**
 * Sends requests over connections that are replaced as a whole when their settings change. Running requests continue on
 * the old ones, which are closed after the last of them.
 */
export class RenewableHttpClient implements HttpSender, AsyncDisposable {
  private readonly open: OpenHttp;
  /** All pools with open connections. */
  private readonly pools = new Set<Pool>();
  private pool: Pool | undefined;

  /** Before the first {@link renew}, and after {@link close}, every request fails as `Unreachable`. */
  constructor(open: OpenHttp) {
    this.open = open;
  }

  /** Uses new connections for all later requests. */
  renew(options: HttpClientOptions): void {
    this.close();
    this.pool = { http: this.open(options), calls: 0, retired: false };
    this.pools.add(this.pool);
  }

  /** Refuses all later requests. */
  close(): void {
    const last = this.pool;
    this.pool = undefined;
    if (last === undefined) return;
    last.retired = true;
    this.closeIdle(last);
  }

  async request(request: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
    return await this.with((http) => http.request(request, signal));
  }

  async stream(request: HttpRequest, signal: AbortSignal): Promise<HttpStream> {
    // The body outlives the call, and closing the connections waits for it.
    return await this.with((http) => http.stream(request, signal));
  }

  async connectBeside(...target: Parameters<HttpClient['connectBeside']>): ReturnType<HttpClient['connectBeside']> {
    return await this.with(async (http) => await http.connectBeside?.(...target));
  }

  /** Also aborts running requests. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    await Promise.all([...this.pools].map(({ http }) => http[Symbol.asyncDispose]()));
  }

  private async with<Result>(call: (http: HttpSender) => Promise<Result>): Promise<Result> {
    const { pool } = this;
    if (pool === undefined) throw new Failure('Unreachable', 'there is no connection over which to send this request');
    pool.calls++;
    try {
      return await call(pool.http);
    } finally {
      pool.calls--;
      this.closeIdle(pool);
    }
  }

  private closeIdle(pool: Pool): void {
    if (!pool.retired || pool.calls > 0) return;
    const forget = () => void this.pools.delete(pool);
    // `close` rejects if the client is disposed meanwhile. The pool is forgotten in either case.
    pool.http.close().then(forget, forget);
  }
}
