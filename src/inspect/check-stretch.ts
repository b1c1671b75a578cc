import { limits } from '../base/limits.ts';
import type { Lsn } from '../domain/lsn.ts';
import { type VerifiedStretch, verifyWal, type WalBuffers, type WalStretch } from '../safekeeper/wal/verify-wal.ts';
import { findRecordAfterEnd } from '../safekeeper/wal/wal-after-end.ts';
import { requirePageMagic } from '../safekeeper/wal/wal-end.ts';
import { type WalSource, walkWal } from '../safekeeper/wal/wal-walk.ts';

/** A stretch of WAL in a timeline's directory. It has only plain values, so that it can be sent to another thread. */
export interface StretchJob {
  readonly directory: string;
  readonly stretch: WalStretch;
}

export interface CheckedStretch {
  readonly verified: VerifiedStretch;
  /**
   * A whole WAL record after the end of the WAL, which was not written meanwhile; only for a stretch without a limit.
   */
  readonly recordAfterEndLsn: Lsn | undefined;
}

/** Reads stretches in this thread or in others. Throws errors of reading. */
export interface StretchChecker {
  /** Number of stretches to request at once. */
  readonly concurrency: number;
  check(job: StretchJob, signal: AbortSignal): Promise<CheckedStretch>;
}

/** Reads a stretch and, at the end of the WAL, what follows it. */
export async function checkStretch(
  source: WalSource,
  stretch: WalStretch,
  buffers: WalBuffers,
  signal: AbortSignal,
): Promise<CheckedStretch> {
  const bounds = { breakCountMax: limits.inspectBreaksMax, oddityCountMax: limits.inspectOdditiesMax };
  const verified = await verifyWal(source, stretch, buffers, bounds, signal);
  if (stretch.limitLsn !== undefined) return { verified, recordAfterEndLsn: undefined };
  const { walSegmentSize, pgVersion } = stretch;
  const { endLsn } = verified;
  const [buffer] = buffers;
  const common = { source, walSegmentSize, magic: requirePageMagic(pgVersion), signal };
  const recordAfterEndLsn = await findRecordAfterEnd({ ...common, endLsn, buffer });
  if (recordAfterEndLsn === undefined) return { verified, recordAfterEndLsn };
  // A safekeeper may have written both that record and the one at the end since the end was read.
  const next = await walkWal({ ...common, startLsn: endLsn, limitLsn: recordAfterEndLsn, buffers: [buffer] });
  return { verified, recordAfterEndLsn: next.endLsn > endLsn ? undefined : recordAfterEndLsn };
}
