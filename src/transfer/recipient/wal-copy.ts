import { createHash, type Hash } from 'node:crypto';
import type { Clock } from '../../base/clock.ts';
import { startDeadline } from '../../base/deadline.ts';
import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import type { RateLimit } from '../../base/rate-limit.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import { type Lsn, maxLsn } from '../../domain/lsn.ts';
import { continues } from '../../domain/history/shared-history.ts';
import type { ByteConnection } from '../../http/start-tls.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import { CONTROL_FILE_NAME, encodeControlFile } from '../../safekeeper/control-file/control-file-codec.ts';
import type { TimelineStatus } from '../../safekeeper/http-api/api.ts';
import { OPEN_TIMEOUT_MS } from '../../safekeeper/http-api/wal-client.ts';
import type { WalServiceView } from '../../safekeeper/http-api/wal-service.ts';
import {
  partialSegmentFileName,
  segmentCount,
  segmentFileName,
  type SegmentRange,
  segmentsOf,
  segmentStart,
  snapshotSegmentRange,
} from '../../safekeeper/wal/wal-segment.ts';
import { APPLICATION_NAME, type WalStream } from '../../safekeeper/wal/wal-stream.ts';
import type { PeerStatus } from '../peer-statuses.ts';
import { smallFile, type TarEntry, writeArchive } from '../stream/tar-writer.ts';
import { generatedBody, type SnapshotBody } from '../stream/watched-body.ts';
import type { WalServices } from '../wal-services.ts';

export interface WalCopyOptions {
  readonly services: WalServices;
  /** Zeros for the unused rest of the last segment. */
  readonly zeros: Uint8Array;
  readonly rate: RateLimit | undefined;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /**
   * Whether the copy is a committed prefix, of which only the WAL is used and not the term. A compute may then be
   * elected during the copy, as long as its history continues that WAL.
   */
  readonly isPrefix?: boolean;
}

/**
 * Builds the same archive as the donor's snapshot, but from WAL that the donor's WAL service (its Postgres port)
 * streams. That costs a safekeeper a fraction of the CPU time, and only WAL is transferred. Returns undefined when a
 * snapshot is the only or the better way: agents have no WAL service, the service may be unreachable, and the snapshot
 * of an offloaded timeline needs no WAL. Throws only the signal's reason.
 */
export async function openWalCopy(
  id: TenantTimelineId,
  donor: PeerStatus,
  options: WalCopyOptions,
  signal: AbortSignal,
): Promise<SnapshotBody | undefined> {
  const { services } = options;
  const first = firstSegment(donor.status);
  if (first === undefined || !services.isUsable(donor.host)) return undefined;
  using deadline = startDeadline(OPEN_TIMEOUT_MS, 'opening the WAL service', signal);
  try {
    const port = await findPort(id, donor, services, deadline.signal);
    if (port === undefined) return undefined;
    const source = await openSource(id, donor, first, port, options, deadline.signal);
    if (source === undefined) return undefined;
    return generatedBody((stopped) => {
      // Close the connection when the body is destroyed, even if nobody has started to read the body.
      stopped.addEventListener('abort', () => source.reader.destroy(stopped.reason as Error), { once: true });
      return archive(source, options, stopped, signal);
    });
  } catch {
    signal.throwIfAborted();
    services.giveUp(donor.host);
    return undefined;
  }
}

/** The first segment to stream. Undefined when there are no segments, or more than a copy may have. */
function firstSegment(status: TimelineStatus): SegmentRange['first'] | undefined {
  const range = snapshotSegmentRange({ ...status, walSegmentSize: status.server.walSegmentSize });
  return range === undefined || segmentCount(range) > limits.copySegmentCountMax ? undefined : range.first;
}

async function findPort(
  id: TenantTimelineId,
  { client, host, status }: PeerStatus,
  services: WalServices,
  signal: AbortSignal,
): Promise<number | undefined> {
  const known = services.portOf(host);
  // A timeline is not offloaded while a compute is connected to it.
  const mayBeOffloaded = status.walreceivers.length === 0;
  const view = known === undefined || mayBeOffloaded ? await client.walServiceView(id, signal) : undefined;
  // Do not stream an offloaded timeline. The safekeeper would first download its WAL, and doing that for thousands of
  // timelines may fill its disk.
  if (view?.controlFile.eviction.kind === 'Offloaded') return undefined;
  const port = known ?? view?.port;
  if (port === undefined) services.giveUp(host);
  else services.learn(host, port);
  return port;
}

