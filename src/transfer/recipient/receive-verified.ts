import { maxLsn } from '../../domain/lsn.ts';
import { recordRange, segmentEnd } from '../../safekeeper/control-file/check-records.ts';
import { segmentStart } from '../../safekeeper/wal/wal-segment.ts';
import { firstSegment } from '../stream/archive-members.ts';
import type { SnapshotBody } from '../stream/watched-body.ts';
import { ArrivalCheck } from './arrival-check.ts';
import { type PatchRequest, patchWal } from './patch-wal.ts';
import { openArchive, type ReceivedSnapshot, type ReceiveOptions, receiveSegments } from './receive.ts';
import { checkIdentity, type SnapshotClaims } from './validate.ts';

/**
 * Like `receive`, but also checks all records up to the end that the donor claims, and replaces damaged ones. Fails
 * like `receive` and {@link patchWal}.
 */
export async function receiveVerified(
  body: SnapshotBody,
  claims: SnapshotClaims,
  options: ReceiveOptions & Omit<PatchRequest, 'controlFile'>,
  signal: AbortSignal,
): Promise<ReceivedSnapshot> {
  using opened = await openArchive(body, options, signal);
  const { controlFile } = opened;
  const { directory, memory } = options;
  checkIdentity(controlFile, claims);
  const first = firstSegment(controlFile);
  if (first === undefined) return await receiveSegments(opened, directory, options, signal);
  const { walSegmentSize } = controlFile.server;
  const range = recordRange(controlFile, first, maxLsn(claims.flushLsn, controlFile.commitLsn));
  using check = new ArrivalCheck(range, segmentStart(first, walSegmentSize), memory.readBuffers.take());
  const received = await receiveSegments(opened, directory, { ...options, onWal: (piece) => check.add(piece) }, signal);
  const last = received.segments?.last;
  // If segments are missing, patching is pointless: `validate` will refuse the copy.
  if (last === undefined || segmentEnd(segmentStart(last, walSegmentSize), walSegmentSize) < range.endLsn)
    return received;
  await patchWal(check.unchecked, { ...options, controlFile }, signal);
  return received;
}
