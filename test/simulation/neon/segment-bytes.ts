import { updateCrc32c } from '../../../src/safekeeper/wal/crc32c.ts';
import { authorAt, type Log } from './log.ts';
import type { Pageserver } from './pageserver.ts';
import { COMMIT_BYTES, commitAddresses, commitRecord, PAGE_BYTES } from './wal-bytes.ts';
import { bytesAt, positionAt, SEGMENT_BYTES } from './wire.ts';

// Valid Postgres WAL for a simulated log, so that `restore` can check remote storage byte by byte. Each simulated record becomes two
// real ones: a long record of zeros, and the commit of wal-bytes.ts.

const [RECORD_HEADER_BYTES, CHECKSUM_AT] = [24, 20];
const XLOG_NOOP = 0x20;

/** The bytes of a segment file that has this log. It has zeros before the log's first term, and after its end. */
export function readWal(pageserver: Pageserver, log: Log, from: number, sizeBytes: number): Buffer {
  const bytes = Buffer.alloc(sizeBytes);
  const put = (piece: Buffer, address: number) => {
    if (address < from + sizeBytes && address + piece.length > from)
      piece.copy(bytes, Math.max(0, address - from), Math.max(0, from - address));
  };
  const start = log.history[0]!.start;
  const startPage = bytesAt(start) - (bytesAt(start) % PAGE_BYTES);
  put(pageHeader(startPage, 0), startPage);
  for (let page = from - (from % SEGMENT_BYTES); page < from + sizeBytes; page += SEGMENT_BYTES)
    put(pageHeader(page, 0), page);
  const last = Math.min(log.end, Math.ceil(positionAt(from + sizeBytes)));
  for (let position = Math.max(start, Math.floor(positionAt(from))) + 1; position <= last; position++) {
    let address = bytesAt(position - 1);
    for (const record of recordsOf(pageserver, log, position))
      for (let done = 0; done < record.length;) {
        if (address % PAGE_BYTES === 0) {
          put(pageHeader(address, record.readUInt32LE() - done), address);
          address += headerBytesAt(address);
        }
        const piece = record.subarray(done, done + PAGE_BYTES - (address % PAGE_BYTES));
        put(piece, address);
        [done, address] = [done + piece.length, address + piece.length];
      }
  }
  return bytes;
}

function recordsOf(pageserver: Pageserver, log: Log, position: number): Buffer[] {
  const [from, until] = [bytesAt(position - 1), bytesAt(position)];
  let freeBytes = until - from - COMMIT_BYTES;
  for (let page = until - (until % PAGE_BYTES); page > from; page -= PAGE_BYTES) freeBytes -= headerBytesAt(page);
  const filler = Buffer.alloc(freeBytes);
  filler.writeUInt32LE(freeBytes);
  filler.writeBigUInt64LE(BigInt(commitAddresses(position - 1)[0]!), 8);
  filler[16] = XLOG_NOOP;
  return [filler, commitRecord(pageserver, authorAt(log, position)!, position)].map(withChecksum);
}

function withChecksum(record: Buffer): Buffer {
  const ofData = updateCrc32c(0, record, RECORD_HEADER_BYTES, record.readUInt32LE());
  record.writeUInt32LE(updateCrc32c(ofData, record, 0, CHECKSUM_AT) >>> 0, CHECKSUM_AT);
  return record;
}

const headerBytesAt = (page: number) => (page % SEGMENT_BYTES === 0 ? 40 : 24);

function pageHeader(page: number, remainingBytes: number): Buffer {
  const [header, isLong] = [Buffer.alloc(40), page % SEGMENT_BYTES === 0];
  header.writeUInt16LE(0xd116);
  header.writeUInt16LE((remainingBytes > 0 ? 1 : 0) | (isLong ? 2 : 0), 2);
  header.writeUInt32LE(1, 4);
  header.writeBigUInt64LE(BigInt(page), 8);
  header.writeUInt32LE(remainingBytes, 16);
  header.writeBigUInt64LE(1n, 24);
  header.writeUInt32LE(SEGMENT_BYTES, 32);
  header.writeUInt32LE(PAGE_BYTES, 36);
  return header.subarray(0, headerBytesAt(page));
}
