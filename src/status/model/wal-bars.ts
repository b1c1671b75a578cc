import type { ReplicaEntry, SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import { type Lsn, parseLsn } from '../../domain/lsn.ts';

/** End of a replica's WAL, compared with the others of its timeline. */
export interface ReplicaPosition {
  readonly entry: ReplicaEntry;
  /** Undefined when it is unknown, or the replica has no WAL of its own. */
  readonly flushLsn: Lsn | undefined;
  /** How far this replica is behind the most advanced one. Undefined if {@link flushLsn} is undefined. */
  readonly lagBytes: bigint | undefined;
}

/**
 * Replicas in these states have no WAL that counts. The status still has a position for a hollow replica, but it is from before the loss.
 */
const WITHOUT_WAL: ReadonlySet<ReplicaEntry['state']> = new Set(['Lost', 'Hollow', 'Deleted', 'Corrupt']);

/** The replicas by safekeeper id, each compared with the one whose WAL ends last. */
export function replicaPositions({ replicas = [] }: SafekeeperTimelineStatus): ReplicaPosition[] {
  const ends = replicas
    .toSorted((a, b) => a.safekeeperId - b.safekeeperId)
    .map((entry) => ({
      entry,
      flushLsn: WITHOUT_WAL.has(entry.state) ? undefined : parseLsn(entry.flushLsn ?? ''),
    }));
  const last = ends.reduce((max, { flushLsn = 0n }) => (flushLsn > max ? flushLsn : max), 0n);
  return ends.map((end) => ({ ...end, lagBytes: end.flushLsn === undefined ? undefined : last - end.flushLsn }));
}

/**
 * The start of the bar's logarithmic scale; a smaller lag is drawn like this one. Each further empty cell stands for
 * the same factor of lag.
 */
const FIRST_CELL_BYTES = 1_024;
const LAG_MAX_BYTES = 2 ** 40;

/**
 * Number of full cells in a replica's bar, which shows the lag on a logarithmic scale. Without lag all cells are full. Any lag empties at
 * least one cell, and a lag of 1 TiB leaves one full. A replica without WAL has no full cell.
 */
export function fullCells(lagBytes: bigint | undefined, cells: number): number {
  if (lagBytes === undefined) return 0;
  if (lagBytes <= 0n) return cells;
  const lag = Math.max(Number(lagBytes), FIRST_CELL_BYTES);
  const fraction = Math.log(lag / FIRST_CELL_BYTES) / Math.log(LAG_MAX_BYTES / FIRST_CELL_BYTES);
  const empty = 1 + Math.floor(fraction * (cells - 2));
  return Math.max(1, cells - empty);
}
