import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, type Lsn } from '../lsn.ts';
import type { Generation } from '../membership.ts';
import type { Term } from '../term.ts';
import type { Positions } from './timeline-facts.ts';

// One replica's entry in a safekeeper's summary of all its timelines. Reading the summary costs far less than reading each status. But the
// summary lacks the term history, and its parts are read at different moments. So the operator uses it only to choose the timelines whose
// full status it reads early.

export interface ReplicaSummary {
  readonly generation: Generation;
  readonly term: Term;
  readonly timelineStartLsn: Lsn;
  readonly flushLsn: Lsn;
}

/**
 * Compares a replica's last known position with its entry in the safekeeper's summary of all timelines. `Advanced` means that the replica
 * has more WAL in the same term, and that nothing else has changed.
 */
export function compareSummary(
  { baseline, replicas }: Positions,
  id: SafekeeperId,
  { generation, term, timelineStartLsn, flushLsn }: ReplicaSummary,
): 'Same' | 'Advanced' | 'Different' {
  const known = replicas.get(id);
  if (known === undefined || !('term' in known)) return 'Different';
  const startLsn = baseline?.startLsn ?? INVALID_LSN;
  const isSameLog = term === known.term && (startLsn === INVALID_LSN || startLsn === timelineStartLsn);
  if (!isSameLog || generation !== known.generation || flushLsn < known.flushLsn) return 'Different';
  return flushLsn === known.flushLsn ? 'Same' : 'Advanced';
}

/**
 * Whether a member is more than a segment behind another one, so that it may be stuck. `advanced` has the new end of the WAL for each
 * member whose WAL has grown. For the other members, the last known position is used.
 */
export function hasStraggler(
  { replicas }: Positions,
  advanced: ReadonlyMap<SafekeeperId, Lsn>,
  segmentBytes: number,
): boolean {
  const ends = [...replicas].flatMap(([id, known]) => advanced.get(id) ?? ('term' in known ? known.flushLsn : []));
  return ends.some((ahead) => ends.some((behind) => ahead - behind > BigInt(segmentBytes)));
}
