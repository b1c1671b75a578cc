import { type Lsn, lsn } from '../../domain/lsn.ts';
import { updateCrc32c } from './crc32c.ts';
import {
  FIRST_IS_CONTRECORD,
  LONG_HEADER,
  LONG_PAGE_HEADER_BYTES,
  SHORT_PAGE_HEADER_BYTES,
  WAL_PAGE_BYTES,
} from './wal-page.ts';
import { RECORD_CHECKSUM_OFFSET, RECORD_HEADER_BYTES, RECORD_INFO_OFFSET } from './wal-record.ts';

const XLOG_NOOP_INFO = 0x20;
const POSTGRES_TIMELINE = 1;

/** A no-op WAL record. Like the first record of a branch, it has no link to a previous record (`xl_prev` is 0). */
export function emptyRecord(): Buffer {
  const record = Buffer.alloc(RECORD_HEADER_BYTES);
  record.writeUInt32LE(RECORD_HEADER_BYTES);
  record[RECORD_INFO_OFFSET] = XLOG_NOOP_INFO;
  record.writeUInt32LE(updateCrc32c(0, record, 0, RECORD_CHECKSUM_OFFSET), RECORD_CHECKSUM_OFFSET);
  return record;
}

/**
 * The bytes of WAL for an empty record written at `at`. Includes a page header if a page begins at `at` or within the
 * record.
 */
export function encodeEmptyRecord(at: Lsn, magic: number, segmentBytes: number): Buffer {
  const record = emptyRecord();
  const bytesOnPage = (WAL_PAGE_BYTES - Number(at % BigInt(WAL_PAGE_BYTES))) % WAL_PAGE_BYTES;
  if (bytesOnPage >= record.length) return record;
  const restBytes = bytesOnPage === 0 ? 0 : record.length - bytesOnPage;
  const header = pageHeader(lsn(at + BigInt(bytesOnPage)), restBytes, magic, segmentBytes);
  return Buffer.concat([record.subarray(0, bytesOnPage), header, record.subarray(bytesOnPage)]);
}

function pageHeader(address: Lsn, restBytes: number, magic: number, segmentBytes: number): Buffer {
  const isLong = address % BigInt(segmentBytes) === 0n;
  const header = Buffer.alloc(LONG_PAGE_HEADER_BYTES);
  header.writeUInt16LE(magic, 0);
  header.writeUInt16LE((restBytes > 0 ? FIRST_IS_CONTRECORD : 0) | (isLong ? LONG_HEADER : 0), 2);
  header.writeUInt32LE(POSTGRES_TIMELINE, 4);
  header.writeBigUInt64LE(address, 8);
  header.writeUInt32LE(restBytes, 16);
  header.writeUInt32LE(segmentBytes, 32);
  header.writeUInt32LE(WAL_PAGE_BYTES, 36);
  return isLong ? header : header.subarray(0, SHORT_PAGE_HEADER_BYTES);
}
