import { type Lsn, lsn } from '../../domain/lsn.ts';
import { LONG_PAGE_HEADER_BYTES, SHORT_PAGE_HEADER_BYTES, WAL_PAGE_BYTES } from './wal-page.ts';

/** `xl_tot_len` begins a record, and alignment keeps it within one page. */
const LENGTH_BYTES = 4;

type ByteReader = (position: Lsn) => Promise<number | undefined>;

/**
 * Whether the record that follows `from` extends beyond `until`. `from` must be the end of a record. Returns false if
 * the length of the following record cannot be read.
 */
export async function isRecordCut(readByte: ByteReader, from: Lsn, until: Lsn, segmentBytes: number): Promise<boolean> {
  if (from + headerBytesBetween(from, from + 1n, segmentBytes) >= until) return true;
  const length = await readRecordLength(readByte, from, segmentBytes);
  return length !== undefined && length > until - from - headerBytesBetween(from, until, segmentBytes);
}

/**
 * The length of the record that follows `from`, which must be the end of a record. Returns 0 if nothing was written
 * there, and undefined if the length cannot be read.
 */
export async function readRecordLength(
  readByte: ByteReader,
  from: Lsn,
  segmentBytes: number,
): Promise<number | undefined> {
  const start = from + headerBytesBetween(from, from + 1n, segmentBytes);
  const length = Buffer.alloc(LENGTH_BYTES);
  for (const at of length.keys()) {
    const byte = await readByte(lsn(start + BigInt(at)));
    if (byte === undefined) return undefined;
    length[at] = byte;
  }
  return length.readUInt32LE();
}

function headerBytesBetween(from: Lsn, end: bigint, segmentBytes: number): bigint {
  const starts = (sizeBytes: number) => (end - 1n) / BigInt(sizeBytes) - (from - 1n) / BigInt(sizeBytes);
  return (
    starts(WAL_PAGE_BYTES) * BigInt(SHORT_PAGE_HEADER_BYTES) +
    starts(segmentBytes) * BigInt(LONG_PAGE_HEADER_BYTES - SHORT_PAGE_HEADER_BYTES)
  );
}
