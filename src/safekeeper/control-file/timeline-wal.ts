import { INVALID_LSN, type Lsn, lsn, minLsn } from '../../domain/lsn.ts';
import type { ControlFile } from './control-file.ts';
import { findWalEnd } from '../wal/wal-end.ts';
import type { WalSource } from '../wal/wal-walk.ts';
import { segmentNumber, type SegmentNumber, type SegmentRange, snapshotSegmentRange } from '../wal/wal-segment.ts';

/** Derives from a control file which WAL must be on the disk. All checks of a timeline's files use these functions. */

/** Up to version 4 the start of the WAL was not stored: 0 then, converted to 1 later. */
const UNKNOWN_START_LSN_MAX = 1n;

/**
 * The end of a timeline's WAL: the result of {@link findWalEnd} from commit_lsn on, or, for an offloaded timeline, its
 * end at that time. Throws like {@link findWalEnd}.
 */
export async function findTimelineEnd(source: WalSource, controlFile: ControlFile, signal: AbortSignal): Promise<Lsn> {
  if (controlFile.eviction.kind === 'Offloaded') return controlFile.eviction.flushLsn;
  const { walSegmentSize, pgVersion } = controlFile.server;
  return await findWalEnd({ source, startLsn: controlFile.commitLsn, walSegmentSize, pgVersion, signal });
}

/**
 * Whether remote storage or the pageserver has not reported a position yet. Then no WAL may be removed, but a snapshot
 * carries none, though there is some up to `endLsn`.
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
 * The segments that must be on the disk when the WAL ends at `endLsn`. They start with the oldest one that the
 * pageserver or remote storage may lack, but not before this replica's first, and end with that of the last byte.
 * Undefined when there are none: nothing was written yet, or all of it is elsewhere.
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
 * Whether the required segments up to this one may all be absent. A timeline that Neon's API has copied from another one has
 * everything before its first backup_lsn in remote storage only. Until the pageservers have read it, its control file asks
 * for all WAL.
 */
export function mayBeOnlyUploaded(controlFile: ControlFile, segment: SegmentNumber): boolean {
  const { remoteConsistentLsn, timelineStartLsn, backupLsn, server } = controlFile;
  return remoteConsistentLsn <= timelineStartLsn && segment < segmentNumber(backupLsn, server.walSegmentSize);
}

/** Whether a segment lies after the end of the WAL. Only the one at the end may exist already, still empty. */
export function isAfterEnd(range: SegmentRange, endLsn: Lsn, walSegmentSize: number): boolean {
  return endLsn === INVALID_LSN || range.last > segmentNumber(endLsn, walSegmentSize);
}