/** An open stream of WAL, and what the donor has said about the timeline since then. */
interface Source {
  readonly id: TenantTimelineId;
  readonly donor: PeerStatus;
  readonly reader: ByteConnection;
  readonly stream: WalStream;
  readonly controlFile: ControlFile;
  readonly segments: SegmentRange;
  readonly endLsn: Lsn;
  /**
   * Whether the donor's HTTP API lists our connection among its readers. That proves that the WAL comes from this
   * donor, and not from another safekeeper at its address. If it is not listed, for example because a short stream had
   * already ended, the WAL is compared with the donor's digest instead.
   */
  readonly isListed: boolean;
}

async function openSource(
  id: TenantTimelineId,
  donor: PeerStatus,
  first: SegmentRange['first'],
  port: number,
  { clock }: WalCopyOptions,
  signal: AbortSignal,
): Promise<Source | undefined> {
  const { client, status } = donor;
  // Pass a term only if uncommitted WAL is needed. If no compute has been elected in that term, a stream with the term
  // ends with an error in the donor's log.
  const isCommitted = status.commitLsn >= status.flushLsn;
  const from = segmentStart(first, status.server.walSegmentSize);
  const term = isCommitted ? undefined : status.term;
  const { reader, stream } = await client.openWalStream(port, { timeline: id, from, term, clock }, signal);
  try {
    const view = await client.walServiceView(id, signal);
    signal.throwIfAborted();
    if (view !== undefined) {
      const { controlFile, flushLsn } = view;
      const endLsn = isCommitted ? maxLsn(status.flushLsn, controlFile.commitLsn) : flushLsn;
      const segments = ownSegments(controlFile, endLsn);
      // The donor has already sent megabytes of WAL. Unless that WAL is committed, a compute that was elected meanwhile
      // may have replaced it.
      const isOneHistory = isCommitted || isSameHistory(status, controlFile);
      if (segments?.first === first && isOneHistory) {
        return { id, donor, reader, stream, controlFile, segments, endLsn, isListed: isReadBy(view, reader) };
      }
    }
    reader[Symbol.dispose]();
    return undefined;
  } catch (error) {
    reader[Symbol.dispose]();
    throw error;
  }
}

/** The segments of a copy; undefined unless the safekeeper has all of them on its own disk. */
export function ownSegments(controlFile: ControlFile, endLsn: Lsn): SegmentRange | undefined {
  const { walSegmentSize } = controlFile.server;
  const range = snapshotSegmentRange({ ...controlFile, flushLsn: endLsn, walSegmentSize });
  if (range === undefined || controlFile.eviction.kind === 'Offloaded') return undefined;
  const startLsn = maxLsn(segmentStart(range.first, walSegmentSize), controlFile.timelineStartLsn);
  return controlFile.localStartLsn <= startLsn ? range : undefined;
}

function isReadBy({ readers }: WalServiceView, { localAddress }: ByteConnection): boolean {
  return readers.some(({ address, application }) => address === localAddress && application === APPLICATION_NAME);
}

/**
 * Generates the archive. It throws before the end-of-archive marker unless all WAL is the donor's and of one history.
 * After a failure or an early end, such as a stalled connection, copies from this donor use snapshots for a while. There
 * are two exceptions, in which the WAL service is not at fault: the donor's term or term history has changed, or the
 * caller has cancelled the copy.
 */
async function* archive(source: Source, options: WalCopyOptions, stopped: AbortSignal, cancelled: AbortSignal) {
  let isAtFault = true;
  try {
    yield* writeArchive(entriesOf(source, options, stopped));
    isAtFault = false;
  } catch (error) {
    isAtFault = !(await hasNewLeader(source, stopped));
    throw error;
  } finally {
    if (isAtFault && !cancelled.aborted) options.services.giveUp(source.donor.host);
  }
}

async function hasNewLeader({ id, donor, controlFile }: Source, signal: AbortSignal): Promise<boolean> {
  const view = await donor.client.walServiceView(id, signal).catch(() => undefined);
  return view !== undefined && !isSameHistory(view.controlFile, controlFile);
}

