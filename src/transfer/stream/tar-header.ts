/** The header of a ustar archive, as in POSIX's pax(1). */

export const BLOCK_BYTES = 512;
export const MAGIC = 'ustar';
export const REGULAR_FILE = 0x30;
export const DIRECTORY = 0x35;

export const FIELDS = {
  name: { at: 0, bytes: 100 },
  size: { at: 124, bytes: 12 },
  checksum: { at: 148, bytes: 8 },
  type: { at: 156, bytes: 1 },
  /** The magic string together with the version field after it. */
  magic: { at: 257, bytes: 8 },
} as const;

/** Sum of all bytes, with the checksum field counted as spaces. */
export function checksum(header: Uint8Array): number {
  const { at: from, bytes } = FIELDS.checksum;
  let sum = bytes * 0x20;
  for (let at = 0; at < BLOCK_BYTES; at++) if (at < from || at >= from + bytes) sum += header[at] as number;
  return sum;
}

/** Number of zeros that fill the last block of a file. */
export function paddingOf(sizeBytes: number): number {
  return (BLOCK_BYTES - (sizeBytes % BLOCK_BYTES)) % BLOCK_BYTES;
}
