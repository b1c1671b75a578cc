import { type Lsn, lsn, maxLsn } from '../../domain/lsn.ts';
import { updateCrc32c } from './crc32c.ts';
import {
  LONG_HEADER,
  LONG_PAGE_HEADER_BYTES,
  readWalPageHeader,
  SHORT_PAGE_HEADER_BYTES,
  WAL_PAGE_BYTES,
} from './wal-page.ts';
import {
  alignRecord,
  RECORD_ALIGNMENT_BYTES,
  RECORD_BYTES_MAX,
  RECORD_CHECKSUM_OFFSET,
  RECORD_HEADER_BYTES,
} from './wal-record.ts';
import { LSN_VALUES, openSegment, type WalFile, type WalSource } from './wal-walk.ts';
import { segmentNumber, segmentStart } from './wal-segment.ts';

export interface AfterEndRequest {
  readonly source: WalSource;
  readonly endLsn: Lsn;
  readonly walSegmentSize: number;
  readonly magic: number;
  /** A multiple of a page that divides 1 MiB. Its content is overwritten. */
  readonly buffer: Uint8Array;
  readonly signal: AbortSignal;
}

/** A crash leaves at most the rest of one segment and the beginning of the next one. */
const FILES_MAX = 2;
const LENGTH_BYTES = 4;

/**
 * Searches the rest of the last segment and the next one for a whole valid record after the end of the WAL, which
 * shows that the WAL once continued there. Torn writes, zeros and garbage do not count, and holes are skipped.
 */
export async function findRecordAfterEnd(request: AfterEndRequest): Promise<Lsn | undefined> {
  const { source, endLsn, walSegmentSize } = request;
  let start = segmentStart(segmentNumber(endLsn, walSegmentSize), walSegmentSize);
  for (let count = 0; count < FILES_MAX; count++) {
    const nextStart = start + BigInt(walSegmentSize);
    // The WAL cannot continue beyond the last LSN.
    if (nextStart >= LSN_VALUES) return undefined;
    await using file = await openSegment(source, segmentNumber(start, walSegmentSize), walSegmentSize);
    if (file === undefined) return undefined;
    const found = await searchFile(file, start, maxLsn(endLsn, start), request);
    if (found !== undefined) return found;
    start = lsn(nextStart);
  }
  return undefined;
}

/**
 * A crash or an interrupted stream can leave an incomplete record at the end of the WAL. Returns an upper bound for the
 * LSN at which that record would have ended, or `endLsn` if no record was begun there.
 */
export async function reachOfTornRecord(source: WalSource, endLsn: Lsn, walSegmentSize: number): Promise<Lsn> {
  const segment = segmentNumber(endLsn, walSegmentSize);
  await using file = await openSegment(source, segment, walSegmentSize);
  if (file === undefined) return endLsn;
  // On a new page the record starts after the page header, whose length depends on its flags.
  const isAtPage = endLsn % BigInt(WAL_PAGE_BYTES) === 0n;
  // Within a page, read only the record's length, because the file may end a few bytes after `endLsn`.
  const bytes = new Uint8Array(isAtPage ? LONG_PAGE_HEADER_BYTES + LENGTH_BYTES : LENGTH_BYTES);
  const view = new DataView(bytes.buffer);
  if ((await file.readAt(bytes, Number(endLsn - segmentStart(segment, walSegmentSize)))) < bytes.length) return endLsn;
  const isLong = isAtPage && (view.getUint16(2, true) & LONG_HEADER) !== 0;
  const headerBytes = isLong ? LONG_PAGE_HEADER_BYTES : SHORT_PAGE_HEADER_BYTES;
  const sizeBytes = view.getUint32(isAtPage ? headerBytes : 0, true);
  if (sizeBytes < RECORD_HEADER_BYTES || sizeBytes > RECORD_BYTES_MAX) return endLsn;
  const pageCount = Math.ceil(sizeBytes / (WAL_PAGE_BYTES - LONG_PAGE_HEADER_BYTES)) + 1;
  const reach = endLsn + BigInt(sizeBytes + pageCount * LONG_PAGE_HEADER_BYTES);
  return reach < LSN_VALUES ? lsn(reach) : endLsn;
}

async function searchFile(
  file: WalFile,
  start: Lsn,
  from: Lsn,
  { walSegmentSize, magic, buffer, signal }: AfterEndRequest,
): Promise<Lsn | undefined> {
  const fromOffset = Number(from - start);
  const chunkBytes = buffer.length;
  const view = new DataView(buffer.buffer, buffer.byteOffset, buffer.byteLength);
  for (let chunk = fromOffset - (fromOffset % chunkBytes); chunk < walSegmentSize; chunk += chunkBytes) {
    signal.throwIfAborted();
    const data = await nextData(file, chunk);
    if (data >= walSegmentSize) return undefined;
    chunk = data - (data % chunkBytes);
    const sizeBytes = await file.readAt(buffer, chunk);
    const firstPage = Math.max(0, fromOffset - chunk - ((fromOffset - chunk) % WAL_PAGE_BYTES));
    for (let page = firstPage; page + WAL_PAGE_BYTES <= sizeBytes; page += WAL_PAGE_BYTES) {
      const address = lsn(start + BigInt(chunk + page));
      // On the page where the WAL ends, the header leads only to records that were read already. So try every position
      // after the end there. On later pages, check the first record, which the header locates.
      const readTo = fromOffset - (chunk + page);
      const found =
        readTo > 0
          ? searchEverywhere(buffer, view, page, page + readTo)
          : firstRecordOf(buffer, view, page, address, magic);
      if (found !== undefined) return lsn(address + BigInt(found - page));
    }
    if (sizeBytes < chunkBytes) return undefined;
  }
  return undefined;
}

/** The first position of data at or after this one; Infinity when only a hole follows. */
async function nextData(file: WalFile, position: number): Promise<number> {
  const extent = await file.extentAt?.(position);
  return extent?.kind === 'Hole' ? extent.end : position;
}

/** The first record that starts on the page at `page`, if it is whole and valid. */
function firstRecordOf(
  bytes: Uint8Array,
  view: DataView,
  page: number,
  address: Lsn,
  magic: number,
): number | undefined {
  const header = readWalPageHeader(view, page, address, magic);
  if (header === undefined) return undefined;
  const rest = header.isContinuation ? header.remainingBytes : 0;
  const at = alignRecord(page + header.sizeBytes + rest);
  return isValidRecord(bytes, view, at, page + WAL_PAGE_BYTES) ? at : undefined;
}

/** Tries every position after `from`. */
function searchEverywhere(bytes: Uint8Array, view: DataView, page: number, from: number): number | undefined {
  const end = page + WAL_PAGE_BYTES;
  const first = alignRecord(Math.max(from + 1, page + SHORT_PAGE_HEADER_BYTES));
  for (let at = first; at < end; at += RECORD_ALIGNMENT_BYTES) if (isValidRecord(bytes, view, at, end)) return at;
  return undefined;
}

function isValidRecord(bytes: Uint8Array, view: DataView, at: number, end: number): boolean {
  if (at + RECORD_HEADER_BYTES > end) return false;
  const sizeBytes = view.getUint32(at, true);
  if (sizeBytes < RECORD_HEADER_BYTES || at + sizeBytes > end) return false;
  const body = updateCrc32c(0, bytes, at + RECORD_HEADER_BYTES, at + sizeBytes);
  return (
    updateCrc32c(body, bytes, at, at + RECORD_CHECKSUM_OFFSET) === view.getUint32(at + RECORD_CHECKSUM_OFFSET, true)
  );
}
