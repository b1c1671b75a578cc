import { type Lsn, lsn } from '../../domain/lsn.ts';
import {
  FIRST_IS_CONTRECORD,
  LONG_PAGE_HEADER_BYTES,
  PAGE_ADDRESS_OFFSET,
  PAGE_INFO_OFFSET,
  PAGE_REMAINING_OFFSET,
  SHORT_PAGE_HEADER_BYTES,
  WAL_PAGE_BYTES,
} from './wal-page.ts';
import { RECORD_ALIGNMENT_BYTES, RECORD_HEADER_BYTES, RECORD_PREVIOUS_OFFSET } from './wal-record.ts';

type ReadByte = (position: Lsn) => Promise<number | undefined>;

const ALIGNMENT = BigInt(RECORD_ALIGNMENT_BYTES);
const PAGE = BigInt(WAL_PAGE_BYTES);
/** Upper bound for the distance from a record to the previous one: more than the largest record with page headers. */
const LINK_DISTANCE_MAX = 2n ** 31n;
/**
 * Values of `xl_prev` that prove nothing. A hole has zeros. A compute that starts on a branch without knowing the
 * previous record writes 0/28, the first address after a segment's header.
 */
const EMPTY_LINKS = [0n, BigInt(LONG_PAGE_HEADER_BYTES)];

/**
 * Whether it is proven that no record begins at `position`. Undefined when the WAL at `position` cannot be read.
 *
 * Usually the bytes in the place of `xl_prev` decide. If those prove nothing, the records of the page are followed
 * instead, which can take four reads for each of 340 records.
 */
export async function isWithinRecord(
  readByte: ReadByte,
  position: Lsn,
  segmentBytes: number,
): Promise<boolean | undefined> {
  const link = await judgeLink(readByte, position, segmentBytes);
  if (link === 'Empty') return await isCoveredOnPage(readByte, recordStartAt(position, segmentBytes), segmentBytes);
  return link === undefined ? undefined : link === 'Impossible';
}

/**
 * Judges the bytes that would be `xl_prev` if a record began at `position`. That takes only eight reads, so it also
 * suits WAL in remote storage. Undefined when those bytes cannot be read.
 */
export async function judgeLink(
  readByte: ReadByte,
  position: Lsn,
  segmentBytes: number,
): Promise<'Possible' | 'Impossible' | 'Empty' | undefined> {
  const start = recordStartAt(position, segmentBytes);
  // Alignment keeps `xl_prev` within one page.
  const link = await readNumber(readByte, afterHeader(start + BigInt(RECORD_PREVIOUS_OFFSET), segmentBytes), 8);
  if (link === undefined) return undefined;
  if (EMPTY_LINKS.includes(link)) return 'Empty';
  // Postgres never uses the first segment.
  const isAddress = link % ALIGNMENT === 0n && link >= segmentBytes && link < start;
  return isAddress && start - link <= LINK_DISTANCE_MAX ? 'Possible' : 'Impossible';
}

/**
 * Whether a record that begins before `start` reaches past it. The page's header says where the page's first record
 * begins, and each record's length says where the next one begins. False if a hole or an unreadable byte breaks that
 * chain.
 */
async function isCoveredOnPage(readByte: ReadByte, start: bigint, segmentBytes: number): Promise<boolean> {
  const page = start - (start % PAGE);
  const field = (offset: number, sizeBytes: number) => readNumber(readByte, page + BigInt(offset), sizeBytes);
  if ((await field(PAGE_ADDRESS_OFFSET, 8)) !== page) return false;
  const info = await field(PAGE_INFO_OFFSET, 2);
  if (info === undefined) return false;
  const remainingBytes = (info & BigInt(FIRST_IS_CONTRECORD)) === 0n ? 0n : await field(PAGE_REMAINING_OFFSET, 4);
  if (remainingBytes === undefined) return false;
  let next = align(afterHeader(page, segmentBytes) + remainingBytes);
  while (next < start) {
    const length = await readNumber(readByte, next, 4);
    if (length === undefined || length < RECORD_HEADER_BYTES) return false;
    next = align(next + length);
  }
  return next > start;
}

/** A little-endian number. */
async function readNumber(readByte: ReadByte, from: bigint, sizeBytes: number): Promise<bigint | undefined> {
  let number = 0n;
  for (let at = 0n; at < sizeBytes; at++) {
    const byte = await readByte(lsn(from + at));
    if (byte === undefined) return undefined;
    number |= BigInt(byte) << (8n * at);
  }
  return number;
}

function recordStartAt(position: Lsn, segmentBytes: number): bigint {
  return afterHeader(align(position), segmentBytes);
}

function afterHeader(at: bigint, segmentBytes: number): bigint {
  if (at % PAGE !== 0n) return at;
  return at + BigInt(at % BigInt(segmentBytes) === 0n ? LONG_PAGE_HEADER_BYTES : SHORT_PAGE_HEADER_BYTES);
}

function align(at: bigint): bigint {
  return ((at + ALIGNMENT - 1n) / ALIGNMENT) * ALIGNMENT;
}
