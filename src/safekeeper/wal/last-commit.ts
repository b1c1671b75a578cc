import { type Lsn, lsn } from '../../domain/lsn.ts';
import { emptyRecord } from './empty-record.ts';
import { LONG_PAGE_HEADER_BYTES, SHORT_PAGE_HEADER_BYTES, WAL_PAGE_BYTES } from './wal-page.ts';
import {
  RECORD_HEADER_BYTES,
  RECORD_INFO_OFFSET,
  RECORD_MANAGER_OFFSET,
  RECORD_PREVIOUS_OFFSET,
} from './wal-record.ts';

// Finds the last commit before an LSN. Reads as few bytes as possible, because over HTTP each byte costs a request.

export interface Commit {
  /** Where its record begins. */
  readonly lsn: Lsn;
  /** Microseconds since 1970, by the clock of its compute. */
  readonly timeUs: bigint;
}

/** A range of WAL that is read one byte at a time. `readByte` returns undefined for a byte that it cannot read. */
export interface SparseWal {
  readonly startLsn: Lsn;
  readonly endLsn: Lsn;
  readonly segmentBytes: number;
  readonly readByte: (position: Lsn) => Promise<number | undefined>;
}

/** The search gives up after this many records. A small transaction has only a few, but a long one may have more. */
const RECORDS_MAX = 48;
/**
 * The longest record that the search finds at the very end of the WAL. No later record links to that record, so each
 * possible length has to be tried.
 */
const LAST_RECORD_BYTES_MAX = 248n;
const HEADER_BYTES = BigInt(RECORD_HEADER_BYTES);
const RM_XACT_ID = 1n;
const XACT_KIND_MASK = 0x70n;
/** XLOG_XACT_COMMIT and XLOG_XACT_COMMIT_PREPARED. */
const COMMITS = [0x00n, 0x30n];
/**
 * The sizes of the sub-headers that may lie between a commit record's header and its data, keyed by their first byte
 * (`XLR_BLOCK_ID_*`). The data follows directly after 254 or 255.
 */
const HEADER_SIZES = new Map([
  [252n, 5n],
  [253n, 3n],
  [254n, 5n],
  [255n, 2n],
]);
const POSTGRES_EPOCH_US = 946_684_800_000_000n;

class Unreadable extends Error {}

/**
 * Finds the last commit at or before `position`. Returns undefined if there is none within `recordsMax` records, if
 * `position` is not the end of a record, or if the WAL cannot be read.
 */
export async function findLastCommit(
  wal: SparseWal,
  position: Lsn,
  recordsMax = RECORDS_MAX,
): Promise<Commit | undefined> {
  const stream = new RecordStream(wal);
  try {
    const end = align(stream.offsetOf(position));
    let start = (await stream.previousOf(end)) ?? (await findRecordEndingAt(stream, end));
    for (let count = 0; start !== undefined && count < recordsMax; count++) {
      const time = await commitTimeOf(stream, start);
      if (time !== undefined) return { lsn: stream.lsnOf(start), timeUs: BigInt.asIntN(64, time) + POSTGRES_EPOCH_US };
      start = await stream.previousOf(start);
    }
    return undefined;
  } catch (error) {
    if (error instanceof Unreadable) return undefined;
    throw error;
  }
}

/** Whether it is proven that a record ends at `position` and is not a commit. False if the WAL cannot be read. */
export async function endsWithoutCommit(wal: SparseWal, position: Lsn): Promise<boolean> {
  const stream = new RecordStream(wal);
  try {
    const start = await stream.previousOf(align(stream.offsetOf(position)));
    return start !== undefined && (await stream.read(start + BigInt(RECORD_MANAGER_OFFSET), 1)) !== RM_XACT_ID;
  } catch (error) {
    if (error instanceof Unreadable) return false;
    throw error;
  }
}

/**
 * Whether this WAL was written by replicas that began at `position`. Such replicas have zeros in place of all earlier
 * WAL. So their first record either links to a record that is not there, or is the empty record that a rescue writes.
 * False if the WAL cannot be read.
 */
export async function hasNothingBefore(wal: SparseWal, position: Lsn): Promise<boolean> {
  const stream = new RecordStream(wal);
  try {
    const start = align(stream.offsetOf(position));
    if ((await stream.read(start - 8n, 8)) !== 0n) return false;
    const previous = await stream.previousOf(start);
    // A record begins with its length, which is never 0.
    if (previous !== undefined) return (await stream.read(previous, 8)) === 0n;
    const empty = emptyRecord().reduceRight((number, byte) => (number << 8n) | BigInt(byte), 0n);
    return (await stream.read(start, RECORD_HEADER_BYTES)) === empty;
  } catch (error) {
    if (error instanceof Unreadable) return false;
    throw error;
  }
}

