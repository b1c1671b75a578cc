import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { redact, rememberSecret } from '../base/secrets.ts';
import { type CredentialSource, openReloaded } from './reloaded.ts';

/**
 * A bearer token that may change while the program runs. The HTTP client calls `refresh` once after a 401 or a 403.
 * Safekeepers respond 403 to an expired token.
 */
export interface TokenSource {
  current(): Promise<string | undefined>;
  refresh(): Promise<string | undefined>;
}

/**
 * The characters of a bearer token (RFC 6750). Other characters could alter the HTTP request that carries the token.
 */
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
 * Extracts a token from pasted text, which may have white space, quotes, or a prefix such as `Authorization: Bearer`.
 * Throws a Failure `CredentialsInvalid` that does not quote the text.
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

// A server may quote the credentials that it refuses. The functions below redact error responses as they arrive, before
// other code can truncate or store them.

interface Streamed<Chunk> {
  readonly status: number;
  readonly body: AsyncIterable<Chunk> & { destroy(error?: Error): void };
}

/**
 * A shorter token is redacted only in 401 and 403 responses. Replacing a placeholder token such as `x` everywhere would
 * garble the error messages by which a missing timeline is recognized.
 */
const TOKEN_LENGTH_MIN = 8;
const SECRET_HEADER = /^(authorization|x-amz-security-token)$/i;

/**
 * Hides the credentials in a request's headers from all later output. Request signatures are not remembered, because
 * each is valid for only one request.
 */
export function rememberCredentials(headers: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(headers)) {
    const secret = SECRET_HEADER.test(name) ? /^(?:Bearer |Basic )?(\S+)$/.exec(String(value))?.[1] : undefined;
    if (secret !== undefined) rememberSecret(secret);
  }
}

export function redactResponse<Whole extends { readonly status: number; readonly text: string }>(
  response: Whole,
  token: string | undefined,
): Whole {
  return response.status < 300 ? response : { ...response, text: redactError(response.status, response.text, token) };
}

export function redactStream<Stream extends Streamed<Uint8Array>>(
  stream: Stream,
  token: string | undefined,
): Stream | (Omit<Stream, 'body'> & Streamed<Buffer>) {
  if (stream.status < 300) return stream;
  async function* read(): AsyncGenerator<Buffer> {
    const decoder = new TextDecoder();
    let text = '';
    for await (const chunk of stream.body) {
      text += decoder.decode(chunk, { stream: true });
      if (text.length > limits.errorBodyBytesMax) break;
    }
    yield Buffer.from(redactError(stream.status, text, token));
  }
  return { ...stream, body: Object.assign(read(), { destroy: (error?: Error) => stream.body.destroy(error) }) };
}

function redactError(status: number, text: string, token: string | undefined): string {
  const isSecret = token !== undefined && (status === 401 || status === 403 || token.length >= TOKEN_LENGTH_MIN);
  return redact((isSecret ? text.replaceAll(token, '[token]') : text).slice(0, limits.errorBodyBytesMax));
}
