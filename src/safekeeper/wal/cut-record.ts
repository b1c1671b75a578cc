import { type Lsn, lsn } from '../../domain/lsn.ts';
import { LONG_PAGE_HEADER_BYTES, SHORT_PAGE_HEADER_BYTES, WAL_PAGE_BYTES } from './wal-page.ts';

/** `xl_tot_len` begins a record, and alignment keeps it within one page. */
const LENGTH_BYTES = 4;

/** Whether the record that follows `from`, the end of another, reaches beyond `until`. False when its length cannot be read. */
export async function isRecordCut(
  readByte: (position: Lsn) => Promise<number | undefined>,
  from: Lsn,
  until: Lsn,
  segmentBytes: number,
): Promise<boolean> {
  const headerBytesBefore = (end: bigint) => {
    const starts = (sizeBytes: number) => (end - 1n) / BigInt(sizeBytes) - (from - 1n) / BigInt(sizeBytes);
    return (
      starts(WAL_PAGE_BYTES) * BigInt(SHORT_PAGE_HEADER_BYTES) +
      starts(segmentBytes) * BigInt(LONG_PAGE_HEADER_BYTES - SHORT_PAGE_HEADER_BYTES)
    );
  };
  const start = from + headerBytesBefore(from + 1n);
  if (start >= until) return true;
  const length = Buffer.alloc(LENGTH_BYTES);
  for (const at of length.keys()) {
    const byte = await readByte(lsn(start + BigInt(at)));
    if (byte === undefined) return false;
    length[at] = byte;
  }
  return length.readUInt32LE() > until - from - headerBytesBefore(until);
}
