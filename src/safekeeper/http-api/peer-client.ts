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
   * Requests the timeline as a tar archive for safekeeper `destination`. The iteration throws when the body is cut; the
   * content must prove that it is complete. A chunk is valid until the next one is requested. The caller must read or
   * destroy the body. `isCoded` says whether it has the offered content coding.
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
