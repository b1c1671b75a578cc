/**
 * The WAL record header of Postgres (src/include/access/xlogrecord.h), little-endian: total length u32, transaction
 * u32, previous record u64, info u8, resource manager u8, padding u16, CRC-32C u32. The checksum covers everything
 * after the header, then the header without the checksum.
 */
export const RECORD_HEADER_BYTES = 24;
export const RECORD_PREVIOUS_OFFSET = 8;
export const RECORD_INFO_OFFSET = 16;
export const RECORD_MANAGER_OFFSET = 17;
export const RECORD_CHECKSUM_OFFSET = 20;
/** Records start at multiples of 8. */
export const RECORD_ALIGNMENT_BYTES = 8;
/** Postgres cannot allocate, and so cannot write, a longer record. */
export const RECORD_BYTES_MAX = 1024 * 1024 * 1024;

export const XLOG_RESOURCE_MANAGER = 0;
export const XLOG_SWITCH_INFO = 0x40;

/** Whether the record header at `offset` is that of a switch record, after which the rest of the segment is unused. */
export function isSwitchRecord(header: Uint8Array, offset: number): boolean {
  return (
    header[offset + RECORD_MANAGER_OFFSET] === XLOG_RESOURCE_MANAGER &&
    header[offset + RECORD_INFO_OFFSET] === XLOG_SWITCH_INFO
  );
}

/** Offset of the record after one that ends at `end`. */
export function alignRecord(end: number): number {
  return end + (-end & (RECORD_ALIGNMENT_BYTES - 1));
}
