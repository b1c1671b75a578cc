import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import { type Lsn, lsn } from '../../domain/lsn.ts';
import { WalAudit, type WalOddity } from './wal-audit.ts';
import { requirePageMagic } from './wal-end.ts';
import type { WalProblem } from './wal-scanner.ts';
import { type WalkEnd, type WalSource, type WalWalkRequest, walkWal } from './wal-walk.ts';

/** A stretch of WAL to read record by record. It has only plain values, so it can be sent to another thread. */
export interface WalStretch {
  /** A record boundary. With `insideRecord`, the start of a page that may be inside a record. */
  readonly startLsn: Lsn;
  readonly insideRecord: boolean;
  /**
   * The stretch ends with the first record that ends at or after this LSN. If undefined, it ends where the WAL ends.
   */
  readonly limitLsn: Lsn | undefined;
  readonly walSegmentSize: number;
  /** `server_version_num`. */
  readonly pgVersion: number;
  /** The system id in long page headers; 0 accepts any. */
  readonly systemId: bigint;
}

/** A position at which the chain of records is broken. */
export interface WalBreak {
  /** End of the last readable record, where the unreadable one starts. */
  readonly recordLsn: Lsn;
  /** Position of the wrong or missing bytes. */
  readonly lsn: Lsn;
  readonly problem: WalProblem | 'FileMissing' | 'FileShort';
}

export interface VerifiedStretch {
  /** The first record, and the record that its header names as the previous one. */
  readonly firstRecord: { readonly lsn: Lsn; readonly previousLsn: Lsn } | undefined;
  /** The first record boundary: the start, unless that was inside a record. Undefined when there is none. */
  readonly boundaryLsn: Lsn | undefined;
  readonly lastRecordLsn: Lsn | undefined;
  /** End of the last whole valid record, aligned; after a switch record, the start of the next segment. */
  readonly endLsn: Lsn;
  /** End of the last record if it was a switch record: the space from there to `endLsn` is unused. */
  readonly switchedAt: Lsn | undefined;
  /**
   * The breaks, in LSN order. If the stretch has a limit, reading continues at the next file after a break. If it has
   * no limit, there is exactly one break: the end of the WAL.
   */
  readonly breaks: readonly WalBreak[];
  /** Set if reading stopped because of too many breaks. The WAL from this LSN to the limit was not read. */
  readonly unreadLsn: Lsn | undefined;
  /**
   * Places where the WAL is readable, but not as it was written. Lists only the first few; `oddityCount` counts all.
   */
  readonly oddities: readonly WalOddity[];
  readonly oddityCount: number;
  readonly recordCount: number;
  /** From the start to the end, or to the limit. */
  readonly sizeBytes: bigint;
}

/** How many breaks and oddities are kept. */
export interface VerifyBounds {
  readonly breakCountMax: number;
  readonly oddityCountMax: number;
}

/** A multiple of a page that divides every legal segment size. */
const BUFFER_BYTES = limits.walSegmentSizeMin / 2;

/** The read buffers of a verification, which later verifications can reuse. Two buffers enable read-ahead. */
export type WalBuffers = WalWalkRequest['buffers'];

/** Allocates two buffers. Where read-ahead does not help, use only the first. */
export function allocateWalBuffers(): readonly [Uint8Array, Uint8Array] {
  return [new Uint8Array(BUFFER_BYTES), new Uint8Array(BUFFER_BYTES)];
}

/**
 * Reads every record of a stretch and checks checksums, links to the previous record, page headers and padding.
 * Stretches can be chained: `endLsn` of one is `boundaryLsn` of the next. It needs only the buffers, however long the
 * WAL and its records are. Throws a Failure `PostgresVersionUnknown`, or an error of the source.
 */
export async function verifyWal(
  source: WalSource,
  stretch: WalStretch,
  buffers: WalBuffers,
  bounds: VerifyBounds,
  signal: AbortSignal,
): Promise<VerifiedStretch> {
  const { startLsn, limitLsn, walSegmentSize } = stretch;
  assert(limitLsn === undefined || limitLsn > startLsn, 'a stretch has a length');
  const magic = requirePageMagic(stretch.pgVersion);
  const audit = new WalAudit(stretch.systemId, bounds.oddityCountMax);
  const limit = limitLsn === undefined ? {} : { limitLsn };
  const breaks: WalBreak[] = [];
  let boundaryLsn: Lsn | undefined = stretch.insideRecord ? undefined : startLsn;
  let at = startLsn;
  let insideRecord = stretch.insideRecord;
  for (;;) {
    const request = { source, startLsn: at, insideRecord, walSegmentSize, magic, audit, buffers, signal };
    const end = await walkWal({ ...request, ...limit });
    if (at === startLsn && insideRecord) boundaryLsn = end.boundaryLsn;
    const found = breakOf(end);
    if (found !== undefined) breaks.push(found);
    const next = found === undefined ? undefined : nextFile(found, walSegmentSize);
    const isOver = next === undefined || limitLsn === undefined || next >= limitLsn;
    if (isOver || breaks.length >= bounds.breakCountMax) {
      const { firstRecord, lastRecordLsn, oddities, oddityCount, recordCount } = audit;
      const sizeBytes = (isOver && limitLsn !== undefined ? limitLsn : end.endLsn) - startLsn;
      const counted = { oddities, oddityCount, recordCount, sizeBytes };
      const { endLsn, switchedAt } = end;
      const unreadLsn = isOver ? undefined : next;
      return { firstRecord, boundaryLsn, lastRecordLsn, endLsn, switchedAt, breaks, unreadLsn, ...counted };
    }
    at = next;
    insideRecord = true;
    audit.forgetLastRecord();
  }
}

function breakOf({ endLsn, stop }: WalkEnd): WalBreak | undefined {
  if (stop.kind === 'Limit') return undefined;
  const problem = stop.kind === 'Invalid' ? stop.problem : stop.kind;
  return { recordLsn: endLsn, lsn: stop.lsn, problem };
}

/**
 * The start of the file after a break. Reading can resume there, because the first page header says how many bytes
 * belong to an earlier record.
 */
function nextFile({ recordLsn, lsn: at }: WalBreak, walSegmentSize: number): Lsn | undefined {
  const from = recordLsn > at ? recordLsn : at;
  const next = (from / BigInt(walSegmentSize) + 1n) * BigInt(walSegmentSize);
  return next < 2n ** 64n ? lsn(next) : undefined;
}
