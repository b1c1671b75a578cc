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
