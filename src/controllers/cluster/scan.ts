import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../base/clock.ts';
import type { TimelineRecord } from '../state/record.ts';
import type { Invalidated } from '../state/invalidated.ts';
import { wantsObject } from '../timeline/objects.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { scanCluster } from '../access/inventory/inventory.ts';
import { movesOf } from '../state/replacements.ts';

/**
 * The cluster-wide facts that every timeline's reconcile depends on, such as the list of safekeepers. When they change, timelines have to
 * be reconciled again, even if their replicas are unchanged.
 */
export interface Circumstances {
  /**
   * One string that combines the cluster's safekeepers, the replacements and drains, and the storage controller's URL. If the string
   * changes, every timeline is reconciled again.
   */
  readonly members: string;
  /**
   * The spec, whether the cluster is paused, and which safekeepers are reachable. If one of them changes, only timelines that are being
   * worked on, or that have a SafekeeperTimeline object, are reconciled again.
   */
  readonly rest: readonly unknown[];
}

export function circumstancesOf({ spec, memberIds, paused, inventory }: ClusterRuntime): Circumstances {
  return {
    members: [memberIds, [...movesOf(spec)], [...spec.replace.keys()], spec.storageController?.url].join(';'),
    rest: [spec, paused, [...inventory.views.values()].map(({ state }) => state.kind)],
  };
}

/** Reads each safekeeper's list of timelines, and updates the `TimelineTable` from them. */
export async function scan(cluster: ClusterRuntime, clock: Clock, signal: AbortSignal): Promise<Invalidated> {
  const { timelines, safekeepers, discovery, ownership } = cluster;
  const [now] = await Promise.all([
    scanCluster(
      safekeepers.values(),
      discovery?.conflicts ?? new Map(),
      timelines.inventory,
      { names: timelines.names, clock },
      signal,
    ),
    ownership?.refresh([...safekeepers.keys()], signal),
  ]);
  for (const { id, state } of now.views.values()) if (state.kind === 'Reachable') safekeepers.get(id)?.space.refresh();
  return cluster.finishScan(now);
}

/** Enqueues the timelines for which something has changed since `before`. Timelines that may have lost a replica are enqueued first. */
// oxlint-disable-next-line complexity
export function dispatch(
  cluster: ClusterRuntime,
  voided: Invalidated | undefined,
  before: Circumstances | undefined,
  nowMs: number,
): void {
  const { timelines, schedule, trackings, creations } = cluster;
  const now = circumstancesOf(cluster);
  const hasChanged = !isDeepStrictEqual(now.rest, before?.rest);
  const due: TimelineRecord[] = [];
  const withoutObject: TimelineRecord[] = [];
  let freeCount = trackings.freeCount;
  for (const record of timelines.values()) {
    if (now.members !== before?.members) record.invalidateVerdict(nowMs);
    const isTracked = trackings.has(record);
    const isLeftOver = record.verdict?.needsAttention === true && !isTracked && freeCount-- > 0;
    if (record.isStale || isLeftOver || (hasChanged && (isTracked || record.object !== undefined))) due.push(record);
    if (record.object === undefined && wantsObject(cluster, record)) withoutObject.push(record);
  }
  schedule.expect(due.filter(({ isStale }) => isStale));
  creations.scanned(withoutObject.length > 0);
  for (const record of voided?.contradicted ?? []) cluster.enqueue(record, 'user');
  const queued = new Set(voided?.contradicted);
  schedule.prioritize(
    [...due, ...withoutObject.slice(0, creations.isRefused ? 1 : undefined)].filter((record) => !queued.has(record)),
  );
  schedule.prioritize(voided?.restarted ?? [], 'files');
}
