import type { Healing } from '../../api/cluster-status.ts';
import { annotations } from '../../api/names.ts';
import { ordersIn, parseNewDisk } from '../../api/outages.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { unreachableIds, waitingIds } from './answer.ts';
import { isUnavailable } from './severity.ts';

/** A new pod that has not started after this time counts as an incident. A planned restart has the same limit. */
const START_MS = 120_000;
/** While commits have stopped, `restore` gets only this long to show progress. */
const URGENT_START_MS = 30_000;

/** Unreachable safekeepers whose pod has just been replaced, for a new disk or for a repair. */
export function startingIds(cluster: SafekeeperCluster, nowMs: number): number[] {
  const { metadata, status } = cluster;
  const decisions = [
    ...ordersIn(parseNewDisk(metadata.annotations?.[annotations.newDisk])),
    status?.internal?.newDisk,
    status?.protection?.repair,
    ...(status?.internal?.starts ?? []).map(({ safekeeper, since }) => ({ safekeeper, decidedAt: since })),
  ];
  return unreachableIds(cluster).filter((id) =>
    decisions.some((each) => each?.safekeeper === id && Math.abs(nowMs - Date.parse(each.decidedAt)) < START_MS),
  );
}

/** Unreachable safekeepers that do not come back by themselves, as far as the status shows. */
export function absentIds(cluster: SafekeeperCluster, nowMs: number): number[] {
  const starting = startingIds(cluster, nowMs);
  return unreachableIds(cluster).filter((id) => !starting.includes(id));
}

/** Safekeepers whose `restore` has neither ended nor made progress in time, so that it may be waiting for a person. */
export function lateRestoreIds(cluster: SafekeeperCluster, nowMs: number): number[] {
  const { healing, internal } = cluster.status ?? {};
  const patienceMs = isUnavailable(cluster) ? URGENT_START_MS : START_MS;
  // Progress is no reason to wait while commits have stopped. `restore` containers that wait for each other try their timelines again and
  // again, which looks like progress.
  if (healing?.by === 'Restore' && !isUnavailable(cluster) && nowMs < nextCopyDueMs(healing) + patienceMs) return [];
  const hasJustBegun = (id: number) =>
    internal?.starts?.some((each) => each.safekeeper === id && Math.abs(nowMs - Date.parse(each.since)) < patienceMs);
  return waitingIds(cluster).filter((id) => hasJustBegun(id) !== true);
}

/**
 * The time by which the next timeline should be restored, at the rate so far; NaN if there is no rate yet. The
 * estimated end of all copies would be a bad deadline: if `restore` hangs after the first of a thousand timelines, that
 * end can be days away.
 */
function nextCopyDueMs({ startedAt, expectedEndAt = '', restored, remaining }: Healing): number {
  const startMs = Date.parse(startedAt);
  return startMs + ((Date.parse(expectedEndAt) - startMs) * (restored + 1)) / (restored + remaining);
}
