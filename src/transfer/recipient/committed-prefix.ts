import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import type { TempDirectory } from '../../disk/temp-directory.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import { type Lsn, maxLsn } from '../../domain/lsn.ts';
import { continues, type WrittenLog } from '../../domain/history/shared-history.ts';
import { segmentEnd } from '../../safekeeper/control-file/check-records.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import { encodeControlFile } from '../../safekeeper/control-file/control-file-codec.ts';
import {
  partialSegmentFileName,
  segmentCount,
  segmentFileName,
  type SegmentNumber,
  type SegmentRange,
  segmentsOf,
  segmentStart,
} from '../../safekeeper/wal/wal-segment.ts';
import type { PeerStatus } from '../peer-statuses.ts';
import { SyncQueue } from '../stream/file-writer.ts';
import type { TimelineMap } from '../timelines/timeline-map.ts';
import type { TransferMeter, TransferRegistry } from '../transfer-progress.ts';
import { overwriteWal, type PatchRequest, patchWal } from './patch-wal.ts';
import type { ReceivedSnapshot } from './receive.ts';
import { receiveVerified } from './receive-verified.ts';
import { fetchSharedWal, type WalPeer } from './shared-wal.ts';
import { isSameHistory, openWalCopy, ownSegments } from './wal-copy.ts';

export interface PrefixOptions extends Pick<PatchRequest, 'stallTimeoutMs' | 'rate' | 'witnesses'> {
  readonly transfers: TransferRegistry;
}

export interface Completion extends Omit<PatchRequest, 'controlFile'> {
  readonly donor: PeerStatus;
  readonly meter: TransferMeter;
}

/**
 * Committed WAL that was copied before the fence, so that little is left to copy while commits may pause ("The
 * confirmed prefix" in docs/internals/recovery.md). It has no control file, and is never a replica by itself. Disposing
 * it removes it.
 */
export interface CommittedPrefix extends AsyncDisposable {
  /** The prefix's size on the disk; 0 once the prefix is used or removed. */
  readonly sizeBytes: number;
  /**
   * Moves the files to the empty `directory`, and adds the rest of the donor's log, with every record checked.
   * Undefined when that log does not continue the prefix, which is then removed. Fails like {@link receiveVerified}. If
   * the donor fails, the prefix stays for another attempt.
   */
  complete(completion: Completion, signal: AbortSignal): Promise<ReceivedSnapshot | undefined>;
}

/**
 * Copies the peer's committed WAL into a temp directory. Returns undefined if the peer's WAL service cannot be used; a
 * snapshot is no alternative, because it cannot be continued later. Fails like {@link receiveVerified}.
 */
export async function copyCommitted(
  map: TimelineMap,
  peer: WalPeer,
  id: TenantTimelineId,
  options: PrefixOptions,
  signal: AbortSignal,
): Promise<CommittedPrefix | undefined> {
  const { files, memory, walServices: services, clock } = map;
  if (!services.isUsable(peer.host)) return undefined;
  // The donor's stored control file determines the first segment of the copy. It may be minutes old, so have the donor
  // write it now.
  await peer.client.checkpoint(id, signal);
  const answer = await peer.client.timelineStatus(id, signal);
  if (answer.kind !== 'Status') return undefined;
  const status = { ...answer.status, flushLsn: answer.status.commitLsn };
  const donor = { ...peer, status };
  using transfer = options.transfers.begin('Pull', id, peer.host);
  const temp = await map.createTempDirectory(id);
  let prefix: CommittedPrefix | undefined;
  try {
    const walCopy = { services, zeros: memory.holeZeros, rate: options.rate, clock, isPrefix: true };
    const body = await openWalCopy(id, donor, walCopy, signal);
    if (body === undefined) return undefined;
    await using syncs = new SyncQueue();
    const receiving = { ...options, map, files, memory, syncs, meter: transfer.meter, directory: temp.path, donor };
    const { controlFile, segments } = await receiveVerified(
      body,
      { ...status, id, donor: peer.host },
      receiving,
      signal,
    );
    await syncs.drain();
    const flushLsn = maxLsn(status.commitLsn, controlFile.commitLsn);
    if (segments !== undefined) prefix = new PrefixFiles(temp, controlFile, segments, flushLsn);
    return prefix;
  } finally {
    if (prefix === undefined) await temp[Symbol.asyncDispose]();
  }
}

