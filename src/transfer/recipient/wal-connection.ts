import { startDeadline, untilAborted } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { ByteConnection } from '../../http/start-tls.ts';
import { WalStream, type WalStreamRequest } from '../../safekeeper/wal/wal-stream.ts';
import type { PeerStatus } from '../peer-statuses.ts';
import type { WalServices } from '../wal-services.ts';

/** Time to connect and to get the first WAL. */
export const OPEN_TIMEOUT_MS = 5_000;
/** The error of a safekeeper with `--enable-tls-wal-service-api`. It comes before the token is sent. */
const TLS_REQUIRED = 'must connect with TLS';

/**
 * Opens a stream from a peer's WAL service: with TLS if the peer is named with `https://` or demands it, and then never
 * without. The caller disposes the reader.
 */
export async function openWalStream(
  peer: Pick<PeerStatus, 'host' | 'client'>,
  port: number,
  request: Omit<WalStreamRequest, 'token'>,
  services: WalServices,
  signal: AbortSignal,
): Promise<{ readonly reader: ByteConnection; readonly stream: WalStream }> {
  using deadline = startDeadline(OPEN_TIMEOUT_MS, 'opening the WAL service', signal);
  const withTls = services.needsTls(peer.host);
  const connection = await peer.client.connectToWalService(port, deadline.signal, withTls);
  if (connection === undefined) throw new Failure('WalNotStreamed', `${peer.host} is not the address of a whole host`);
  const { reader, token } = connection;
  try {
    return { reader, stream: await untilAborted(WalStream.open(reader, { ...request, token }), deadline.signal) };
  } catch (error) {
    reader[Symbol.dispose]();
    if (withTls || !describeError(error).includes(TLS_REQUIRED)) throw error;
    services.requireTls(peer.host);
    return await openWalStream(peer, port, request, services, signal);
  }
}
