import { crc32c as nativeCrc32c } from '@node-rs/crc32';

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