async function* entriesOf(
  source: Source,
  { zeros, rate, isPrefix = false }: WalCopyOptions,
  stopped: AbortSignal,
): AsyncGenerator<TarEntry, void, undefined> {
  const { reader, stream, controlFile, segments, endLsn, isListed } = source;
  using _reader = reader;
  const { walSegmentSize } = controlFile.server;
  yield smallFile(CONTROL_FILE_NAME, encodeControlFile(controlFile));
  const proof = isListed ? undefined : new WalProof(source);
  let rest: Uint8Array = new Uint8Array(0);
  async function* read(usedBytes: number) {
    for (let at = 0; at < usedBytes;) {
      if (rest.length === 0) {
        rest = await stream.read();
        rate?.count(rest.length);
      }
      const piece = rest.subarray(0, usedBytes - at);
      rest = rest.subarray(piece.length);
      proof?.add(piece);
      yield piece;
      at += piece.length;
    }
    for (let at = usedBytes; at < walSegmentSize;) {
      const piece = zeros.subarray(0, walSegmentSize - at);
      yield piece;
      at += piece.length;
    }
  }
  for (const segment of segmentsOf(segments)) {
    const usedBytes = Math.min(walSegmentSize, Number(endLsn - segmentStart(segment, walSegmentSize)));
    const nameOf = usedBytes < walSegmentSize ? partialSegmentFileName : segmentFileName;
    yield { name: nameOf(segment, walSegmentSize), sizeBytes: walSegmentSize, modifiedMs: 0, content: read(usedBytes) };
  }
  await requireSameHistory(source, isPrefix, stopped);
  if (proof !== undefined && !(await proof.isGiven(stopped))) {
    throw new Failure('SnapshotBroken', "the WAL service at that address sends WAL that differs from the donor's");
  }
}

/**
 * Throws if the donor's WAL may have been replaced during the copy. Comparing the term and the term history is enough,
 * because they change as soon as a newly elected compute may replace WAL.
 */
async function requireSameHistory(
  { id, donor, controlFile, endLsn }: Source,
  isPrefix: boolean,
  signal: AbortSignal,
): Promise<void> {
  const now = (await donor.client.walServiceView(id, signal))?.controlFile;
  const logOf = ({ termHistory }: Votes) => ({ termHistory, flushLsn: endLsn });
  const holds = (votes: Votes) =>
    isSameHistory(votes, controlFile) || (isPrefix && continues(logOf(votes), logOf(controlFile)));
  if (now !== undefined && holds(now)) return;
  throw new Failure('SnapshotBroken', 'the term of the donor changed during the copy');
}

type Votes = Pick<ControlFile, 'term' | 'termHistory'>;

export function isSameHistory(one: Votes, other: Votes): boolean {
  const entriesOf = ({ termHistory }: Votes) => termHistory.map(({ term, lsn }) => `${term}@${lsn}`).join();
  return one.term === other.term && entriesOf(one) === entriesOf(other);
}

/** Compares the received WAL with the donor's digest of it. */
class WalProof {
  private readonly source: Source;
  private readonly hash: Hash = createHash('sha256');
  /**
   * Bytes at the start of the stream that are still to be left out of the hash. Before the timeline's start, a
   * safekeeper streams generated filler, which its digest does not cover.
   */
  private skippedBytes: number;
  private readonly from: Lsn;

  constructor(source: Source) {
    const { segments, controlFile } = source;
    const start = segmentStart(segments.first, controlFile.server.walSegmentSize);
    this.source = source;
    this.from = maxLsn(start, controlFile.timelineStartLsn);
    this.skippedBytes = Number(this.from - start);
  }

  add(piece: Uint8Array): void {
    const skipped = Math.min(this.skippedBytes, piece.length);
    this.skippedBytes -= skipped;
    this.hash.update(piece.subarray(skipped));
  }

  async isGiven(signal: AbortSignal): Promise<boolean> {
    const { id, donor, endLsn } = this.source;
    const range = { from: this.from, until: endLsn };
    const digest = await donor.client.walDigest(id, range, limits.walReadTimeoutMs, signal);
    return digest.kind === 'Read' && digest.sha256 === this.hash.digest('hex');
  }
}
