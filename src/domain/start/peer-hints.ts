import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, type Lsn } from '../lsn.ts';
import type { Observation } from '../observation.ts';

// What a stopped safekeeper may conclude about a timeline from its peers alone.

/**
 * Whether a timeline that is reported as deleted is only a leftover, which the safekeeper does not owe ("Deleted timelines"
 * in docs/guides/restore.md). The storage controller or the operator says so, or a peer does and only a minority still has
 * it. That a peer merely lacks it says nothing: it may have been down when the timeline was created.
 *
 * Never while a compute uses the timeline, because it would create an empty replica here that can vote. Nor beside a replica
 * of a timeline that `isWanted` by the operator's last word: a rescue that has begun since then leaves the same tombstones.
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
  // The broker knows a holder that was not named as a peer.
  if (announced.some((id) => !observation.has(id))) return false;
  const without = peers.filter(({ answer }) => answer.kind === 'Deleted' || answer.kind === 'NotFound');
  return areAllReachable && 2 * without.length >= peers.length;
}

/** The furthest WAL that a peer reports, and the LSN that a peer knows all members to have. */
export interface PeerPositions {
  readonly flushLsn: Lsn;
  readonly peerHorizonLsn: Lsn;
}

/** Whether WAL that ends at `flushLsn` lacks what the peers know of ("Hollow replicas" in docs/internals/histories.md). */
export function looksHollow(flushLsn: Lsn, peers: PeerPositions): boolean {
  return peers.peerHorizonLsn > flushLsn || (flushLsn === INVALID_LSN && peers.flushLsn !== INVALID_LSN);
}
