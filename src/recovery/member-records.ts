import type { Clock } from '../base/clock.ts';
import { startDeadline, untilAborted } from '../base/deadline.ts';
import { limits } from '../base/limits.ts';
import type { TenantTimelineId } from '../domain/ids.ts';
import { type Lsn, lsn } from '../domain/lsn.ts';
import type { ReplicaStatus } from '../domain/observation.ts';
import { checkSegment, recordRange } from '../safekeeper/control-file/check-records.ts';
import type { WalClient } from '../safekeeper/http-api/wal-client.ts';
import type { WalRange } from '../safekeeper/http-api/wal-digest.ts';
import { parseSegmentFileName, segmentNumber, segmentStart } from '../safekeeper/wal/wal-segment.ts';
import type { WalFile, WalSource } from '../safekeeper/wal/wal-walk.ts';
import { keeps, type RecordVerdict } from './compare-wal.ts';

type Connection = Awaited<ReturnType<WalClient['openWalStream']>>;

/**
 * Checks the committed records of one segment on a running safekeeper, by streaming them from its WAL service. Returns
 * `Unknown` if the WAL cannot be streamed. Throws only the signal's reason.
 */
export async function checkMemberRecords(
  { client, status }: { readonly client: WalClient; readonly status: ReplicaStatus },
  timeline: TenantTimelineId,
  { from, until }: WalRange,
  clock: Pick<Clock, 'monotonicMs'>,
  signal: AbortSignal,
): Promise<RecordVerdict> {
  using deadline = startDeadline(limits.walReadTimeoutMs, 'reading WAL', signal);
  try {
    const view = await client.walServiceView(timeline, deadline.signal);
    const port = view?.port;
    if (view === undefined || port === undefined) return 'Unknown';
    const connect = (at: Lsn) =>
      client.openWalStream(port, { timeline, from: at, term: undefined, clock }, deadline.signal);
    using source = new StreamedWal(connect, status, deadline.signal);
    // The segment's first record may begin in the previous segment, so start there if the member still has that
    // segment.
    const start = keeps(status, lsn(from - 1n)) ? lsn(from - 1n) : from;
    const buffer = new Uint8Array(limits.walSegmentSizeMin / 8);
    let range = recordRange(view.controlFile, segmentNumber(start, status.walSegmentSize), until);
    let verdict: RecordVerdict = 'Sound';
    while (range.startLsn < range.endLsn) {
      const { fault, rest } = await checkSegment(source, range, [buffer], deadline.signal);
      if (fault?.isReadable === false) return 'Damaged';
      if (fault !== undefined) verdict = 'Odd';
      range = rest;
    }
    return verdict;
  } catch {
    signal.throwIfAborted();
    return 'Unknown';
  }
}

/**
 * Presents a safekeeper's stream of committed WAL as segment files. A read that does not begin where the previous read
 * ended opens a new stream.
 */
class StreamedWal implements WalSource, Disposable {
  private readonly connect: (from: Lsn) => Promise<Connection>;
  private readonly status: ReplicaStatus;
  private readonly signal: AbortSignal;
  private current: (Connection & { position: bigint; rest: Uint8Array }) | undefined;

  constructor(connect: (from: Lsn) => Promise<Connection>, status: ReplicaStatus, signal: AbortSignal) {
    this.connect = connect;
    this.status = status;
    this.signal = signal;
  }

  async open(fileName: string): Promise<WalFile | undefined> {
    const { walSegmentSize } = this.status;
    const segment = parseSegmentFileName(fileName, walSegmentSize)?.segment;
    if (segment === undefined) return undefined;
    return {
      readAt: (buffer, offset) => this.read(buffer, lsn(segmentStart(segment, walSegmentSize) + BigInt(offset))),
      [Symbol.asyncDispose]: async () => undefined,
    };
  }

  [Symbol.dispose](): void {
    this.current?.reader[Symbol.dispose]();
  }

  private async read(buffer: Uint8Array, position: Lsn): Promise<number> {
    const count = Math.min(buffer.length, Number(this.status.commitLsn - position));
    if (count <= 0) return 0;
    if (this.current?.position !== position) {
      this[Symbol.dispose]();
      this.current = { ...(await this.connect(position)), position, rest: new Uint8Array(0) };
    }
    const { current } = this;
    for (let at = 0; at < count;) {
      if (current.rest.length === 0) current.rest = await untilAborted(current.stream.read(), this.signal);
      const piece = current.rest.subarray(0, count - at);
      buffer.set(piece, at);
      current.rest = current.rest.subarray(piece.length);
      at += piece.length;
    }
    current.position += BigInt(count);
    return count;
  }
}
