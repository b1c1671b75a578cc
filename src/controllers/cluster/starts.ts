import type { SafekeeperClusterStatus, Start } from '../../api/cluster-status.ts';
import { formatTimestamp } from '../../base/clock.ts';

/**
 * For each safekeeper that is starting, the time at which the start began. That is when its pod was deleted for a repair, or else when its
 * `restore` container first responded. An entry stays until the safekeeper itself responds, so that a start which keeps failing is
 * eventually reported as overdue. These times affect only messages, never a decision.
 */
export function startsOf(
  safekeepers: NonNullable<SafekeeperClusterStatus['safekeepers']>,
  before: readonly Start[] | undefined,
  orderedAtMs: (id: number) => number | undefined,
  wallTimeMs: number,
): Start[] | undefined {
  const starts = safekeepers.flatMap(({ id, reachable, waiting }): Start | [] => {
    if (reachable) return [];
    const ordered = orderedAtMs(id);
    if (ordered !== undefined) return { safekeeper: id, since: formatTimestamp(ordered) };
    const known = before?.find(({ safekeeper }) => safekeeper === id);
    return known ?? (waiting === true ? { safekeeper: id, since: formatTimestamp(wallTimeMs) } : []);
  });
  return starts.length === 0 ? undefined : starts;
}
