import { startDeadline, untilAborted } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import type { HttpSender } from '../../http/client.ts';
import type { ByteConnection } from '../../http/start-tls.ts';
import { pushWal, type WalPush } from '../wal/wal-push.ts';
import { SSL_REQUEST, WalStream, type WalStreamRequest } from '../wal/wal-stream.ts';
import { SafekeeperClient } from './client.ts';
import { parseWalServiceView, walServiceQuery, type WalServiceView } from './wal-service.ts';

/** Time to connect and to get the first WAL. */
export const OPEN_TIMEOUT_MS = 5_000;
/**
 * The error with which a safekeeper that runs with `--enable-tls-wal-service-api` refuses a connection without TLS. It
 * arrives before the client has sent its token.
 */
const TLS_REQUIRED = 'must connect with TLS';

/** A safekeeper's API together with its WAL service. */
export class WalClient extends SafekeeperClient {
  private readonly sender: HttpSender;
  private needsTls: boolean;

  constructor(options: { readonly http: HttpSender; readonly url: string }) {
    super(options);
    this.sender = options.http;
    this.needsTls = /^https:/i.test(options.url);
  }

  /** Undefined when the safekeeper does not have the timeline or this API. */
  async walServiceView(timeline: TenantTimelineId, signal: AbortSignal): Promise<WalServiceView | undefined> {
    const path = `/v1/debug_dump?${walServiceQuery(timeline)}`;
    const response = await this.sender.request(this.toRequest({ method: 'GET', path }), signal);
    if (response.status === 404) return undefined;
    if (response.status !== 200) throw this.refusal(response);
    return parseWalServiceView(timeline, response.text);
  }

  /** The caller disposes the reader. */
  async openWalStream(
    port: number,
    request: Omit<WalStreamRequest, 'token'>,
    signal: AbortSignal,
  ): Promise<{ readonly reader: ByteConnection; readonly stream: WalStream }> {
    return await this.converse(port, signal, async (reader, token) => ({
      reader,
      stream: await WalStream.open(reader, { ...request, token }),
    }));
  }

  async pushWal(push: WalPush, signal: AbortSignal): Promise<void> {
    const port = (await this.walServiceView(push.timeline, signal))?.port;
    if (port === undefined) throw new Failure('WalNotStreamed', `${this.url} does not name its Postgres port`);
    await this.converse(port, signal, async (connection, token) => {
      await pushWal(connection, token, push);
      connection[Symbol.dispose]();
    });
  }

  /**
   * Connects to the WAL service and runs `talk`. The connection is closed if `talk` fails.
   *
   * Uses TLS if the safekeeper's URL is `https://`, or if the safekeeper demands it. After such a demand, all later
   * connections of this client use TLS too.
   */
  private async converse<Result>(
    port: number,
    signal: AbortSignal,
    talk: (connection: ByteConnection, token: string | undefined) => Promise<Result>,
  ): Promise<Result> {
    using deadline = startDeadline(OPEN_TIMEOUT_MS, 'opening the WAL service', signal);
    const tls = this.needsTls ? SSL_REQUEST : undefined;
    const connection = await this.sender.connectBeside?.(this.url, port, deadline.signal, tls);
    if (connection === undefined)
      throw new Failure(
        'WalNotStreamed',
        `${this.url} is not the address of a whole host (a URL without a path), so its WAL service cannot be reached`,
      );
    const { reader, token } = connection;
    try {
      return await untilAborted(talk(reader, token), deadline.signal);
    } catch (error) {
      reader[Symbol.dispose]();
      if (tls !== undefined || !describeError(error).includes(TLS_REQUIRED)) throw error;
      this.needsTls = true;
      return await this.converse(port, signal, talk);
    }
  }
}
