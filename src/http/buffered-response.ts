import type { IncomingHttpHeaders } from 'node:http';
import type { Dispatcher } from 'undici';
import type { Abortable } from '../base/deadline.ts';
import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';

export interface BufferedResponse {
  readonly status: number;
  readonly headers: Readonly<IncomingHttpHeaders>;
  readonly text: string;
}

/** Bytes of the responses that one client is collecting. */
export interface Collecting {
  bytes: number;
}

/** A response up to this size never fails because of the limit on the total size of concurrent responses. */
const ORDINARY_BYTES = 1024 * 1024;

/**
 * Sends a request and collects its response. It avoids undici's `request`, which creates a stream for each body. For a
 * typical response of a few hundred bytes, that stream is a third of the cost. Throws the signal's reason, a Failure
 * `BodyTooLarge`, or the error that broke the connection.
 */
export function requestBuffered(
  dispatcher: Dispatcher,
  request: Dispatcher.DispatchOptions,
  bodyBytesMax: number,
  collecting: Collecting,
  signal: Abortable,
): Promise<BufferedResponse> {
  return new Promise((resolve, reject) => {
    const collector = new Collector(bodyBytesMax, collecting, signal, resolve, reject);
    if (!signal.aborted) dispatcher.dispatch(request, collector);
  });
}

class Collector implements Dispatcher.DispatchHandler {
  private readonly bodyBytesMax: number;
  private readonly collecting: Collecting;
  private readonly signal: Abortable;
  private readonly resolve: (answer: BufferedResponse) => void;
  private readonly reject: (error: unknown) => void;
  /** Set when the request has a connection. */
  private controller: Dispatcher.DispatchController | undefined;
  /** Set when the caller no longer waits for the response. */
  private failure: { readonly error: unknown } | undefined;
  private status = 0;
  private headers: IncomingHttpHeaders = {};
  private readonly chunks: Buffer[] = [];
  private sizeBytes = 0;

  constructor(
    bodyBytesMax: number,
    collecting: Collecting,
    signal: Abortable,
    resolve: (answer: BufferedResponse) => void,
    reject: (error: unknown) => void,
  ) {
    this.bodyBytesMax = bodyBytesMax;
    this.collecting = collecting;
    this.signal = signal;
    this.resolve = resolve;
    this.reject = reject;
    if (signal.aborted) this.onAbort();
    else signal.addEventListener('abort', this.onAbort, { once: true });
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.controller = controller;
    if (this.failure !== undefined) controller.abort(this.failure.error as Error);
  }

  /** Also called for each interim response. */
  onResponseStart(_controller: Dispatcher.DispatchController, status: number, headers: IncomingHttpHeaders): void {
    this.status = status;
    this.headers = headers;
  }

  onResponseData(_controller: Dispatcher.DispatchController, chunk: Buffer): void {
    if (this.failure !== undefined) return;
    this.chunks.push(chunk);
    this.sizeBytes += chunk.length;
    this.collecting.bytes += chunk.length;
    const togetherMax = Math.max(limits.responsesTogetherBytesMax, 2 * this.bodyBytesMax);
    if (this.sizeBytes > this.bodyBytesMax) {
      this.fail(new Failure('BodyTooLarge', `the response is larger than ${this.bodyBytesMax} bytes`));
    } else if (this.sizeBytes > ORDINARY_BYTES && this.collecting.bytes > togetherMax) {
      this.fail(new Failure('BodyTooLarge', `concurrent responses are larger than ${togetherMax} bytes together`));
    }
  }

  onResponseEnd(): void {
    const [first] = this.chunks;
    const body = first !== undefined && this.chunks.length === 1 ? first : Buffer.concat(this.chunks);
    this.release();
    this.resolve({ status: this.status, headers: this.headers, text: body.toString('utf8') });
  }

  onResponseError(_controller: Dispatcher.DispatchController, error: Error): void {
    this.fail(error);
  }

  private readonly onAbort = (): void => this.fail(this.signal.reason);

  private release(): void {
    this.signal.removeEventListener('abort', this.onAbort);
    this.collecting.bytes -= this.sizeBytes;
    this.sizeBytes = 0;
    this.chunks.length = 0;
  }

  private fail(error: unknown): void {
    if (this.failure !== undefined) return;
    this.failure = { error };
    this.release();
    this.reject(error);
    this.controller?.abort(error as Error);
  }
}