class PrefixFiles implements CommittedPrefix {
  sizeBytes: number;
  private readonly temp: TempDirectory;
  private readonly id: TenantTimelineId;
  private readonly segments: SegmentRange;
  /** The prefix's term history, and the end of its WAL, which is a record boundary. */
  private readonly log: WrittenLog;

  constructor(temp: TempDirectory, controlFile: ControlFile, segments: SegmentRange, flushLsn: Lsn) {
    const { tenantId, timelineId, termHistory, server } = controlFile;
    this.sizeBytes = Number(segmentCount(segments)) * server.walSegmentSize;
    this.temp = temp;
    this.id = { tenantId, timelineId };
    this.segments = segments;
    this.log = { termHistory, flushLsn };
  }

  async complete(completion: Completion, signal: AbortSignal): Promise<ReceivedSnapshot | undefined> {
    if (this.sizeBytes === 0) return undefined;
    const { map, donor, directory, meter } = completion;
    const view = await this.readDonor(donor, signal);
    const { controlFile } = view;
    const rest = { from: this.log.flushLsn, until: maxLsn(view.flushLsn, controlFile.commitLsn) };
    const segments = ownSegments(controlFile, rest.until);
    const isContinued = continues({ termHistory: controlFile.termHistory, flushLsn: rest.until }, this.log);
    if (!isContinued || segments === undefined || !this.holds(segments.first)) {
      await this[Symbol.asyncDispose]();
      return undefined;
    }

    const request = { ...completion, controlFile };
    await using fetched = await map.createTempDirectory(this.id);
    const path = join(fetched.path, 'wal');
    const { until } = rest.from < rest.until ? await fetchSharedWal(donor, rest, path, request, signal) : rest;
    await this.readDonor(donor, signal);
    if (until !== rest.until) throw new Failure('SnapshotBroken', 'the donor has less WAL than it has reported');

    this.sizeBytes = 0;
    await map.files.rename(this.temp.path, directory);
    await this.reshape(segments, rest.until, request);
    if (rest.from < rest.until) await overwriteWal(path, rest, request);
    meter.addBytes(Math.max(0, Number(segments.last - this.segments.last)) * controlFile.server.walSegmentSize);
    const records = { server: controlFile.server, startLsn: rest.from, insideRecord: false, endLsn: rest.until };
    await patchWal(records, request, signal);
    return { controlFile, controlFileBytes: encodeControlFile(controlFile), segments };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.sizeBytes = 0;
    await this.temp[Symbol.asyncDispose]();
  }

  private holds(segment: SegmentNumber): boolean {
    return this.segments.first <= segment && segment <= this.segments.last;
  }

  /**
   * Reads the donor's control file and WAL end. Throws if its term or term history differs from the `status` that was
   * read earlier ("The donor's own WAL" in docs/internals/recovery.md).
   */
  private async readDonor({ client, status }: PeerStatus, signal: AbortSignal) {
    const view = await client.walServiceView(this.id, signal);
    if (view !== undefined && isSameHistory(view.controlFile, status)) return view;
    throw new Failure('SnapshotBroken', 'the term of the donor changed during the copy');
  }

  /**
   * Removes, renames and creates files until the directory has exactly those of `segments`, named for WAL that ends at
   * `endLsn`. New files hold only zeros.
   */
  private async reshape(segments: SegmentRange, endLsn: Lsn, request: PatchRequest): Promise<void> {
    const { map, directory, controlFile } = request;
    const size = controlFile.server.walSegmentSize;
    const pathOf = (segment: SegmentNumber, end: Lsn) => {
      const isFull = segmentEnd(segmentStart(segment, size), size) <= end;
      return join(directory, (isFull ? segmentFileName : partialSegmentFileName)(segment, size));
    };
    for (const segment of segmentsOf({ first: this.segments.first, last: segments.last })) {
      const [before, after] = [pathOf(segment, this.log.flushLsn), pathOf(segment, endLsn)];
      if (segment < segments.first) await map.files.remove(before);
      else if (segment > this.segments.last) {
        await using file = await map.files.open(after, 'Create');
        await file.truncate(size);
        await file.datasync();
      } else if (before !== after) await map.files.rename(before, after);
    }
  }
}
