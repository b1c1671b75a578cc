import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { createHttpHeaders, type HttpClient, RestError } from '@azure/core-rest-pipeline';
import type { StoragePipelineOptions } from '@azure/storage-blob';
import { NEVER_ABORTED } from '../base/deadline.ts';
import { describeError, Failure } from '../base/failure.ts';
import { flatHeaders, ServiceHttp, type ServiceRequest } from './service-http.ts';

/**
 * A dummy proxy, which is never contacted. Without it, the SDK would read the proxy from the environment, and reject
 * one that has no scheme. Our HTTP client reads the proxy from the environment itself.
 */
export const UNUSED_PROXY = { host: 'http://unused.invalid', port: 1 };

/**
 * The fields that requests of the SDK's storage and identity libraries share. The operations that we use send no
 * streamed bodies.
 */
interface SdkRequest {
  readonly method: string;
  readonly url: string;
  readonly body?: unknown;
  /** In milliseconds; 0 means no timeout. */
  readonly timeout: number;
  readonly abortSignal?: unknown;
  /** With these statuses the response is wanted as a stream. Infinity stands for every status. */
  readonly streamResponseStatusCodes?: ReadonlySet<number>;
}

interface SdkResponse {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly bodyAsText?: string;
  readonly readableStreamBody?: Readable;
}

/** Sends the requests of the Azure SDK, whose libraries for storage and for identities have different interfaces. */
export class AzureHttp {
  private readonly http = new ServiceHttp();

  readonly forStorage: NonNullable<StoragePipelineOptions['httpClient']> = {
    sendRequest: async (request) => {
      const { headers, ...answer } = await this.send(request, request.headers.toJson());
      // A wrong endpoint may respond with a success status, for example with a login page. Azure's responses have
      // `x-ms-request-id`.
      if (answer.status < 400 && headers['x-ms-request-id'] === undefined) {
        answer.readableStreamBody?.destroy();
        throw new Error('the response does not come from Azure Blob Storage: is the endpoint right?');
      }
      const received = request.headers.clone();
      for (const name of received.headerNames()) received.remove(name);
      for (const [name, value] of Object.entries(headers)) received.set(name, value);
      return { ...answer, request, headers: received };
    },
  };

  readonly forIdentity: HttpClient = {
    sendRequest: async (request) => {
      const { headers, ...answer } = await this.send(request, request.headers.toJSON());
      return { ...answer, request, headers: createHttpHeaders(headers) };
    },
  };

  close(): void {
    this.http.close();
  }

  private async send(request: SdkRequest, headers: Readonly<Record<string, string>>): Promise<SdkResponse> {
    // Our client does not decompress.
    const { 'accept-encoding': _, ...wanted } = headers;
    const sent: ServiceRequest = {
      method: request.method as ServiceRequest['method'],
      url: request.url,
      headers: wanted,
      ...(typeof request.body === 'string' ? { body: request.body } : {}),
      ...(request.timeout > 0 ? { timeoutMs: request.timeout } : {}),
    };
    const signal = request.abortSignal instanceof AbortSignal ? request.abortSignal : NEVER_ABORTED;
    try {
      return await this.receive(sent, request.streamResponseStatusCodes ?? new Set(), signal);
    } catch (cause) {
      if (signal.aborted || !(cause instanceof Failure)) throw cause;
      // Convert the failure to a `RestError`, because the SDK retries only after its own kinds of error.
      throw Object.assign(new RestError(describeError(cause), { code: RestError.REQUEST_SEND_ERROR }), { cause });
    }
  }

  private async receive(request: ServiceRequest, streamed: ReadonlySet<number>, signal: AbortSignal) {
    if (streamed.size === 0) {
      const { status, headers, text: bodyAsText } = await this.http.request(request, signal);
      return { status, headers: flatHeaders(headers), bodyAsText };
    }
    const { status, headers, body } = await this.http.stream(request, signal);
    const content = Readable.from(body, { objectMode: false });
    const answer = { status, headers: flatHeaders(headers) };
    return streamed.has(status) || streamed.has(Number.POSITIVE_INFINITY)
      ? { ...answer, readableStreamBody: content }
      : { ...answer, bodyAsText: await text(content) };
  }
}
