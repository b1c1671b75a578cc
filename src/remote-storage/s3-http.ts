import { Readable } from 'node:stream';
import { NEVER_ABORTED } from '../base/deadline.ts';
import { flatHeaders, ServiceHttp, type ServiceRequest } from './service-http.ts';

/** A request of the AWS SDK. The operations in use send no streamed bodies. */
interface SdkRequest {
  readonly method: string;
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Readonly<Record<string, string | readonly string[] | null>>;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

interface SdkResponse {
  readonly statusCode: number;
  readonly headers: Record<string, string>;
  readonly body: Readable;
}

/** Sends the requests of the AWS SDK. */
export class S3Http {
  private readonly http = new ServiceHttp();

  async handle(
    request: SdkRequest,
    options: { readonly abortSignal?: unknown } = {},
  ): Promise<{ response: SdkResponse }> {
    const sent: ServiceRequest = {
      method: request.method as ServiceRequest['method'],
      url: urlOf(request).href,
      headers: request.headers,
      ...(request.body === undefined ? {} : { body: Buffer.from(request.body).toString('utf8') }),
    };
    // The SDK's type also allows a polyfill, which nobody uses here.
    const signal = options.abortSignal instanceof AbortSignal ? options.abortSignal : NEVER_ABORTED;
    const { status, headers, body } = await this.send(sent, signal);
    return { response: { statusCode: status, headers: flatHeaders(headers), body } };
  }

  /**
   * Streams the response to a request with a `Range` header, which is binary object content. All other responses are
   * read as text.
   */
  private async send(request: ServiceRequest, signal: AbortSignal) {
    const hasRange = Object.keys(request.headers ?? {}).some((name) => name.toLowerCase() === 'range');
    if (!hasRange) {
      const { text, ...response } = await this.http.request(request, signal);
      return { ...response, body: Readable.from([Buffer.from(text)], { objectMode: false }) };
    }
    const { body, ...response } = await this.http.stream(request, signal);
    return { ...response, body: Readable.from(body, { objectMode: false }) };
  }

  /** Part of the SDK's interface; there is nothing to set. */
  updateHttpClientConfig(): void {}

  httpHandlerConfigs(): Record<string, never> {
    return {};
  }

  destroy(): void {
    this.http.close();
  }
}

function urlOf({ protocol, hostname, port, path, query = {} }: SdkRequest): URL {
  const url = new URL(`${protocol}//${hostname}${port === undefined ? '' : `:${port}`}${path}`);
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    values === null
      ? [encodeURIComponent(name)]
      : [values].flat().map((value) => [name, value].map(encodeURIComponent).join('=')),
  );
  url.search = pairs.join('&');
  return url;
}
