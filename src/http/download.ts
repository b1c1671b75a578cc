import { validateHeaderValue } from 'node:http';
import { Failure } from '../base/failure.ts';
import type { BodyFraming } from './body-framing.ts';
import { framingOf, type ResponseHead, ResponseHeadReader } from './response-head.ts';
import type { SocketReader, SocketReaders } from './socket-reader.ts';

/** A body that is still arriving. A chunk is valid until the next one is requested. */
export interface DownloadBody extends AsyncIterable<Uint8Array> {
  destroy(error?: Error): void;
}

export interface Download extends ResponseHead {
  readonly body: DownloadBody;
}

export interface DownloadOptions {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string | string[]>>;
  readonly sockets: SocketReaders;
}

/**
 * GETs an `http:` URL on a connection of its own. Chunks are neither copied nor allocated, which saves CPU time
 * (docs/internals/benchmarks.md). Resolves once the headers have arrived; the caller must then read or destroy the
 * body. `headersSignal` aborts the download before that point, and `signal` after it. Throws the signal's reason, a
 * Failure `InvalidResponse`, or the system's error.
 */
export async function download(
  { url, headers, sockets }: DownloadOptions,
  headersSignal: AbortSignal,
  signal: AbortSignal,
): Promise<Download> {
  headersSignal.throwIfAborted();
  const request = formatRequest(url, headers);
  const reader = sockets.connect({ host: hostOf(url), port: Number(url.port === '' ? 80 : url.port) });
  try {
    const { head, rest } = await destroyedBy(headersSignal, reader, async () => {
      reader.write(request);
      return await readHead(reader);
    });
    const content = new ContentReader(reader, framingOf(head), rest);
    const stop = () => reader.destroy(signal.reason as Error);
    if (signal.aborted) stop();
    signal.addEventListener('abort', stop, { once: true });
    reader.whenClosed(() => signal.removeEventListener('abort', stop));
    const destroy = (error = new Failure('Unreachable', 'the response is not read any further')) =>
      reader.destroy(error);
    return { ...head, body: { [Symbol.asyncIterator]: () => content, destroy } };
  } catch (error) {
    reader[Symbol.dispose]();
    throw error;
  }
}

/** Name or address to connect to, without the brackets of an IPv6 address. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[(.*)\]$/, '$1');
}

/** Runs `work`, and destroys the reader when the signal is aborted meanwhile. */
async function destroyedBy<Output>(
  signal: AbortSignal,
  reader: SocketReader,
  work: () => Promise<Output>,
): Promise<Output> {
  const stop = () => reader.destroy(signal.reason as Error);
  signal.addEventListener('abort', stop, { once: true });
  try {
    return await work();
  } finally {
    signal.removeEventListener('abort', stop);
  }
}

function formatRequest(url: URL, headers: DownloadOptions['headers']): string {
  const all = { host: url.host, connection: 'close', ...headers };
  const pairs = Object.entries(all).flatMap(([name, values]) => [values].flat().map((value) => [name, value] as const));
  const lines = pairs.map(([name, value]) => {
    validateHeaderValue(name, value);
    return `${name}: ${value}\r\n`;
  });
  return `GET ${url.pathname}${url.search} HTTP/1.1\r\n${lines.join('')}\r\n`;
}

async function readHead(reader: SocketReader): Promise<{ readonly head: ResponseHead; readonly rest: Uint8Array }> {
  const collector = new ResponseHeadReader();
  for (;;) {
    const bytes = await reader.read();
    if (bytes === undefined) throw new Failure('Unreachable', 'the connection was closed before the response');
    const found = collector.push(bytes);
    if (found !== undefined) return { head: found.head, rest: bytes.subarray(found.usedBytes) };
  }
}

/**
 * Iterates over the content of a body, beginning with the bytes that arrived together with the headers. It is a class
 * and not an async generator, because a generator would be slower.
 */
class ContentReader implements AsyncIterableIterator<Uint8Array> {
  private readonly reader: SocketReader;
  private readonly framing: BodyFraming;
  /** Bytes that were read; those from `at` on were not returned yet. */
  private bytes: Uint8Array;
  private at = 0;
  private isOver = false;

  constructor(reader: SocketReader, framing: BodyFraming, first: Uint8Array) {
    this.reader = reader;
    this.framing = framing;
    this.bytes = first;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Uint8Array, void>> {
    try {
      while (!this.isOver) {
        this.reader.requireWhole();
        const part = this.framing.next(this.bytes, this.at);
        if (part !== undefined) {
          this.at = part.to;
          return { done: false, value: this.bytes.subarray(part.from, part.to) };
        }
        if (this.framing.isComplete) return this.end();
        const bytes = await this.reader.read();
        if (bytes === undefined) {
          if (this.framing.endsWithConnection) return this.end();
          throw new Failure('Unreachable', 'the connection was closed within the body');
        }
        this.bytes = bytes;
        this.at = 0;
      }
      return this.end();
    } catch (error) {
      this.reader[Symbol.dispose]();
      throw error;
    }
  }

  async return(): Promise<IteratorResult<Uint8Array, void>> {
    return this.end();
  }

  private end(): IteratorResult<Uint8Array, void> {
    this.isOver = true;
    this.reader[Symbol.dispose]();
    return { done: true, value: undefined };
  }
}
