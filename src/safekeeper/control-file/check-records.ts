import { type Lsn, lsn, minLsn } from '../../domain/lsn.ts';
import type { WalBuffers } from '../wal/verify-wal.ts';
import { WalAudit } from '../wal/wal-audit.ts';
import { requirePageMagic } from '../wal/wal-end.ts';
import { type SegmentRange, segmentStart } from '../wal/wal-segment.ts';
import { type WalSource, walkWal } from '../wal/wal-walk.ts';
import type { ControlFile, ServerInfo } from './control-file.ts';
import { knownStartLsn } from './timeline-wal.ts';

/** WAL that must consist of valid records. */
export interface RecordRange {
  readonly server: ServerInfo;
  /**
   * A record boundary. With `insideRecord`, it is the start of a segment instead, which may begin with the rest of an
   * earlier record. That rest cannot be checked.
   */
  readonly startLsn: Lsn;
  readonly insideRecord: boolean;
  readonly endLsn: Lsn;
}

/** A fault in the WAL. The first wrong byte lies between `fromLsn` and the end of the page that contains `lsn`. */
export interface WalFault {
  readonly fromLsn: Lsn;
  readonly lsn: Lsn;
  /** Only a byte without a checksum is unusual, in a page header or in padding. That does not prove damage. */
  readonly isReadable: boolean;
}

export interface CheckedSegment {
  readonly fault: WalFault | undefined;
  /** What is left to check. */
  readonly rest: RecordRange;
}

const ODDITIES_MAX = 16;

/** The range of a replica's WAL from segment `first` to `endLsn`. It never begins before the replica's own start. */
export function recordRange(controlFile: ControlFile, first: SegmentRange['first'], endLsn: Lsn): RecordRange {
  const { server } = controlFile;
  const fileStart = segmentStart(first, server.walSegmentSize);
  const known = knownStartLsn(controlFile);
  const startsHere = known !== undefined && known >= fileStart;
  return { server, startLsn: startsHere ? known : fileStart, insideRecord: !startsHere, endLsn };
}

/** End of the segment that holds the byte at `position`. */
export function segmentEnd(position: bigint, walSegmentSize: number): Lsn {
  return lsn(position - (position % BigInt(walSegmentSize)) + BigInt(walSegmentSize));
}

/**
 * Checks the records that begin in the first segment of `range`, which must not be empty. Rethrows errors of `source`.
 */
export async function checkSegment(
  source: WalSource,
  range: RecordRange,
  buffers: WalBuffers,
  signal: AbortSignal,
): Promise<CheckedSegment> {
  const { server, startLsn, insideRecord } = range;
  const { walSegmentSize } = server;
  const audit = new WalAudit(server.systemId, ODDITIES_MAX);
  const limitLsn = minLsn(range.endLsn, segmentEnd(startLsn, walSegmentSize));
  const walk = { startLsn, insideRecord, limitLsn, walSegmentSize, magic: requirePageMagic(server.pgVersion) };
  const { endLsn, stop } = await walkWal({ ...walk, source, audit, buffers, signal });
  if (stop.kind !== 'Limit') {
    const fromLsn = audit.recordCount === 0 ? startLsn : endLsn;
    return { fault: { fromLsn, lsn: stop.lsn, isReadable: false }, rest: range };
  }
  // Ignore a wrong link to the previous record. The record's checksum covers the link, so the compute wrote it that
  // way, and it is not damage on the disk.
  const odd = audit.oddities.find(({ kind }) => kind !== 'PreviousRecord');
  const fault = odd === undefined ? undefined : { fromLsn: odd.lsn, lsn: odd.lsn, isReadable: true };
  return { fault, rest: { ...range, startLsn: endLsn, insideRecord: false } };
}
