import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, type Lsn } from '../lsn.ts';
import type { Observation } from '../observation.ts';

// What a stopped safekeeper may conclude about a timeline from its peers' responses alone.

/**
 * Whether a timeline that is reported as deleted is only a leftover, which this safekeeper need not restore ("Deleted timelines" in
 * docs/guides/restore.md). The timeline is a leftover in two cases:
 * - The storage controller or the operator reports the deletion.
 * - A peer reports the deletion, and only a minority still has the timeline.
 * A peer that merely lacks the timeline proves nothing, because that peer may have been down when the timeline was created.
 *
 * There are two exceptions, in which the timeline is restored all the same:
 * - A compute still uses the timeline. The compute would create an empty replica here, and that replica could vote.
 * - The operator last said that the timeline should exist (`isWanted`), and some peer has a replica. The response "deleted" may then come
 *   from a peer whose replica a rescue has just removed.
 */
export function isLeftover(
  observation: Observation,
  ownId: SafekeeperId,
  areAllReachable: boolean,
  isWanted = false,
): boolean {
  const peers = [...observation.values()].filter(({ id }) => id !== ownId);
  if (peers.some(({ answer }) => answer.kind === 'Status' && answer.status.computes > 0)) return false;
  if (peers.every(({ answer }) => answer.kind !== 'Deleted')) return true;
  if (isWanted && peers.some(({ answer }) => answer.kind === 'Status')) return false;
  const announced = peers.flatMap(({ answer }) => (answer.kind === 'Status' ? (answer.status.peers ?? []) : []));
  // Do not accept the timeline as deleted if the storage broker shows a replica on a safekeeper that was not asked.
  if (announced.some((id) => !observation.has(id))) return false;
  const without = peers.filter(({ answer }) => answer.kind === 'Deleted' || answer.kind === 'NotFound');
  return areAllReachable && 2 * without.length >= peers.length;
}

/** The highest `flush_lsn` and the highest `peer_horizon_lsn` that any peer reports. */
export interface PeerPositions {
  readonly flushLsn: Lsn;
  readonly peerHorizonLsn: Lsn;
}

/**
 * Whether a replica has lost WAL: its WAL ends at `flushLsn`, but its peers know that it once had more ("Hollow replicas" in
 * docs/internals/histories.md).
 */
export function looksHollow(flushLsn: Lsn, peers: PeerPositions): boolean {
  return peers.peerHorizonLsn > flushLsn || (flushLsn === INVALID_LSN && peers.flushLsn !== INVALID_LSN);
}
