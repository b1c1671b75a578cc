import type { Healing, SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { TimelineCounts } from './census.ts';

export interface HealingFacts {
  readonly counts: TimelineCounts;
  /** Whether a safekeeper waits for `restore`. */
  readonly isRefilling: boolean;
  /** How many timelines `restore` has yet to copy; undefined unless that has just been read. */
  readonly refillRemaining: number | undefined;
}

/**
 * No rate is estimated before this time has passed, because timestamps are whole seconds and the first copies end
 * together.
 */
const MEASURED_MS_MIN = 2_000;

/** The progress of copies, carried on from the last status. Undefined while none is running or queued. */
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
  // Keep the old estimate while a refill makes no progress, so that it shows as overdue.
  if (by === 'Restore' && remaining === last.remaining) return last;
  const healed = by === 'Restore' ? last.remaining - remaining : healedBetween(before.timelines ?? counts, counts);
  return withPace(
    { by, startedAt: last.startedAt, restored: last.restored + Math.max(0, healed), remaining },
    wallTimeMs,
  );
}

/**
 * How many timelines were healed between two counts. It is the fall of `degraded` or the rise of `redundant`, whichever is smaller. Neither
 * alone would do: a deleted timeline also lowers `degraded`, and a new timeline also raises `redundant`.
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
