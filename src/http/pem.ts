import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { describeError, Failure } from '../base/failure.ts';

const LABEL = /-----BEGIN ([A-Z0-9 ]+)-----/;
const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([^-]*)-----END \1-----\n?/g;

/**
 * Repairs PEM blocks whose lines were joined, indented, folded or written with a literal `\n`. OpenSSL would stop
 * reading a bundle at such a block, without an error.
 */
export function normalizePem(text: string): string {
  return text.replaceAll(BLOCK, (_block, label: string, body: string, at: number) => {
    const lines = body.replaceAll(/\s|\\[nr]/g, '').replaceAll(/.{1,64}/g, '$&\n');
    const lead = at === 0 || text[at - 1] === '\n' ? '' : '\n';
    return `${lead}-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
  });
}

/** Parses the first certificate in a text. Throws a Failure `CredentialsInvalid` that says what the text is instead. */
export function parseCertificate(text: string): X509Certificate {
  return parse(text, 'CERTIFICATE', 'openssl x509 -inform der', () => new X509Certificate(text));
}

/** Throws a Failure `CredentialsInvalid` that says what the text is instead, without quoting it. */
export function parsePrivateKey(text: string): KeyObject {
  if (LABEL.exec(text)?.[1] === 'ENCRYPTED PRIVATE KEY' || text.includes('Proc-Type: 4,ENCRYPTED')) {
    throw invalid('the private key has a passphrase: write it without one, for example with openssl pkey');
  }
  return parse(text, 'PRIVATE KEY', 'openssl pkey -inform der', () => createPrivateKey(text));
}

function parse<Value>(text: string, wanted: string, converter: string, read: () => Value): Value {
  try {
    return read();
  } catch (cause) {
    const label = LABEL.exec(text)?.[1];
    const accepted = `it must be PEM, with -----BEGIN ${wanted}-----`;
    if (isBinary(text)) throw invalid(`it is binary (DER or PKCS #12): ${accepted}; ${converter} converts DER`);
    if (label === undefined) throw invalid(accepted);
    if (!label.endsWith(wanted)) throw invalid(`it begins with a ${label}: ${accepted}`);
    throw invalid(`the ${wanted.toLowerCase()} is damaged: ${describeError(cause)}`);
  }
}

/** Whether the text was decoded from binary data, which yields NUL or the Unicode replacement character. */
function isBinary(text: string): boolean {
  return text.includes('\0') || text.includes('\uFFFD');
}

function invalid(problem: string): Failure {
  return new Failure('CredentialsInvalid', problem, { retry: 'after-change' });
}
