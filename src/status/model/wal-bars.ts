import type { ReplicaEntry, SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import { type Lsn, parseLsn } from '../../domain/lsn.ts';

/** End of a replica's WAL, compared with the others of its timeline. */
export interface ReplicaPosition {
  readonly entry: ReplicaEntry;
  /** Undefined when it is unknown, or the replica has no WAL of its own. */
  readonly flushLsn: Lsn | undefined;
  /** Lag behind the most advanced replica; undefined with {@link flushLsn}. */
  readonly lagBytes: bigint | undefined;
}

/** Replicas in these states have no WAL that counts. For a hollow one the status keeps the earlier position. */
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

/** Lag at which the last cell becomes empty. Each further cell stands for a constant factor. */
const FIRST_CELL_BYTES = 1_024;
const LAG_MAX_BYTES = 2 ** 40;

/**
 * Number of full cells. The scale is logarithmic and shows the lag: all cells are full for a level replica, any lag
 * empties one, and 1 TiB leaves one. A replica without WAL has none.
 */
export function fullCells(lagBytes: bigint | undefined, cells: number): number {
  if (lagBytes === undefined) return 0;
  if (lagBytes <= 0n) return cells;
  const lag = Math.max(Number(lagBytes), FIRST_CELL_BYTES);
  const fraction = Math.log(lag / FIRST_CELL_BYTES) / Math.log(LAG_MAX_BYTES / FIRST_CELL_BYTES);
  const empty = 1 + Math.floor(fraction * (cells - 2));
  return Math.max(1, cells - empty);
}
