import { Failure } from '../base/failure.ts';
import type { TokenSource } from './client.ts';
import { type CredentialSource, openReloaded } from './reloaded.ts';

/** Characters of a bearer token (RFC 6750). Others could change the request that carries it. */
const TOKEN = /^[A-Za-z0-9._~+/-]+=*$/;

/** Reads the bearer token in a file, without white space around it. Throws a Failure `CredentialsInvalid`. */
export function openTokenFile(path: string, source: CredentialSource): Promise<TokenSource> {
  return openReloaded({ paths: { token: path }, parse: ({ token }) => parseBearerToken(token.join('\n')) }, source);
}

/** A token that never changes. Throws a Failure `CredentialsInvalid` when it does not look like one. */
export function fixedToken(text: string): TokenSource {
  const token = parseBearerToken(text);
  return { current: () => Promise.resolve(token), refresh: () => Promise.resolve(token) };
}

/**
 * Parses a token without white space around it, also from a header or from JSON. Throws a Failure `CredentialsInvalid`
 * that does not quote the text.
 */
export function parseBearerToken(text: string): string {
  const token = text
    .trim()
    .replace(/^(["'])(.*)\1$/, '$2')
    .replace(/^(Authorization:\s*)?Bearer\s+/i, '');
  if (TOKEN.test(token)) return token;
  const problem = token === '' ? 'it is empty' : 'it has characters that a bearer token cannot have';
  throw new Failure('CredentialsInvalid', `the token cannot be used: ${problem}`, { retry: 'after-change' });
}
