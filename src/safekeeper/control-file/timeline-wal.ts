import { INVALID_LSN, type Lsn, lsn, minLsn } from '../../domain/lsn.ts';
import type { ControlFile } from './control-file.ts';
import { findWalEnd } from '../wal/wal-end.ts';
import type { WalSource } from '../wal/wal-walk.ts';
import { segmentNumber, type SegmentNumber, type SegmentRange, snapshotSegmentRange } from '../wal/wal-segment.ts';

/** Derives from a control file which WAL must be on the disk. All checks of a timeline's files use these functions. */

/**
 * The highest start LSN that means "unknown". Control files up to version 4 did not store the start of the WAL. It is
 * read as 0 from them, and a later upgrade changes that to 1.
 */
const UNKNOWN_START_LSN_MAX = 1n;

/**
 * The end of a replica's WAL, which {@link findWalEnd} finds by reading on from commit_lsn. For an offloaded timeline,
 * it is the LSN at which the timeline was offloaded. Throws like {@link findWalEnd}.
 */
export async function findTimelineEnd(source: WalSource, controlFile: ControlFile, signal: AbortSignal): Promise<Lsn> {
  if (controlFile.eviction.kind === 'Offloaded') return controlFile.eviction.flushLsn;
  const { walSegmentSize, pgVersion } = controlFile.server;
  return await findWalEnd({ source, startLsn: controlFile.commitLsn, walSegmentSize, pgVersion, signal });
}

/**
 * Whether the replica has WAL (up to `endLsn`) while `backup_lsn` or `remote_consistent_lsn` is still 0. In that state
 * the safekeeper must not remove any WAL, and yet its snapshots contain none.
 */
export function isHorizonUnknown(controlFile: ControlFile, endLsn: Lsn): boolean {
  const { remoteConsistentLsn, backupLsn, timelineStartLsn } = controlFile;
  return minLsn(remoteConsistentLsn, backupLsn) === INVALID_LSN && endLsn > timelineStartLsn;
}

/** Start of this replica's WAL; undefined when it is not known. */
export function knownStartLsn({ localStartLsn }: ControlFile): Lsn | undefined {
  return localStartLsn > UNKNOWN_START_LSN_MAX ? localStartLsn : undefined;
}

/**
 * The segments that must be on the disk if the WAL ends at `endLsn`. They range from the oldest segment that the
 * pageserver or remote storage may lack (but not before this replica's first), to the segment with the last byte of
 * WAL. Undefined if there are none: nothing was written yet, or all WAL is stored elsewhere.
 */
export function requiredSegments(controlFile: ControlFile, endLsn: Lsn): SegmentRange | undefined {
  if (controlFile.eviction.kind === 'Offloaded') return undefined;
  const { remoteConsistentLsn, backupLsn, server } = controlFile;
  const { walSegmentSize } = server;
  const start = knownStartLsn(controlFile);
  if (endLsn === INVALID_LSN || endLsn === start) return undefined;
  const startSegment = start === undefined ? undefined : segmentNumber(start, walSegmentSize);
  if (isHorizonUnknown(controlFile, endLsn)) {
    const last = segmentNumber(lsn(endLsn - 1n), walSegmentSize);
    return { first: startSegment ?? last, last };
  }
  const range = snapshotSegmentRange({ remoteConsistentLsn, backupLsn, flushLsn: endLsn, walSegmentSize });
  const isEarlier = range !== undefined && startSegment !== undefined && range.first < startSegment;
  return isEarlier ? { first: startSegment, last: range.last } : range;
}

/**
 * Whether the required segments up to and including `segment` may be missing from the disk without any damage.
 *
 * That is so for a timeline that Neon's API has copied from another timeline. It has all WAL before its first
 * backup_lsn only in remote storage. But until the pageservers have read that WAL, {@link requiredSegments} includes
 * it.
 */
export function mayBeOnlyUploaded(controlFile: ControlFile, segment: SegmentNumber): boolean {
  const { remoteConsistentLsn, timelineStartLsn, backupLsn, server } = controlFile;
  return remoteConsistentLsn <= timelineStartLsn && segment < segmentNumber(backupLsn, server.walSegmentSize);
}

/**
 * Whether `range` has a segment that lies after the end of the WAL. The segment that contains `endLsn` does not count,
 * because it may already exist while it is still empty.
 */
export function isAfterEnd(range: SegmentRange, endLsn: Lsn, walSegmentSize: number): boolean {
  return endLsn === INVALID_LSN || range.last > segmentNumber(endLsn, walSegmentSize);
}
