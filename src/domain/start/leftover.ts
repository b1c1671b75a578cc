import type { SafekeeperId } from '../ids.ts';
import type { Observation } from '../observation.ts';

/**
 * Whether a timeline that is reported as deleted is only a leftover, which the safekeeper does not owe ("Deleted timelines"
 * in docs/guides/restore.md). The storage controller or the operator says so, or a peer does and only a minority still has
 * it. That a peer merely lacks it says nothing: it may have been down when the timeline was created.
 *
 * Never while a compute uses the timeline, because it would create an empty replica here that can vote.
 */
export function isLeftover(observation: Observation, ownId: SafekeeperId, areAllReachable: boolean): boolean {
  const peers = [...observation.values()].filter(({ id }) => id !== ownId);
  if (peers.some(({ answer }) => answer.kind === 'Status' && answer.status.computes > 0)) return false;
  if (peers.every(({ answer }) => answer.kind !== 'Deleted')) return true;
  const announced = peers.flatMap(({ answer }) => (answer.kind === 'Status' ? (answer.status.peers ?? []) : []));
  // The broker knows a holder that was not named as a peer.
  if (announced.some((id) => !observation.has(id))) return false;
  const without = peers.filter(({ answer }) => answer.kind === 'Deleted' || answer.kind === 'NotFound');
  return areAllReachable && 2 * without.length >= peers.length;
}
