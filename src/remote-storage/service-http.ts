import { limits } from '../base/limits.ts';
import { HttpClient, type HttpRequest, type HttpResponse, type HttpStream } from '../http/client.ts';
import { environmentProxy } from '../http/environment-proxy.ts';

/**
 * Sends the requests of a storage service's library with our HTTP client, which uses the environment's proxy and trusts
 * the system's CAs. The libraries' own clients do not do both.
 */
export class ServiceHttp {
  /** Keyed by the proxy's URL, which is empty without a proxy. */
  private readonly clients = new Map<string, HttpClient>();

  /** For responses that are text. */
  async request(request: ServiceRequest, signal: AbortSignal): Promise<HttpResponse> {
    return await this.clientFor(request.url).request({ timeoutMs: limits.remoteStorageTimeoutMs, ...request }, signal);
  }

  /** For the content of objects. The caller must read or destroy the body. */
  async stream(request: ServiceRequest, signal: AbortSignal): Promise<HttpStream> {
    return await this.clientFor(request.url).stream({ timeoutMs: limits.remoteStorageTimeoutMs, ...request }, signal);
  }

  close(): void {
    for (const client of this.clients.values()) void client[Symbol.asyncDispose]();
    this.clients.clear();
  }

  private clientFor(url: string): HttpClient {
    const proxy = environmentProxy(new URL(url), process.env);
    const name = proxy?.href ?? '';
    const known = this.clients.get(name);
    if (known !== undefined) return known;
    const client = new HttpClient(proxy === undefined ? {} : { proxy });
    this.clients.set(name, client);
    return client;
  }
}

export type ServiceRequest = Omit<HttpRequest, 'timeoutMs'> & Partial<Pick<HttpRequest, 'timeoutMs'>>;

/** Joins headers that came several times. */
export function flatHeaders(headers: HttpResponse['headers']): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, [value].flat().join(', ')]],
    ),
  );
}
