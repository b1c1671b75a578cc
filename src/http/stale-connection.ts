import { subscribe } from 'node:diagnostics_channel';
import type { DiagnosticsChannel } from 'undici';
import { errorCode } from '../base/failure.ts';

const CLOSED: ReadonlySet<string | undefined> = new Set(['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET']);

/** Requests over a connection that had carried a response before, and their errors. Only undici's diagnostics tell. */
const reused = new WeakSet<object>();

subscribe('undici:client:sendHeaders', (message) => {
  const { request, socket } = message as DiagnosticsChannel.ClientSendHeadersMessage;
  if (socket.bytesRead > 0) reused.add(request);
});
subscribe('undici:request:error', (message) => {
  const { request, error } = message as DiagnosticsChannel.RequestErrorMessage;
  if (reused.has(request) && CLOSED.has(errorCode(error))) reused.add(error);
});

/**
 * Whether a request failed because a pooled connection was closed. Servers and gateways close idle ones at any time, so
 * that says nothing about the server's health.
 */
export function isStaleConnection(error: unknown): boolean {
  return error instanceof Error && reused.has(error);
}
