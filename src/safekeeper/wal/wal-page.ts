import { limits } from '../../base/limits.ts';
import { isWalSegmentSize } from './wal-segment.ts';

/**
 * WAL page headers of Postgres (src/include/access/xlog_internal.h), little-endian: magic u16, info u16, timeline u32,
 * page address u64, remaining length u32, padding u32. A long header continues with system id u64, segment size u32,
 * page size u32.
 */
export const WAL_PAGE_BYTES = 8192;
export const SHORT_PAGE_HEADER_BYTES = 24;
export const LONG_PAGE_HEADER_BYTES = 40;
export const PAGE_INFO_OFFSET = 2;
export const PAGE_ADDRESS_OFFSET = 8;
export const PAGE_REMAINING_OFFSET = 16;

/** The page begins with the rest of a record from the page before. */
export const FIRST_IS_CONTRECORD = 0x0001;
export const LONG_HEADER = 0x0002;
/** Set while no backup is under way: archives may leave out full-page images. */
export const MAY_REMOVE_BACKUP_BLOCKS = 0x0004;

const LONG_SYSTEM_ID_OFFSET = 24;
const LONG_SEGMENT_SIZE_OFFSET = 32;
const LONG_HEADER_ALIGNMENT_BYTES = BigInt(limits.walSegmentSizeMin);
const MAGIC_BY_MAJOR_VERSION: Readonly<Record<number, number>> = {
  14: 0xd10d,
  15: 0xd110,
  16: 0xd113,
  17: 0xd116,
  18: 0xd118,
};

const MAJOR_VERSIONS = Object.keys(MAGIC_BY_MAJOR_VERSION).map(Number);
/** The versions of Postgres whose WAL can be read, for messages: `14 to 18`. */
export const POSTGRES_VERSIONS = `${Math.min(...MAJOR_VERSIONS)} to ${Math.max(...MAJOR_VERSIONS)}`;

/** `pgVersion` is a `server_version_num` (150020). Returns undefined for an unknown major version. */
export function walPageMagic(pgVersion: number): number | undefined {
  return MAGIC_BY_MAJOR_VERSION[Math.floor(pgVersion / 10_000)];
}

/** The cluster that wrote the WAL, from the first page of a segment. */
export interface WalCluster {
  /** `server_version_num` without the minor version. */
  readonly pgVersion: number;
  /** 0 when the page has a short header. */
  readonly systemId: bigint;
}

/** Undefined unless `bytes` begin with a page of a known version at LSN `address`. */
export function readWalCluster(bytes: Uint8Array, address: bigint): WalCluster | undefined {
  if (bytes.length < LONG_PAGE_HEADER_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const magic = view.getUint16(0, true);
  const major = Object.entries(MAGIC_BY_MAJOR_VERSION).find(([, known]) => known === magic)?.[0];
  const header = major === undefined ? undefined : readWalPageHeader(view, 0, address, magic);
  if (header === undefined) return undefined;
  const isLong = header.sizeBytes === LONG_PAGE_HEADER_BYTES;
  return { pgVersion: Number(major) * 10_000, systemId: isLong ? view.getBigUint64(LONG_SYSTEM_ID_OFFSET, true) : 0n };
}

export interface WalPageHeader {
  readonly sizeBytes: number;
  readonly isContinuation: boolean;
  /** Bytes of the continued record on this page and later ones. */
  readonly remainingBytes: number;
}

/**
 * Reads the page header at `offset`, from where `view` must have at least {@link SHORT_PAGE_HEADER_BYTES}. Returns
 * undefined unless the header has this `magic` and this `address`. Like safekeepers, it ignores the Postgres timeline
 * id and unknown flags.
 *
 * The long-header flag counts at any address where a segment of some legal size could start, and nowhere else. The file
 * size cannot decide this, because safekeepers store WAL of 16 MiB segments in files of any size.
 */
export function readWalPageHeader(
  view: DataView,
  offset: number,
  address: bigint,
  magic: number,
): WalPageHeader | undefined {
  if (view.getUint16(offset, true) !== magic || view.getBigUint64(offset + PAGE_ADDRESS_OFFSET, true) !== address)
    return undefined;
  const info = view.getUint16(offset + PAGE_INFO_OFFSET, true);
  const isLong = (info & LONG_HEADER) !== 0 && address % LONG_HEADER_ALIGNMENT_BYTES === 0n;
  return {
    sizeBytes: isLong ? LONG_PAGE_HEADER_BYTES : SHORT_PAGE_HEADER_BYTES,
    isContinuation: (info & FIRST_IS_CONTRECORD) !== 0,
    remainingBytes: view.getUint32(offset + PAGE_REMAINING_OFFSET, true),
  };
}

/** Whether the page at `offset` has the magic that {@link readWalPageHeader} requires. */
export function hasPageMagic(view: DataView, offset: number, magic: number): boolean {
  return view.getUint16(offset, true) === magic;
}

/**
 * The cluster's own segment size, from the long header at the start of `bytes`; undefined without a valid long header.
 */
export function readStatedSegmentSize(bytes: Uint8Array, address: bigint, magic: number): number | undefined {
  if (bytes.length < LONG_PAGE_HEADER_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (readWalPageHeader(view, 0, address, magic)?.sizeBytes !== LONG_PAGE_HEADER_BYTES) return undefined;
  const segmentSize = view.getUint32(LONG_SEGMENT_SIZE_OFFSET, true);
  return isWalSegmentSize(segmentSize) ? segmentSize : undefined;
}
