import type { LentBuffer } from '../../base/buffer-pool.ts';
import { type Lsn, lsn } from '../../domain/lsn.ts';
import { type RecordRange, segmentEnd } from '../../safekeeper/control-file/check-records.ts';
import { WalAudit } from '../../safekeeper/wal/wal-audit.ts';
import { requirePageMagic } from '../../safekeeper/wal/wal-end.ts';
import { WalScanner } from '../../safekeeper/wal/wal-scanner.ts';
import { CLUSTER_SEGMENT_BYTES } from '../../safekeeper/wal/wal-walk.ts';

/** Divides every legal segment size, and stays in the processor's cache. */
const CHUNK_BYTES = 128 * 1024;

/**
 * Checks WAL records while they arrive, so that valid WAL need not be read back from the disk. It stops at the first
 * invalid or unusual record. The caller then checks the `unchecked` range in the files.
 */
export class ArrivalCheck implements Disposable {
  private readonly buffer: LentBuffer;
  private readonly audit: WalAudit;
  private rest: RecordRange;
  private scanner: WalScanner | undefined;
  /** The LSN of the buffer's first byte. */
  private address: Lsn;
  private filled = 0;
  private scanFrom: Lsn;

  /** `address` is the start of the first segment. Takes over the buffer. */
  constructor(range: RecordRange, address: Lsn, buffer: LentBuffer) {
    this.buffer = buffer;
    this.audit = new WalAudit(range.server.systemId, 0);
    this.rest = range;
    this.address = address;
    this.scanFrom = range.startLsn;
    this.scanner = this.openScanner();
  }

  /** The records that are not known to be valid. */
  get unchecked(): RecordRange {
    return this.rest;
  }

  /** Takes the next bytes of consecutive segments. */
  add(piece: Uint8Array): void {
    for (let at = 0; at < piece.length && this.scanner !== undefined;) {
      const count = Math.min(piece.length - at, CHUNK_BYTES - this.filled);
      const from = Math.max(0, Number(this.scanFrom - this.address));
      if (from < CHUNK_BYTES) this.buffer.bytes.set(piece.subarray(at, at + count), this.filled);
      at += count;
      this.filled += count;
      if (this.filled < CHUNK_BYTES) return;
      if (from < CHUNK_BYTES) this.scanner = this.scan(this.scanner, from);
      this.address = lsn(this.address + BigInt(CHUNK_BYTES));
      this.filled = 0;
    }
  }

  [Symbol.dispose](): void {
    this.buffer[Symbol.dispose]();
  }

  /** Returns the scanner for the next chunk, if there is more to check. */
  private scan(scanner: WalScanner, from: number): WalScanner | undefined {
    const { audit, rest } = this;
    const recordsBefore = audit.recordCount;
    const result = scanner.scan({ bytes: this.buffer.bytes, address: this.address, from, to: CHUNK_BYTES });
    if (result === 'Invalid' || audit.oddityCount > 0) return undefined;
    if (result === 'Switched') {
      // A switch record skips the rest of the cluster's segment. If the files have another size than that segment, only
      // their headers show where the WAL continues. Leave that case to the check of the files.
      if (rest.server.walSegmentSize !== CLUSTER_SEGMENT_BYTES) return undefined;
      this.scanFrom = segmentEnd(scanner.endLsn - 1n, CLUSTER_SEGMENT_BYTES);
      this.rest = { ...rest, startLsn: this.scanFrom, insideRecord: false };
      return this.openScanner();
    }
    if (audit.recordCount > recordsBefore) this.rest = { ...rest, startLsn: scanner.endLsn, insideRecord: false };
    return result === 'Reached' ? undefined : scanner;
  }

  private openScanner(): WalScanner | undefined {
    const { startLsn, insideRecord, endLsn, server } = this.rest;
    if (startLsn >= endLsn) return undefined;
    const options = { insideRecord, limitLsn: endLsn, audit: this.audit };
    return new WalScanner(startLsn, requirePageMagic(server.pgVersion), options);
  }
}
