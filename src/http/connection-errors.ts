import { subscribe } from 'node:diagnostics_channel';
import type { DiagnosticsChannel } from 'undici';
import { errorCode } from '../base/failure.ts';

const UNTRUSTED: ReadonlySet<string> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);
/** Messages of OpenSSL for a response that is not TLS. */
const NO_TLS = /wrong version number|packet length too long|http request|record layer failure/i;

/**
 * Explains a failed connection and what to change, if the error itself does not. `caSetting` is the name of the setting
 * for trusted CAs.
 */
export function explainConnection(url: string, error: unknown, caSetting: string | undefined): string | undefined {
  const code = errorCode(error) ?? '';
  const message = error instanceof Error ? error.message : '';
  if (/^http:/i.test(url)) {
    return message.includes('Expected HTTP/')
      ? 'the response is not HTTP: the address may have to begin with https://'
      : undefined;
  }
  if (UNTRUSTED.has(code)) {
    const remedy = caSetting === undefined ? '' : `: name the CA certificate with ${caSetting}`;
    return `certificate signed by an unknown CA${remedy}`;
  }
  return NO_TLS.test(message) ? 'there is no TLS at this port: the address may have to begin with http://' : undefined;
}

const CLOSED: ReadonlySet<string | undefined> = new Set(['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET']);

/**
 * The requests that were sent over a reused connection, and the errors with which such a connection was closed. Only
 * undici's diagnostics channels show which connection a request has used.
 */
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
