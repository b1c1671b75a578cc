import { toSafekeeperId } from '../../api/fields.ts';
import { seedEntry } from '../../api/seed.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import {
  acceptedLosses,
  badReplicas,
  findRepairs,
  isRepairBlocked,
  isSafeWithoutComputes,
} from '../../domain/maintenance/repairs.ts';
import type { Blocker, LastingBlocker } from '../../protection/disruptions/blocker.ts';
import { CRASHING, RESCUING } from '../../protection/disruptions/repair-plan.ts';
import type { RepairOutlook, ScannedCluster } from '../../protection/scanned-cluster.ts';
import { SafekeeperClient } from '../../safekeeper/http-api/client.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import type { ClusterEntry } from '../state/registry.ts';
import { toldTimelines } from '../state/told-timelines.ts';
import { isUpIn } from './census.ts';
import { sharedWith, whyNoNewDisk } from './lost-member.ts';
import { censusOf, maintenanceOf, repairsOf, restartsWith } from './maintenance.ts';

const NEEDED: LastingBlocker = {
  reason: 'Needed',
  message: 'another degraded timeline still needs this safekeeper',
  advice: { text: "First follow the advice in that timeline's status" },
  isPassing: false,
};

/** A view of a scanned cluster for the protection controller. That controller manages the pods with `restore`. */
export function scannedCluster(entry: ClusterEntry | undefined): ScannedCluster | undefined {
  if (entry?.kind !== 'Usable') return undefined;
  const { cluster } = entry;
  const { restarts } = cluster.podWatch;
  return {
    isPaused: cluster.paused !== undefined,
    isRescuing: () => [...cluster.timelines.values()].some(({ verdict }) => verdict?.rescue !== undefined),
    podLister: (client, status) => cluster.podWatch.lister(client, status),
    conflicts: [...(cluster.discovery?.conflicts.values() ?? [])].map(({ problem }) => problem),
    maintenance: () => maintenanceOf(cluster, censusOf(cluster)),
    readSince: (id, sinceMs) => readSince(cluster, toSafekeeperId(id), sinceMs),
    repairs: (crashing) =>
      new Map(
        [...repairsOf(cluster, crashing.map(toSafekeeperId))].map(([id, { timelines, cause = CRASHING }]) => [
          id,
          { timelines, cause, together: cause === RESCUING ? restartsWith(cluster, id) : [] },
        ]),
      ),
    nextRepairOf: (id) => ({
      badReplicas: badReplicas(cluster.timelines.values(), toSafekeeperId(id)),
      acceptedLosses: acceptedLosses(cluster.timelines.values(), toSafekeeperId(id)).map(({ seed, ...loss }) => ({
        ...loss,
        seed: seed === undefined ? undefined : seedEntry(seed),
      })),
    }),
    isInForce: (timeline, decision) => cluster.timelines.get(timeline)?.verdict?.decisionInForce === decision,
    expectRepairs: (outlooks, refusalOfAll) => expectRepairs(cluster, outlooks, refusalOfAll),
    timelines: (kept) => (cluster.scannedAtMs === undefined ? undefined : toldTimelines(cluster.timelines, kept)),
    isRestoring: (pod, id) => isRestoring(cluster, pod, id),
    restarting: () => (restarts.away === undefined ? undefined : Number(restarts.away)),
    clientOf: (id) => cluster.safekeepers.get(toSafekeeperId(id))?.client,
    clientAt: (url) => new SafekeeperClient({ http: cluster.connection.safekeepers, url }),
    sharedWith: (id, from, count) => sharedWith(cluster, toSafekeeperId(id), from, count),
    whyNoNewDisk: (id) => whyNoNewDisk(cluster, toSafekeeperId(id)),
  };
}

/**
 * Whether `restore` is running in the pod. The pod is looked up both by its safekeeper's `id` and by its name. The name is needed for a new
 * pod with a new address, because the scan does not know yet which safekeeper that pod belongs to.
 */
function isRestoring({ discovery, inventory }: ClusterRuntime, pod: string, id: number | undefined): boolean {
  const state = id === undefined ? undefined : inventory.views.get(toSafekeeperId(id))?.state;
  return (
    discovery?.unidentified.some((each) => each.pod === pod && each.isRestoring === true) === true ||
    (state?.kind === 'Unreachable' && state.isRestoring === true)
  );
}

/**
 * Whether every healthy timeline on this safekeeper has been read since `sinceMs`. If not, the unread timelines are scheduled to be read
 * early. Timelines with a problem are left out, because the operator reads them often anyway.
 */
function readSince({ timelines, schedule }: ClusterRuntime, id: SafekeeperId, sinceMs: number): boolean {
  const older = [...timelines.values()].filter(
    ({ verdict, readAtMs }) =>
      readAtMs < sinceMs && verdict?.needsAttention === false && verdict.witnesses.includes(id),
  );
  schedule.prioritize(older);
  return older.length === 0;
}

/**
 * Stores when each safekeeper's pod will be restarted to repair bad replicas, if at all. When that forecast changes, the timelines that
 * wait for the restart are reconciled early, so that their statuses show the change at once.
 */
function expectRepairs(
  cluster: ClusterRuntime,
  outlooks: ReadonlyMap<number, RepairOutlook>,
  refusalOfAll: Blocker | undefined,
): void {
  const records = [...cluster.timelines.values()];
  const waiting = records.filter(({ verdict }) => verdict?.repair !== undefined);
  const isUp = isUpIn(cluster.presence);
  const pausable = findRepairs(records, isUp, [], false, true);
  const complete = ([id, outlook]: [number, RepairOutlook]): [number, RepairOutlook] => {
    const isBlocked = waiting.length > 0 && isRepairBlocked(records, toSafekeeperId(id), isUp);
    const obstacles = isBlocked ? [...outlook.obstacles, NEEDED] : outlook.obstacles;
    const mayPauseIdle = (isBlocked && isSafeWithoutComputes(records, isUp)) || undefined;
    return [id, { ...outlook, obstacles, mayPause: pausable.has(id) || undefined, mayPauseIdle }];
  };
  const changed = cluster.repairOutlooks.update(new Map([...outlooks].map(complete)), refusalOfAll);
  cluster.schedule.prioritize(waiting.filter(({ verdict }) => changed.includes(Number(verdict?.repair))));
}
