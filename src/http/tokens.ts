import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { redact, rememberSecret } from '../base/secrets.ts';
import { type CredentialSource, openReloaded } from './reloaded.ts';

/**
 * A bearer token that may change while the program runs. `refresh` is called once after a 401, or after a 403, with
 * which safekeepers refuse an expired token.
 */
export interface TokenSource {
  current(): Promise<string | undefined>;
  refresh(): Promise<string | undefined>;
}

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

// Servers may quote what they refuse. Their errors are cleaned here, before anybody shortens or stores them.

interface Streamed<Chunk> {
  readonly status: number;
  readonly body: AsyncIterable<Chunk> & { destroy(error?: Error): void };
}

/** Hiding a placeholder like `x` would garble the messages by which a missing timeline is recognized. */
const TOKEN_LENGTH_MIN = 8;
const SECRET_HEADER = /^(authorization|x-amz-security-token)$/i;

/** Keeps the credentials of a request out of all later output. Signatures are valid only once, and are left out. */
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
