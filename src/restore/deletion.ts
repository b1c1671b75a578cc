import type { SafekeeperId } from '../domain/ids.ts';
import type { Observation } from '../domain/observation.ts';

/**
 * Whether a timeline that cannot be restored is the leftover of a deletion ("Deleted timelines" in docs/restore.md).
 *
 * - `Certain`: a member or the storage controller says so.
 * - `Likely`: members lack it although they have other timelines. Safekeepers forget deletions when they restart, and
 *   those from before June 2025 never report them.
 *
 * Undefined also while a compute uses the timeline, because it would create an empty replica here that can vote.
 */
export function judgeDeletion(
  refusal: string,
  observation: Observation,
  ownId: SafekeeperId,
  hasTimelines: (id: SafekeeperId) => boolean,
): 'Certain' | 'Likely' | undefined {
  const peers = [...observation.values()].filter(({ id }) => id !== ownId);
  if (peers.some(({ answer }) => answer.kind === 'Status' && answer.status.computes > 0)) return undefined;
  if (refusal === 'TimelineDeleted') return 'Certain';
  const without = peers.filter(({ answer }) => answer.kind !== 'Status');
  const keptTheirDisks = without.every(({ id, answer }) => answer.kind === 'NotFound' && hasTimelines(id));
  return refusal === 'QuorumLost' && without.length > 0 && keptTheirDisks ? 'Likely' : undefined;
}
