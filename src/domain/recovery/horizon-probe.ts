import { INVALID_LSN, type Lsn, lsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';

// A *probe* tests whether a compute is alive. It lowers a replica's peer_horizon_lsn (the *horizon*) by more than a segment, and
// then watches what raises it again. Two kinds of message do that (see Neon's safekeeper/src):
// - A message of the storage broker, however old. The safekeeper then also saves its control file, under the same lock, because
//   the horizon in that file is more than a segment behind (record_safekeeper_info in timeline.rs).
// - A message of the compute that leads the replica's term. It changes only the value in memory (handle_append_request in
//   safekeeper.rs).
// So if the horizon is back in memory, but still lowered in the control file, that compute must have sent a message.

/**
 * WAL records end at multiples of 8, so a real `peer_horizon_lsn` is such a multiple. We use other remainders to mark the values that we
 * have set. `PROBE_OFFSET` marks a value that was lowered to test whether a compute is alive. `VOID_REMAINDER` marks a value that is to
 * be ignored.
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
 * Whether `peer_horizon_lsn` is high enough to be lowered by more than a segment, as the test for a living compute does. Every value that
 * a compute has set is high enough, because WAL begins only after the header of the second segment.
 */
export function canBeProbed({ peerHorizonLsn, walSegmentSize }: Horizon): boolean {
  return peerHorizonLsn > BigInt(walSegmentSize) + PROBE_OFFSET;
}

export function loweredHorizon({ peerHorizonLsn, walSegmentSize }: Horizon): Lsn {
  return lsn(peerHorizonLsn - BigInt(walSegmentSize) - PROBE_OFFSET);
}

/**
 * The value that marks a `peer_horizon_lsn` as void, because it belongs to a history that was given up. The mark is a few bytes higher
 * than the old value. A lower value would not last: the storage broker and computes always spread the highest value.
 */
export function voidedHorizon(horizonLsn: Lsn): Lsn {
  return lsn(horizonLsn + ((ALIGNMENT + VOID_REMAINDER - (horizonLsn % ALIGNMENT)) % ALIGNMENT));
}

export function isVoided({ peerHorizonLsn, flushLsn }: Pick<ReplicaStatus, 'peerHorizonLsn' | 'flushLsn'>): boolean {
  return peerHorizonLsn > flushLsn && peerHorizonLsn % ALIGNMENT === VOID_REMAINDER;
}

/**
 * The `peer_horizon_lsn` without our own changes: 0 if we have marked it as void, and the original value if we have lowered it to test
 * whether the compute is alive. A dead compute never raises it again, but the original value is still needed to recognize a rolled-back
 * disk. For a lowered value the result is one byte too low, so that `isProbed` still holds.
 */
export function effectiveHorizon(reported: Horizon & Pick<ReplicaStatus, 'flushLsn' | 'timelineStartLsn'>): Lsn {
  const { peerHorizonLsn, walSegmentSize, flushLsn, timelineStartLsn } = reported;
  if (isVoided(reported)) return INVALID_LSN;
  const original = peerHorizonLsn + BigInt(walSegmentSize) + PROBE_OFFSET;
  // A timeline's first `peer_horizon_lsn` is its start LSN, which need not be a multiple of 8. Do not mistake it for a lowered value.
  const isLowered = original % ALIGNMENT === 0n && original <= flushLsn && peerHorizonLsn !== timelineStartLsn;
  return isLowered ? lsn(original - 1n) : peerHorizonLsn;
}
