import type { SafekeeperClusterStatus, Start } from '../../api/cluster-status.ts';
import { formatTimestamp } from '../../base/clock.ts';

/**
 * Returns the time at which each safekeeper that is starting began to do so. That is when its pod was deleted for a repair, or else when
 * its `restore` container first responded. The time is kept until the safekeeper itself responds, so a pod that fails again and again is
 * eventually reported as overdue. These times affect only messages.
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
