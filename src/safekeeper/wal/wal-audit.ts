import { type Lsn, lsn } from '../../domain/lsn.ts';
import {
  FIRST_IS_CONTRECORD,
  LONG_HEADER,
  MAY_REMOVE_BACKUP_BLOCKS,
  SHORT_PAGE_HEADER_BYTES,
  WAL_PAGE_BYTES,
} from './wal-page.ts';
import { isWalSegmentSize } from './wal-segment.ts';

/** Bytes that are not as they were written, though a safekeeper reads past them. Postgres would refuse some of them. */
export type WalOddity =
  /**
   * The record's `xl_prev` is not the LSN of the record before it. So one of the two records was not written together
   * with the WAL around it.
   */
  | { readonly kind: 'PreviousRecord'; readonly lsn: Lsn; readonly statedLsn: Lsn; readonly expectedLsn: Lsn }
  /** A field of the page header at `lsn` has an impossible value. */
  | { readonly kind: 'PageHeader'; readonly lsn: Lsn; readonly field: string; readonly stated: string }
  /** The unused bytes after the record that ends at `lsn` are not zero. */
  | { readonly kind: 'Padding'; readonly lsn: Lsn };

/**
 * The page flags that valid WAL may have. Postgres has one more, for an aborted record that was overwritten, but
 * safekeepers treat such a page as the end of the WAL.
 */
const KNOWN_FLAGS = FIRST_IS_CONTRECORD | LONG_HEADER | MAY_REMOVE_BACKUP_BLOCKS;
const TIMELINE_OFFSET = 4;
const PADDING_OFFSET = 20;
const SYSTEM_ID_OFFSET = 24;
const SEGMENT_SIZE_OFFSET = 32;
const PAGE_SIZE_OFFSET = 36;
/** The highest Postgres timeline id that is accepted on the first page read, when no earlier page gives a bound. */
const FIRST_TIMELINE_MAX = 16;
const UNKNOWN = -1;

/**
 * Makes additional checks on the WAL that a {@link WalScanner} reads, and keeps the first `oddityCountMax` findings.
 * LSNs are passed as two 32-bit halves, because creating a bigint for each record would take longer than its checksum.
 */
export class WalAudit {
  private readonly systemId: bigint;
  private readonly oddityCountMax: number;
  private readonly found: WalOddity[] = [];
  private foundCount = 0;
  private records = 0;
  /**
   * The highest Postgres timeline id that the next page may have. A promoted standby raises the id by one, and a new
   * compute starts at 1 again.
   */
  private timelineMax = FIRST_TIMELINE_MAX;
  private previousLow = UNKNOWN;
  private previousHigh = UNKNOWN;
  private first: { readonly lsn: Lsn; readonly previousLsn: Lsn } | undefined;

  /** `systemId` is the cluster's, or 0 when it is not known. */
  constructor(systemId: bigint, oddityCountMax: number) {
    this.systemId = systemId;
    this.oddityCountMax = oddityCountMax;
  }

  get oddities(): readonly WalOddity[] {
    return this.found;
  }

  /** Includes findings that were not kept. */
  get oddityCount(): number {
    return this.foundCount;
  }

  get recordCount(): number {
    return this.records;
  }

  /** The first record, and the record that its header names as the previous one. */
  get firstRecord(): { readonly lsn: Lsn; readonly previousLsn: Lsn } | undefined {
    return this.first;
  }

  get lastRecordLsn(): Lsn | undefined {
    return this.previousLow === UNKNOWN ? undefined : join(this.previousHigh, this.previousLow);
  }

  /** Call this after skipping WAL, so that the next record's link is not compared with the last record read. */
  forgetLastRecord(): void {
    this.previousLow = UNKNOWN;
  }

  /** Checks a whole valid record. */
  record(high: number, low: number, statedHigh: number, statedLow: number): void {
    this.records++;
    if (this.previousLow === UNKNOWN) {
      this.first ??= { lsn: join(high, low), previousLsn: join(statedHigh, statedLow) };
    } else if (statedLow !== this.previousLow || statedHigh !== this.previousHigh) {
      const expectedLsn = join(this.previousHigh, this.previousLow);
      const statedLsn = join(statedHigh, statedLow);
      this.add({ kind: 'PreviousRecord', lsn: join(high, low), statedLsn, expectedLsn });
    }
    this.previousHigh = high;
    this.previousLow = low;
  }

  /** Checks the bytes between the end of a record and the start of the next one. */
  padding(bytes: Uint8Array, from: number, to: number, chunkAddress: bigint): void {
    for (let at = from; at < to; at++) {
      if (bytes[at] !== 0) {
        this.add({ kind: 'Padding', lsn: lsn(chunkAddress + BigInt(from)) });
        return;
      }
    }
  }

  /** Checks a header of `sizeBytes` at `offset` that the scanner accepts. */
  pageHeader(view: DataView, offset: number, sizeBytes: number, address: bigint): void {
    const info = view.getUint16(offset + 2, true);
    const isLong = sizeBytes > SHORT_PAGE_HEADER_BYTES;
    this.compare(address, 'info', info, (info & ~KNOWN_FLAGS) === 0 && ((info & LONG_HEADER) !== 0) === isLong);
    const timeline = view.getUint32(offset + TIMELINE_OFFSET, true);
    this.compare(address, 'timeline', timeline, timeline >= 1 && timeline <= this.timelineMax);
    this.timelineMax = Math.max(timeline, 1) + 1;
    const padding = view.getUint32(offset + PADDING_OFFSET, true);
    this.compare(address, 'padding', padding, padding === 0);
    if (!isLong) return;
    const systemId = view.getBigUint64(offset + SYSTEM_ID_OFFSET, true);
    // 0 means unknown. A page has it if a rescue wrote the page before a compute had told the new replica its system id.
    this.compare(address, 'system id', systemId, this.systemId === 0n || systemId === 0n || systemId === this.systemId);
    const segmentSize = view.getUint32(offset + SEGMENT_SIZE_OFFSET, true);
    const startsSegment = isWalSegmentSize(segmentSize) && address % BigInt(segmentSize) === 0n;
    this.compare(address, 'segment size', segmentSize, startsSegment);
    const pageSize = view.getUint32(offset + PAGE_SIZE_OFFSET, true);
    this.compare(address, 'page size', pageSize, pageSize === WAL_PAGE_BYTES);
  }

  private compare(address: bigint, field: string, stated: number | bigint, isRight: boolean): void {
    if (!isRight) this.add({ kind: 'PageHeader', lsn: lsn(address), field, stated: stated.toString() });
  }

  private add(oddity: WalOddity): void {
    this.foundCount++;
    if (this.found.length < this.oddityCountMax) this.found.push(oddity);
  }
}

function join(high: number, low: number): Lsn {
  return lsn((BigInt(high) << 32n) | BigInt(low));
}
