import type { SafekeeperClusterStatus, Start } from '../../api/cluster-status.ts';
import { formatTimestamp } from '../../base/clock.ts';

/**
 * Since when each starting safekeeper has been starting. The time counts from the deletion of its pod for a repair, or else from the first
 * response of its `restore` container. An entry stays until the safekeeper itself responds. So if the pod fails again and again, the time
 * keeps counting, and the start is eventually reported as overdue. These times affect only messages.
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
