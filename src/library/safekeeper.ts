import { NEVER_ABORTED } from '../base/deadline.ts';
import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import { HttpClient } from '../http/client.ts';
import { fixedToken } from '../http/tokens.ts';
import type { TimelineAnswer } from '../safekeeper/http-api/api.ts';
import { PeerClient } from '../safekeeper/http-api/peer-client.ts';
import { WatchedBody } from '../transfer/stream/watched-body.ts';

export interface SafekeeperOptions {
  /** For example `http://safekeeper-1:7676`. */
  readonly url: string;
  /** A JWT with the scope `safekeeperdata`. */
  readonly token?: string;
  /** The CAs to trust (PEM) instead of the system's. */
  readonly ca?: string;
}

/**
 * One safekeeper, or an `agent`, over HTTP. Every call has a deadline and throws a Failure: `Unreachable`,
 * `DeadlineExceeded`, `CredentialsInvalid`, `SafekeeperRefused`, `UnexpectedAnswer`.
 */
export class Safekeeper {
  readonly #http: HttpClient;
  readonly #client: PeerClient;

  /** Throws a Failure `AddressInvalid` or `CredentialsInvalid`. */
  constructor({ url, token, ca }: SafekeeperOptions) {
    if (!URL.canParse(url) || !/^https?:\/\/[^/?#@]+(\/[^?#@]*)?$/i.test(url)) {
      throw new Failure('AddressInvalid', 'url must be like http://safekeeper-1:7676', { retry: 'never' });
    }
    this.#http = new HttpClient({
      settings: { ca: 'ca', token: 'token' },
      ...(token === undefined ? {} : { token: fixedToken(token) }),
      ...(ca === undefined ? {} : { ca }),
    });
    this.#client = new PeerClient({ http: this.#http, url });
  }

  /** The id that the safekeeper reports. */
  async id(signal: AbortSignal = never()): Promise<SafekeeperId> {
    return (await this.#client.nodeStatus(signal)).id;
  }

  /** All of its timelines. The list is only complete when the iteration ends without an error. */
  async *timelines(signal: AbortSignal = never()): AsyncGenerator<TenantTimelineId> {
    for await (const batch of this.#client.listTimelines(signal)) yield* batch;
  }

  /**
   * The safekeeper's response about one timeline. A failed request does not throw, but returns the kind `Unreachable`
   * or `Unknown`. Throws only the signal's reason.
   */
  async timeline(id: TenantTimelineId, signal: AbortSignal = never()): Promise<TimelineAnswer> {
    return await this.#client.timelineStatus(id, signal);
  }

  /**
   * Streams a snapshot of one timeline, made for safekeeper `recipient`, which must not be this safekeeper. Use
   * `readSnapshot` to check that the snapshot is complete.
   */
  async *snapshot(
    id: TenantTimelineId,
    recipient: SafekeeperId,
    signal: AbortSignal = never(),
  ): AsyncGenerator<Uint8Array> {
    const { body } = await this.#client.snapshot(id, recipient, signal);
    using chunks = new WatchedBody(body, { stallTimeoutMs: limits.snapshotStallTimeoutMs }, signal);
    // Yield a copy, because the next read overwrites the chunk.
    for await (const chunk of chunks) yield Uint8Array.from(chunk);
  }

  /** Aborts running requests and closes the connections. */
  async close(): Promise<void> {
    await this.#http[Symbol.asyncDispose]();
  }
}

function never(): AbortSignal {
  return NEVER_ABORTED;
}
