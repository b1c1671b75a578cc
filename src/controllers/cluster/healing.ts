import type { Healing, SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { TimelineCounts } from './census.ts';

export interface HealingFacts {
  readonly counts: TimelineCounts;
  /** Whether a safekeeper waits for `restore`. */
  readonly isRefilling: boolean;
  /** How many timelines `restore` has yet to copy. Undefined if that number was not read for this update of the status. */
  readonly refillRemaining: number | undefined;
}

/**
 * The rate of healing is estimated only after this time. An earlier estimate would be wrong, because timestamps are whole seconds, and the
 * first copies all end at about the same time.
 */
const MEASURED_MS_MIN = 2_000;

/** Updates the progress of recoveries or of a refill (`status.healing`). Undefined while no copy is running or queued. */
export function healingOf(
  before: SafekeeperClusterStatus,
  { counts, isRefilling, refillRemaining }: HealingFacts,
  wallTimeMs: number,
): Healing | undefined {
  const by = counts.recovering === 0 && isRefilling ? 'Restore' : 'Operator';
  const last = before.healing?.by === by ? before.healing : undefined;
  const remaining = by === 'Restore' ? refillRemaining : counts.recovering;
  if (remaining === undefined) return last;
  if (remaining === 0) return undefined;
  if (last === undefined) return { by, startedAt: formatTimestamp(wallTimeMs), restored: 0, remaining };
  // If `restore` has copied no timeline since the last update, keep the old estimate of when it will finish. A stalled `restore` then shows
  // as overdue, instead of getting a later estimate each time.
  if (by === 'Restore' && remaining === last.remaining) return last;
  const healed = by === 'Restore' ? last.remaining - remaining : healedBetween(before.timelines ?? counts, counts);
  return withPace(
    { by, startedAt: last.startedAt, restored: last.restored + Math.max(0, healed), remaining },
    wallTimeMs,
  );
}

/**
 * How many timelines were healed between two updates of the status. A healed timeline moves from the count `degraded` to the count
 * `redundant`. Deleting or creating a timeline changes only one of these counts, so take the smaller of the two changes.
 */
function healedBetween(before: TimelineCounts, now: TimelineCounts): number {
  return Math.min(before.degraded - now.degraded, now.redundant - before.redundant);
}

function withPace(healing: Healing, wallTimeMs: number): Healing {
  const { startedAt, restored, remaining } = healing;
  const elapsedMs = wallTimeMs - Date.parse(startedAt);
  if (restored === 0 || elapsedMs < MEASURED_MS_MIN) return healing;
  return {
    ...healing,
    timelinesPerHour: Math.ceil((restored * 3_600_000) / elapsedMs),
    expectedEndAt: formatTimestamp(wallTimeMs + (remaining * elapsedMs) / restored),
  };
}
