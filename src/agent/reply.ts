import type { IncomingMessage, ServerResponse } from 'node:http';
import { startDeadline } from '../base/deadline.ts';
import { stringifyLosslessJson } from '../http/json.ts';

/**
 * A handler's response. A `stream` has status 200 and a chunked body. If its iteration throws, the connection is closed
 * before the body is complete.
 */
export type Reply =
  | { readonly kind: 'json'; readonly status: number; readonly body: unknown }
  | { readonly kind: 'text'; readonly status: number; readonly contentType: string; readonly text: string }
  | {
      readonly kind: 'stream';
      readonly open: (signal: AbortSignal) => AsyncIterable<Uint8Array>;
      /** A content coding for the body. It is applied only if the request's `accept-encoding` header names it. */
      readonly coding?: ContentCoding;
    };

export interface ContentCoding {
  readonly name: string;
  readonly encode: (content: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;
}

/** Status 200. `bigint` values become plain integers. */
export function jsonReply(body: unknown): Reply {
  return { kind: 'json', status: 200, body };
}

/** An error response with the same JSON body as a safekeeper's. */
export function errorReply(status: number, message: string): Reply {
  return { kind: 'json', status, body: { msg: message } };
}

/** For unknown paths and wrong methods. */
export const NOT_FOUND: Reply = { kind: 'text', status: 404, contentType: 'text/plain', text: 'Not Found' };

/**
 * Sends the response. A stream is cut short if it fails, if the signal aborts, or if it makes no progress for
 * `stallTimeoutMs`, which includes a client that does not read. The connection is then closed without the terminating
 * chunk, so that the body cannot look complete, and the promise rejects with the failure. Everything that the stream
 * returned before a failure is sent first.
 */
export async function sendReply(
  request: IncomingMessage,
  response: ServerResponse,
  answer: Reply,
  stallTimeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  switch (answer.kind) {
    case 'json':
      return sendWhole(response, answer.status, 'application/json', stringifyLosslessJson(answer.body));
    case 'text':
      return sendWhole(response, answer.status, answer.contentType, answer.text);
    case 'stream':
      // HTTP/1.0 has no chunked encoding, so a body that was cut short would look complete.
      if (request.httpVersion !== '1.1') {
        const body = { msg: 'this response is streamed in chunks: use HTTP/1.1' };
        return sendWhole(response, 505, 'application/json', stringifyLosslessJson(body));
      }
      return await sendStream(response, answer, acceptedCoding(request, answer.coding), stallTimeoutMs, signal);
  }
}

function sendWhole(response: ServerResponse, status: number, contentType: string, text: string): void {
  response.writeHead(status, { 'content-type': contentType, 'content-length': Buffer.byteLength(text) });
  response.end(text);
}

/**
 * Returns `coding` only if the request lists it by name. A client that sends `*` may know only the standard codings.
 */
function acceptedCoding(request: IncomingMessage, coding: ContentCoding | undefined): ContentCoding | undefined {
  const accepted = (request.headers['accept-encoding'] ?? '').split(',');
  return accepted.some((name) => name.trim().toLowerCase() === coding?.name) ? coding : undefined;
}

async function sendStream(
  response: ServerResponse,
  { open }: Extract<Reply, { kind: 'stream' }>,
  coding: ContentCoding | undefined,
  stallTimeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  using stall = startDeadline(stallTimeoutMs, 'the next chunk of the response', signal);
  response.writeHead(200, {
    'content-type': 'application/octet-stream',
    'transfer-encoding': 'chunked',
    ...(coding === undefined ? {} : { 'content-encoding': coding.name }),
  });
  response.flushHeaders();
  let flushed = Promise.resolve();
  try {
    const content = open(stall.signal);
    for await (const chunk of coding === undefined ? content : coding.encode(content)) {
      // The previous chunk was being sent while this one was read. Wait for that write before requesting another chunk,
      // because the stream may then reuse the previous chunk's buffer.
      await flushed;
      stall.extend();
      flushed = write(response, chunk, stall.signal);
      // The next iteration awaits `flushed` and throws its error. Until then, a rejection must not count as unhandled.
      flushed.catch(() => {});
    }
    await end(response, stall.signal);
  } catch (error) {
    await flushed.catch(() => {});
    response.destroy();
    throw error;
  }
}

/** Resolves when the kernel has taken the bytes. */
function write(response: ServerResponse, chunk: Uint8Array, signal: AbortSignal): Promise<void> {
  return untilAborted(signal, (done) => response.write(chunk, done));
}

function end(response: ServerResponse, signal: AbortSignal): Promise<void> {
  return untilAborted(signal, (done) => response.end(done));
}

function untilAborted(signal: AbortSignal, start: (done: (error?: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(signal.reason as Error);
    const onAbort = () => reject(signal.reason as Error);
    signal.addEventListener('abort', onAbort, { once: true });
    start((error) => {
      signal.removeEventListener('abort', onAbort);
      if (error instanceof Error) reject(error);
      else resolve();
    });
  });
}
