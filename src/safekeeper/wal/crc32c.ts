import { crc32c, crc32c as nativeCrc32c } from '@node-rs/crc32';
import { WAL_PAGE_BYTES } from './wal-page.ts';
import { alignRecord, RECORD_CHECKSUM_OFFSET, RECORD_HEADER_BYTES } from './wal-record.ts';

const REFLECTED_POLYNOMIAL = 0x82f63b78;
/** Below this size a native call costs more than it saves. */
const NATIVE_BYTES_MIN = 64;

const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? REFLECTED_POLYNOMIAL : 0);
  return crc;
});

/** CRC-32C of `bytes[start, end)` as an unsigned number. `seed` is the result for the bytes before. */
export function updateCrc32c(seed: number, bytes: Uint8Array, start: number, end: number): number {
  if (end - start >= NATIVE_BYTES_MIN) return nativeCrc32c(bytes.subarray(start, end), seed);
  let crc = ~seed;
  for (let at = start; at < end; at++) crc = (TABLE[(crc ^ (bytes[at] as number)) & 0xff] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** The seed or result of the native routine that stands for a CRC register of zero. The routine inverts both. */
const ZERO_REGISTER = 0xffff_ffff;

/**
 * Checks all records of a page with one native call, which is several times as fast as one call for each record.
 *
 * The method relies on two properties of a CRC: a message followed by its own CRC register leaves the register at zero,
 * and further zero bytes keep it there. So the page is copied with these changes to each record:
 * - The header is moved after the body, because a record's checksum covers them in that order.
 * - The first four bytes and the stored checksum are inverted, in place of the two inversions of CRC-32C.
 * - The padding is set to zero.
 * If all records are intact, the CRC register of the whole copy is zero.
 */
export class PageChecksum {
  private readonly copy = new Uint8Array(WAL_PAGE_BYTES);
  private readonly view = new DataView(this.copy.buffer);

  /**
   * Checks the whole records in `bytes[from, to)`, which must lie within one page. Returns the offset after the last of
   * them, or `from` if any of them is damaged.
   */
  validUntil(bytes: Uint8Array, source: DataView, from: number, to: number): number {
    const { copy, view } = this;
    copy.set(bytes.subarray(from + RECORD_HEADER_BYTES, to));
    let at = from;
    while (at + RECORD_HEADER_BYTES <= to) {
      const size = source.getInt32(at, true);
      if (size < RECORD_HEADER_BYTES || size > to - at) break;
      const next = alignRecord(at + size);
      const body = at - from;
      const header = body + size - RECORD_HEADER_BYTES;
      // Zero the padding, which lies within these 8 bytes. The moved header then overwrites the others.
      view.setInt32(next - from - 8, 0, true);
      view.setInt32(next - from - 4, 0, true);
      for (let word = 0; word < RECORD_CHECKSUM_OFFSET; word += 4) {
        view.setInt32(header + word, source.getInt32(at + word, true), true);
      }
      view.setInt32(header + RECORD_CHECKSUM_OFFSET, ~source.getInt32(at + RECORD_CHECKSUM_OFFSET, true), true);
      view.setInt32(body, ~view.getInt32(body, true), true);
      at = next;
    }
    return crc32c(copy.subarray(0, at - from), ZERO_REGISTER) === ZERO_REGISTER ? at : from;
  }
}
