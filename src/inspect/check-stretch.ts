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
   * The LSN of a whole record that lies after the end of the WAL. A record that a running safekeeper has appended
   * during the check does not count. Set only for a stretch without a limit.
   */
  readonly recordAfterEndLsn: Lsn | undefined;
}

/** Checks stretches of WAL, in this thread or in worker threads. `check` throws if reading fails. */
export interface StretchChecker {
  /** Number of stretches to request at once. */
  readonly concurrency: number;
  check(job: StretchJob, signal: AbortSignal): Promise<CheckedStretch>;
}

/** Verifies a stretch. If the stretch has no limit, also searches for records after the end of the WAL. */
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
  // A running safekeeper may have appended WAL, including that record, since the end was found. So read on from the
  // end, and report the record only if the WAL has not grown.
  const next = await walkWal({ ...common, startLsn: endLsn, limitLsn: recordAfterEndLsn, buffers: [buffer] });
  return { verified, recordAfterEndLsn: next.endLsn > endLsn ? undefined : recordAfterEndLsn };
}
