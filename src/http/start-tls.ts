import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { untilAborted } from '../base/deadline.ts';
import { Failure } from '../base/failure.ts';
import type { SocketReader, SocketTarget } from './socket-reader.ts';
import { TlsReader } from './tls-reader.ts';

/** A connection with or without TLS. */
export type ByteConnection = Pick<SocketReader, 'read' | 'write' | 'localAddress' | 'destroy' | typeof Symbol.dispose>;

/**
 * How a protocol that begins in plain text switches to TLS: the client sends `request`, and the server responds with
 * `consent`. Both are Latin-1, one byte for each character.
 */
export interface TlsPrelude {
  readonly request: string;
  readonly consent: string;
}

/**
 * Connects, negotiates TLS with `prelude`, and then calls `secure` for the handshake. Throws if the server declines.
 * The signal aborts only this call, not the returned connection.
 */
export async function startTls(
  target: SocketTarget,
  prelude: TlsPrelude,
  secure: (plain: Socket) => Promise<Socket>,
  signal: AbortSignal,
): Promise<ByteConnection> {
  const plain = connect({ ...target, noDelay: true }).on('error', () => undefined);
  try {
    plain.write(prelude.request, 'latin1');
    await once(plain, 'readable', { signal });
    // The response must be exactly the consent. Any further bytes would have arrived before TLS, unauthenticated.
    if ((plain.read() as Buffer | null)?.toString('latin1') !== prelude.consent) {
      throw new Failure('Unreachable', `port ${target.port} of ${target.host} does not offer TLS`);
    }
    return new TlsReader(await untilAborted(secure(plain), signal));
  } catch (error) {
    plain.destroy();
    throw error;
  }
}
