import { Failure } from '../../base/failure.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import type { HttpClient } from '../../http/client.ts';
import type { Download } from '../../http/download.ts';
import { readErrorBody, timelinePath } from './client.ts';
import { WalClient } from './wal-client.ts';

/** A safekeeper's API for its peers: it also sends snapshots of its timelines. */
export class PeerClient extends WalClient {
  private readonly peer: HttpClient;

  constructor(options: { readonly http: HttpClient; readonly url: string }) {
    super(options);
    this.peer = options.http;
  }

  /**
   * Requests the timeline as a tar archive for safekeeper `destination`. The caller must read or destroy the body, and
   * a chunk is valid only until the next one is requested. Reading throws if the response is truncated, but the caller
   * must still check that the archive itself is complete.
   *
   * `coding` is offered in `Accept-Encoding`, and `isCoded` says whether the response uses it.
   */
  async snapshot(
    timeline: TenantTimelineId,
    destination: SafekeeperId,
    signal: AbortSignal,
    coding?: string,
  ): Promise<Download & { readonly isCoded: boolean }> {
    const path = `${timelinePath(timeline)}/snapshot/${destination}`;
    const offer = coding === undefined ? {} : { headers: { 'accept-encoding': coding } };
    const stream = await this.peer.download({ ...this.toRequest({ method: 'GET', path }), ...offer }, signal);
    if (stream.status !== 200) {
      const text = await readErrorBody(stream, signal);
      throw this.refusal({ status: stream.status, headers: stream.headers, text });
    }
    if (stream.headers['transfer-encoding'] === undefined && stream.headers['content-length'] === undefined) {
      stream.body.destroy();
      throw new Failure(
        'UnexpectedAnswer',
        `${this.url}: the snapshot has neither a length nor chunks (Content-Length, Transfer-Encoding), so a truncation would go unnoticed`,
      );
    }
    const sent = stream.headers['content-encoding'];
    if (sent !== undefined && sent !== coding) {
      stream.body.destroy();
      throw new Failure(
        'UnexpectedAnswer',
        `${this.url}: the response has the content coding ${String(sent)}, which was not requested`,
      );
    }
    return { ...stream, isCoded: sent !== undefined };
  }
}
