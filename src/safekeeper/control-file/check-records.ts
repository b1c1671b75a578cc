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
  /** A record boundary. With `insideRecord` the start of a segment: the rest of a record there cannot be checked. */
  readonly startLsn: Lsn;
  readonly insideRecord: boolean;
  readonly endLsn: Lsn;
}

/** The first wrong byte is between `fromLsn` and the end of the page of `lsn`. */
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

/** The records of a timeline from a segment on. */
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

/** Checks the records that begin in the first segment of a range that is not empty. Throws errors of the source. */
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
  // The link to the previous record is under the checksum, so it is what the compute wrote.
  const odd = audit.oddities.find(({ kind }) => kind !== 'PreviousRecord');
  const fault = odd === undefined ? undefined : { fromLsn: odd.lsn, lsn: odd.lsn, isReadable: true };
  return { fault, rest: { ...range, startLsn: endLsn, insideRecord: false } };
}