async function commitTimeOf(stream: RecordStream, start: bigint): Promise<bigint | undefined> {
  if ((await stream.read(start + BigInt(RECORD_MANAGER_OFFSET), 1)) !== RM_XACT_ID) return undefined;
  if (!COMMITS.includes((await stream.read(start + BigInt(RECORD_INFO_OFFSET), 1)) & XACT_KIND_MASK)) return undefined;
  let at = start + HEADER_BYTES;
  for (let count = 0; count < HEADER_SIZES.size; count++) {
    const kind = await stream.read(at, 1);
    const size = HEADER_SIZES.get(kind);
    if (size === undefined) break;
    at += size;
    if (kind >= 254n) return await stream.read(at, 8);
  }
  throw new Unreadable();
}

/**
 * Finds the start of the last record of the WAL by trying each possible length. A candidate must state a length that
 * reaches exactly to `end`, and must link to an earlier record. Returns undefined if the WAL continues after `end`.
 */
async function findRecordEndingAt(stream: RecordStream, end: bigint): Promise<bigint | undefined> {
  if (stream.has(end, HEADER_BYTES)) return undefined;
  for (let size = HEADER_BYTES + 8n; size <= LAST_RECORD_BYTES_MAX; size += 8n) {
    const start = end - size;
    if (align(await stream.read(start, 1)) !== size || (await stream.read(start + 1n, 3)) !== 0n) continue;
    if ((await stream.previousOf(start)) !== undefined) return start;
  }
  return undefined;
}

const align = (offset: bigint) => ((offset + 7n) / 8n) * 8n;

/** The WAL without its page headers. An offset counts only the bytes of records. */
class RecordStream {
  private readonly wal: SparseWal;
  private readonly segmentBytes: bigint;
  private readonly perSegment: bigint;

  constructor(wal: SparseWal) {
    this.wal = wal;
    this.segmentBytes = BigInt(wal.segmentBytes);
    this.perSegment = (this.segmentBytes / PAGE) * PER_PAGE - EXTRA;
  }

  offsetOf(position: bigint): bigint {
    const inSegment = position % this.segmentBytes;
    const inPage = inSegment % PAGE;
    const counted = (inSegment / PAGE) * PER_PAGE + (inPage > SHORT ? inPage - SHORT : 0n);
    return (position / this.segmentBytes) * this.perSegment + (counted > EXTRA ? counted - EXTRA : 0n);
  }

  lsnOf(offset: bigint): Lsn {
    const counted = (offset % this.perSegment) + EXTRA;
    return lsn(
      (offset / this.perSegment) * this.segmentBytes + (counted / PER_PAGE) * PAGE + SHORT + (counted % PER_PAGE),
    );
  }

  has(offset: bigint, size: bigint): boolean {
    return offset >= 0n && this.lsnOf(offset) >= this.wal.startLsn && this.lsnOf(offset + size - 1n) < this.wal.endLsn;
  }

  /** A little-endian number. */
  async read(offset: bigint, size: number): Promise<bigint> {
    if (!this.has(offset, BigInt(size))) throw new Unreadable();
    const offsets = Array.from({ length: size }, (_, at) => offset + BigInt(at));
    const bytes = await Promise.all(offsets.map((each) => this.wal.readByte(this.lsnOf(each))));
    return bytes.reduceRight<bigint>((number, byte) => {
      if (byte === undefined) throw new Unreadable();
      return (number << 8n) | BigInt(byte);
    }, 0n);
  }

  /**
   * The offset of the previous record, from `xl_prev` of the record at `start`. Undefined if the header at `start` is
   * outside the WAL, or if its link is not a possible record position in the WAL before `start`.
   */
  async previousOf(start: bigint): Promise<bigint | undefined> {
    if (!this.has(start, HEADER_BYTES)) return undefined;
    const link = await this.read(start + BigInt(RECORD_PREVIOUS_OFFSET), 8);
    const previous = this.offsetOf(link);
    const isAddress = link % 8n === 0n && link >= this.wal.startLsn && this.lsnOf(previous) === link;
    return isAddress && previous < start ? previous : undefined;
  }
}

const PAGE = BigInt(WAL_PAGE_BYTES);
const SHORT = BigInt(SHORT_PAGE_HEADER_BYTES);
const PER_PAGE = PAGE - SHORT;
/** How much longer the header of a segment's first page is than that of other pages. */
const EXTRA = BigInt(LONG_PAGE_HEADER_BYTES) - SHORT;
