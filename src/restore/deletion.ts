import type { SafekeeperId } from '../domain/ids.ts';
import type { Observation } from '../domain/observation.ts';

/**
 * Whether a timeline that cannot be restored is the leftover of a deletion ("Deleted timelines" in
 * docs/guides/restore.md).
 *
 * - `Certain`: the storage controller says so, or a peer does and only a minority still has it. A safekeeper from which
 *   the timeline was moved by hand also says so.
 * - `Likely`: members lack it although they have other timelines. Safekeepers forget deletions when they restart, and
 *   those from before June 2025 never report them.
 *
 * Undefined also while a compute uses the timeline, because it would create an empty replica here that can vote.
 */
export function judgeDeletion(
  refusal: string,
  observation: Observation,
  ownId: SafekeeperId,
  {
    hasTimelines,
    areAllReachable,
  }: { readonly hasTimelines: (id: SafekeeperId) => boolean; readonly areAllReachable: boolean },
): 'Certain' | 'Likely' | undefined {
  const peers = [...observation.values()].filter(({ id }) => id !== ownId);
  if (peers.some(({ answer }) => answer.kind === 'Status' && answer.status.computes > 0)) return undefined;
  const deleted = peers.filter(({ answer }) => answer.kind === 'Deleted');
  if (refusal === 'TimelineDeleted' && deleted.length === 0) return 'Certain';
  const announced = peers.flatMap(({ answer }) => (answer.kind === 'Status' ? (answer.status.peers ?? []) : []));
  // The broker knows a holder that was not named as a peer.
  if (announced.some((id) => !observation.has(id))) return undefined;
  const without = peers.filter(({ answer }) => answer.kind === 'Deleted' || answer.kind === 'NotFound');
  if (!areAllReachable || without.length === 0 || 2 * without.length < peers.length) return undefined;
  if (refusal === 'TimelineDeleted') return 'Certain';
  const keptTheirDisks = peers.every(
    ({ id, answer }) => answer.kind === 'Status' || (answer.kind === 'NotFound' && hasTimelines(id)),
  );
  return refusal === 'QuorumLost' && keptTheirDisks ? 'Likely' : undefined;
}
