import { join } from 'node:path';
import { describeError, Failure } from '../../base/failure.ts';
import type { OpenFile } from '../../disk/file-system.ts';
import { openInDirectory } from '../../disk/directory-reads.ts';
import { formatLsn, lsn, minLsn } from '../../domain/lsn.ts';
import {
  type CheckedSegment,
  checkSegment,
  type RecordRange,
  segmentEnd,
  type WalFault,
} from '../../safekeeper/control-file/check-records.ts';
import type { WalRange } from '../../safekeeper/http-api/wal-digest.ts';
import { LONG_PAGE_HEADER_BYTES } from '../../safekeeper/wal/wal-page.ts';
import { partialSegmentFileName, segmentFileName, segmentNumber } from '../../safekeeper/wal/wal-segment.ts';
import { fetchSharedWal, type SharedWalRequest, type WalPeer } from './shared-wal.ts';

export interface PatchRequest extends SharedWalRequest {
  /** Holds the received segments. */
  readonly directory: string;
  readonly donor: WalPeer;
  readonly witnesses: readonly WalPeer[];
}

/**
 * The most extra segments that one patch fetches. Each patch of a copy fetches one segment more than the previous
 * patch, so that widespread damage takes few requests.
 */
const PATCH_SEGMENTS_MAX = 16;

/**
 * Checks the records of a received copy, and durably replaces damaged ones with those of other witnesses ("Verified
 * copies" in docs/internals/recovery.md). Throws a Failure `WalDamaged` when nobody has a record intact.
 */
export async function patchWal(range: RecordRange, request: PatchRequest, signal: AbortSignal): Promise<void> {
  using buffer = request.map.memory.readBuffers.take();
  const copy = new PatchedCopy(request, buffer.bytes, signal);
  for (let rest = range; rest.startLsn < rest.endLsn;) rest = await copy.completeSegment(rest);
}

class PatchedCopy {
  private readonly request: PatchRequest;
  private readonly buffer: Uint8Array;
  private readonly signal: AbortSignal;
  private patches = 0;

  constructor(request: PatchRequest, buffer: Uint8Array, signal: AbortSignal) {
    this.request = request;
    this.buffer = buffer;
    this.signal = signal;
  }

  /**
   * Checks the first segment of `range`, and patches it if needed. Returns the part of `range` that is left to check.
   */
  async completeSegment(range: RecordRange): Promise<RecordRange> {
    let checked = await this.check(range);
    while (checked.fault !== undefined) {
      const result = await this.patch(range, checked.fault);
      if ('rest' in result) {
        checked = result;
        continue;
      }
      const { fault, rest } = await this.check(range);
      if (fault === undefined || fault.isReadable) return rest;
      const problem = `its WAL is damaged at ${formatLsn(checked.fault.fromLsn)}, and no other member has that record intact`;
      throw new Failure('WalDamaged', `${problem} (${result.join('; ')})`);
    }
    return checked.rest;
  }

  /**
   * Tries each peer's WAL in place of the damaged WAL. Returns the result of the new check as soon as one peer's WAL
   * helps. If none helps, returns the problem with each peer.
   */
  private async patch(range: RecordRange, fault: WalFault): Promise<CheckedSegment | string[]> {
    const { map, donor, witnesses, controlFile } = this.request;
    const { walSegmentSize } = range.server;
    const moreBytes = Math.min(this.patches++, PATCH_SEGMENTS_MAX) * walSegmentSize;
    const until = fault.isReadable
      ? lsn(fault.lsn + BigInt(LONG_PAGE_HEADER_BYTES))
      : segmentEnd(fault.lsn + BigInt(moreBytes), walSegmentSize);
    const wanted = { from: fault.fromLsn, until: minLsn(until, range.endLsn) };
    const problems: string[] = [];
    // Try the donor as well: its own WAL may be intact if the damage came from an earlier patch or from the transfer.
    for (const peer of [...witnesses, donor]) {
      try {
        await this.replace(peer, wanted);
      } catch (error) {
        this.signal.throwIfAborted();
        if (!(error instanceof Failure)) throw error;
        problems.push(`${peer.host}: ${describeError(error)}`);
        continue;
      }
      const checked = await this.check(range);
      if (checked.fault === undefined || isProgress(fault, checked.fault)) {
        const { tenantId: tenant, timelineId: timeline } = controlFile;
        const fields = { tenant, timeline, lsn: formatLsn(fault.fromLsn), donor: donor.host, witness: peer.host };
        map.log.warn(fields, 'damaged WAL was replaced by the intact WAL of another member');
        return checked;
      }
      problems.push(`${peer.host}: damaged`);
    }
    return problems;
  }

  private check(range: RecordRange): Promise<CheckedSegment> {
    const { map, directory } = this.request;
    return checkSegment(openInDirectory(map.files, directory), range, [this.buffer], this.signal);
  }

  /**
   * Replaces a range of the copy's WAL with the peer's. The WAL goes to a temp file first, so that the copy changes
   * only after the fetched WAL has proved to be of the same history.
   */
  private async replace(peer: WalPeer, wanted: WalRange): Promise<void> {
    const { map, controlFile } = this.request;
    await using temp = await map.createTempDirectory(controlFile);
    const path = join(temp.path, 'wal');
    await overwriteWal(path, await fetchSharedWal(peer, wanted, path, this.request, this.signal), this.request);
  }
}

/** Durably writes the file at `path`, which holds this range of WAL, into the segments of a copy. */
export async function overwriteWal(path: string, { from, until }: WalRange, request: PatchRequest): Promise<void> {
  const { map, controlFile } = request;
  using buffer = map.memory.readBuffers.take();
  await using fetched = await map.files.open(path, 'Read');
  const { walSegmentSize } = controlFile.server;
  for (let at = from; at < until;) {
    const end = minLsn(until, segmentEnd(at, walSegmentSize));
    await using file = await openSegment(at, request);
    while (at < end) {
      const piece = buffer.bytes.subarray(0, Number(end - at));
      await fetched.readAt(piece, Number(at - from));
      await file.writev([piece], Number(at % BigInt(walSegmentSize)));
      at = lsn(at + BigInt(piece.length));
    }
    await file.datasync();
  }
}

async function openSegment(at: WalRange['from'], { map, directory, controlFile }: PatchRequest): Promise<OpenFile> {
  const { walSegmentSize } = controlFile.server;
  const segment = segmentNumber(at, walSegmentSize);
  const partial = join(directory, partialSegmentFileName(segment, walSegmentSize));
  const isPartial = (await map.files.status(partial)) !== undefined;
  return await map.files.open(
    isPartial ? partial : join(directory, segmentFileName(segment, walSegmentSize)),
    'Update',
  );
}

/**
 * Whether a patch has helped: the fault is now harmless, or at a later LSN. This is a strict order, so patching cannot
 * loop forever.
 */
function isProgress(before: WalFault, after: WalFault): boolean {
  if (before.isReadable !== after.isReadable) return after.isReadable;
  return after.fromLsn === before.fromLsn ? after.lsn > before.lsn : after.fromLsn > before.fromLsn;
}
