import { INVALID_LSN, type Lsn, lsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';

// A probe lowers a replica's peer_horizon_lsn by more than a segment. Two things raise it again (Neon's safekeeper/src):
// - A message of the storage broker, however old. Under the same lock it saves a control file that is more than a segment
//   behind (record_safekeeper_info in timeline.rs).
// - A message of the leader of the replica's term. It changes only the value in memory (handle_append_request in safekeeper.rs).
// So only that leader can cause a horizon that is back in memory, and still lowered in the control file.

/** Records end at multiples of this, so the remainder of a horizon can mark it. */
const ALIGNMENT = 8n;
const PROBE_OFFSET = 3n;
const VOID_REMAINDER = 2n;

type Horizon = Pick<ReplicaStatus, 'peerHorizonLsn' | 'walSegmentSize'>;

/** Whether nothing has undone the last probe. */
export function isProbed({ peerHorizonLsn }: Pick<ReplicaStatus, 'peerHorizonLsn'>): boolean {
  return peerHorizonLsn % 2n === 1n;
}

/** WAL begins behind the header of the second segment, so every horizon that a compute has set can be lowered. */
export function canBeProbed({ peerHorizonLsn, walSegmentSize }: Horizon): boolean {
  return peerHorizonLsn > BigInt(walSegmentSize) + PROBE_OFFSET;
}

export function loweredHorizon({ peerHorizonLsn, walSegmentSize }: Horizon): Lsn {
  return lsn(peerHorizonLsn - BigInt(walSegmentSize) - PROBE_OFFSET);
}

/** Marks the horizon of a history that was given up. Broker and computes would undo a lower value, but spread a higher one. */
export function voidedHorizon(horizonLsn: Lsn): Lsn {
  return lsn(horizonLsn + ((ALIGNMENT + VOID_REMAINDER - (horizonLsn % ALIGNMENT)) % ALIGNMENT));
}

export function isVoided({ peerHorizonLsn, flushLsn }: Pick<ReplicaStatus, 'peerHorizonLsn' | 'flushLsn'>): boolean {
  return peerHorizonLsn > flushLsn && peerHorizonLsn % ALIGNMENT === VOID_REMAINDER;
}

/**
 * The horizon that a reported one stands for. A dead compute leaves a probe in place, and the horizon must still expose an old
 * disk then. The result is one byte short, which keeps the mark.
 */
export function effectiveHorizon(reported: Horizon & Pick<ReplicaStatus, 'flushLsn' | 'timelineStartLsn'>): Lsn {
  const { peerHorizonLsn, walSegmentSize, flushLsn, timelineStartLsn } = reported;
  if (isVoided(reported)) return INVALID_LSN;
  const original = peerHorizonLsn + BigInt(walSegmentSize) + PROBE_OFFSET;
  // A timeline's creator may choose any start, which is also its first horizon.
  const isLowered = original % ALIGNMENT === 0n && original <= flushLsn && peerHorizonLsn !== timelineStartLsn;
  return isLowered ? lsn(original - 1n) : peerHorizonLsn;
}
