import { type Lsn, lsn } from '../../domain/lsn.ts';
import { LONG_PAGE_HEADER_BYTES, SHORT_PAGE_HEADER_BYTES, WAL_PAGE_BYTES } from './wal-page.ts';
import { RECORD_PREVIOUS_OFFSET } from './wal-record.ts';

/** Of `xl_prev`, and of the alignment that keeps it within one page. */
const LINK_BYTES = 8n;
/** More than the largest record with its page headers. */
const LINK_DISTANCE_MAX = 2n ** 31n;

/**
 * Whether it is proven that no record begins at `position`: in the place of `xl_prev` is no address of an earlier record. Zeros prove
 * nothing, because a hole and the first record of a branch have them too. Undefined when the WAL cannot be read.
 */
export async function isWithinRecord(
  readByte: (position: Lsn) => Promise<number | undefined>,
  position: Lsn,
  segmentBytes: number,
): Promise<boolean | undefined> {
  const afterHeader = (at: bigint) => {
    if (at % BigInt(WAL_PAGE_BYTES) !== 0n) return at;
    return at + BigInt(at % BigInt(segmentBytes) === 0n ? LONG_PAGE_HEADER_BYTES : SHORT_PAGE_HEADER_BYTES);
  };
  const start = afterHeader(((position + LINK_BYTES - 1n) / LINK_BYTES) * LINK_BYTES);
  const linkLsn = afterHeader(start + BigInt(RECORD_PREVIOUS_OFFSET));
  let link = 0n;
  for (let at = 0n; at < LINK_BYTES; at++) {
    const byte = await readByte(lsn(linkLsn + at));
    if (byte === undefined) return undefined;
    link |= BigInt(byte) << (8n * at);
  }
  // Postgres never uses the first segment.
  const isAddress = link % LINK_BYTES === 0n && link >= segmentBytes && link < start;
  return link !== 0n && !(isAddress && start - link <= LINK_DISTANCE_MAX);
}
