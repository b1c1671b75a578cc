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
 * WAL records end at multiples of 8, so a real horizon is such a multiple. Other remainders are used as marks: one for a horizon
 * that a probe has lowered, and one for a void horizon, which is to be ignored.
 */
const ALIGNMENT = 8n;
const PROBE_OFFSET = 3n;
const VOID_REMAINDER = 2n;

type Horizon = Pick<ReplicaStatus, 'peerHorizonLsn' | 'walSegmentSize'>;

/** Whether the horizon is still lowered by the last probe. */
export function isProbed({ peerHorizonLsn }: Pick<ReplicaStatus, 'peerHorizonLsn'>): boolean {
  return peerHorizonLsn % 2n === 1n;
}

/**
 * Whether the horizon is high enough to be lowered by a probe. Every horizon that a compute has set is, because WAL begins only
 * after the header of the second segment.
 */
export function canBeProbed({ peerHorizonLsn, walSegmentSize }: Horizon): boolean {
  return peerHorizonLsn > BigInt(walSegmentSize) + PROBE_OFFSET;
}

export function loweredHorizon({ peerHorizonLsn, walSegmentSize }: Horizon): Lsn {
  return lsn(peerHorizonLsn - BigInt(walSegmentSize) - PROBE_OFFSET);
}

/**
 * Marks the horizon of a history that was given up as void, by raising it a few bytes. It cannot be lowered: the broker
 * and computes would undo a lower value, but they spread a higher one.
 */
export function voidedHorizon(horizonLsn: Lsn): Lsn {
  return lsn(horizonLsn + ((ALIGNMENT + VOID_REMAINDER - (horizonLsn % ALIGNMENT)) % ALIGNMENT));
}

export function isVoided({ peerHorizonLsn, flushLsn }: Pick<ReplicaStatus, 'peerHorizonLsn' | 'flushLsn'>): boolean {
  return peerHorizonLsn > flushLsn && peerHorizonLsn % ALIGNMENT === VOID_REMAINDER;
}

/**
 * The real horizon for a reported one, which may be lowered by a probe or marked as void. If the compute is dead,
 * nothing undoes the probe, and the horizon must still expose an old disk. For a probed horizon the result is one byte
 * too low, so that `isProbed` still holds.
 */
export function effectiveHorizon(reported: Horizon & Pick<ReplicaStatus, 'flushLsn' | 'timelineStartLsn'>): Lsn {
  const { peerHorizonLsn, walSegmentSize, flushLsn, timelineStartLsn } = reported;
  if (isVoided(reported)) return INVALID_LSN;
  const original = peerHorizonLsn + BigInt(walSegmentSize) + PROBE_OFFSET;
  // A timeline's first horizon is its start LSN. That can have any remainder, so it must not be mistaken for a probe.
  const isLowered = original % ALIGNMENT === 0n && original <= flushLsn && peerHorizonLsn !== timelineStartLsn;
  return isLowered ? lsn(original - 1n) : peerHorizonLsn;
}
