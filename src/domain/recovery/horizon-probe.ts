import { INVALID_LSN, type Lsn, lsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';

// A *probe* tests whether a compute is alive. It lowers a replica's peer_horizon_lsn (the *horizon*), and then watches who raises the
// horizon again: the compute or the storage broker. The safekeeper's control file tells the two apart (see Neon's safekeeper/src):
// - A message of the compute that was elected in the replica's term raises the horizon only in memory (handle_append_request in
//   safekeeper.rs).
// - Any message of the storage broker, however old, raises the horizon both in memory and in the control file, under one lock
//   (record_safekeeper_info in timeline.rs). The file is written at once if its horizon is more than a segment too low. That is why the
//   probe lowers the horizon by more than a segment.
// So if the horizon is raised in memory, but still lowered in the control file, the compute must have sent a message.

/**
 * The operator sometimes changes a replica's `peer_horizon_lsn`, and later recognizes its own values because they are not multiples of 8. A
 * real value is the end of a WAL record, and so a multiple of 8, unless it is still the timeline's start LSN.
 * - `PROBE_OFFSET` marks a value that was lowered to test whether a compute is alive.
 * - `VOID_REMAINDER` marks a value that is to be ignored.
 */
const ALIGNMENT = 8n;
const PROBE_OFFSET = 3n;
const VOID_REMAINDER = 2n;

type Horizon = Pick<ReplicaStatus, 'peerHorizonLsn' | 'walSegmentSize'>;

/** Whether `peer_horizon_lsn` was lowered to test whether the compute is alive, and nothing has raised it again yet. */
export function isProbed({ peerHorizonLsn }: Pick<ReplicaStatus, 'peerHorizonLsn'>): boolean {
  return peerHorizonLsn % 2n === 1n;
}

/**
 * Whether `peer_horizon_lsn` can be lowered by more than a segment and still be above 0. The operator lowers it that far to test that a
 * compute is alive. Any value that a compute has set is large enough, because Postgres never writes WAL to the first segment.
 */
export function canBeProbed({ peerHorizonLsn, walSegmentSize }: Horizon): boolean {
  return peerHorizonLsn > BigInt(walSegmentSize) + PROBE_OFFSET;
}

export function loweredHorizon({ peerHorizonLsn, walSegmentSize }: Horizon): Lsn {
  return lsn(peerHorizonLsn - BigInt(walSegmentSize) - PROBE_OFFSET);
}

/**
 * Marks a `peer_horizon_lsn` as invalid, so that the operator ignores it. This is needed after a rescue, when the value may still point
 * into WAL that was given up.
 *
 * The mark is a remainder of 2 modulo 8, which no end of a WAL record has: 0/400 becomes 0/402. The value is rounded up because a lower one
 * would not last. The storage broker and computes always spread the highest value.
 */
export function voidedHorizon(horizonLsn: Lsn): Lsn {
  return lsn(horizonLsn + ((ALIGNMENT + VOID_REMAINDER - (horizonLsn % ALIGNMENT)) % ALIGNMENT));
}

export function isVoided({ peerHorizonLsn, flushLsn }: Pick<ReplicaStatus, 'peerHorizonLsn' | 'flushLsn'>): boolean {
  return peerHorizonLsn > flushLsn && peerHorizonLsn % ALIGNMENT === VOID_REMAINDER;
}

/**
 * A replica's `peer_horizon_lsn`, for use in the check for rolled-back disks. The operator sometimes changes that LSN itself, which would
 * mislead the check. So two kinds of value are corrected:
 * - A value that was marked as invalid becomes 0.
 * - A value that was lowered to test whether the compute is alive. A dead compute never raises it again, so the original value is computed
 *   here. The result is the original minus 1, because `isProbed` recognizes a running test by an odd value.
 */
export function effectiveHorizon(reported: Horizon & Pick<ReplicaStatus, 'flushLsn' | 'timelineStartLsn'>): Lsn {
  const { peerHorizonLsn, walSegmentSize, flushLsn, timelineStartLsn } = reported;
  if (isVoided(reported)) return INVALID_LSN;
  const original = peerHorizonLsn + BigInt(walSegmentSize) + PROBE_OFFSET;
  // A value that the operator has lowered is recognized by its remainder modulo 8. Exclude the timeline's start LSN, which is the initial
  // value of `peer_horizon_lsn` and may have the same remainder by chance.
  const isLowered = original % ALIGNMENT === 0n && original <= flushLsn && peerHorizonLsn !== timelineStartLsn;
  return isLowered ? lsn(original - 1n) : peerHorizonLsn;
}
