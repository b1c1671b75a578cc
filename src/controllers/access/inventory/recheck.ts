import type { SafekeeperView } from './inventory.ts';

/** A safekeeper that just became unreachable is probably restarting, so it is asked again soon. */
const RETURN_RECHECK_MS = 2_000;
const RETURN_EXPECTED_MS = 2 * 60_000;
/** Only scans read unreachable safekeepers, and timelines may be waiting for their return. */
const UNREACHABLE_RECHECK_MS = 10_000;

/** Milliseconds until the next scan for safekeepers that are unreachable; infinite when all respond. */
export function recheckMs(views: Iterable<Pick<SafekeeperView, 'state' | 'lastSeenMs'>>, wallTimeMs: number): number {
  const delays = [...views].map(({ state, lastSeenMs = 0 }) => {
    if (state.kind !== 'Unreachable') return Number.POSITIVE_INFINITY;
    if (wallTimeMs - lastSeenMs < RETURN_EXPECTED_MS) return RETURN_RECHECK_MS;
    return state.hasTimedOut ? UNREACHABLE_RECHECK_MS : Number.POSITIVE_INFINITY;
  });
  return Math.min(...delays);
}
