import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { findRepairs, goneIds } from '../../domain/maintenance/repairs.ts';
import { findRestartGroup } from '../../domain/maintenance/restart-together.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { timelineKey } from '../state/timeline-keys.ts';
import { type Census, isUpIn, takeCensus } from './census.ts';

export function censusOf({ key, timelines, migrations, presence, schedule }: ClusterRuntime): Census {
  return takeCensus(
    timelines,
    ({ name }) => migrations?.isRunning(timelineKey(key, name.key)) === true,
    presence,
    schedule.backlog,
  );
}

/** The safekeepers that the operator may restart now for a repair or a rescue, each with the timelines that need the restart, and why. */
export function repairsOf(
  cluster: ClusterRuntime,
  crashing: readonly SafekeeperId[] = [],
): ReturnType<typeof findRepairs> {
  // Restart no safekeeper during a migration. If a timeline leaves a safekeeper that is down, the storage controller deletes the old
  // replica later, and that deletion also removes the timeline's WAL from remote storage.
  if (cluster.migrations?.isBusy === true) return new Map();
  const isAutomatic = cluster.spec.recovery.mode === 'Automatic';
  const records = [...cluster.timelines.values()];
  if (!isAutomatic && records.every(({ verdict }) => verdict?.rescue === undefined)) return new Map();
  const repairs = findRepairs(records, isUpIn(cluster.presence), crashing, cluster.brake !== undefined);
  return isAutomatic ? repairs : new Map([...repairs].filter(([, { cause }]) => cause === 'Rescuing'));
}

/**
 * The other safekeepers that a rescue may restart together with safekeeper `id`. Empty unless the operator is sure that it knows all of the
 * cluster's timelines.
 */
export function restartsWith({ timelines }: ClusterRuntime, id: number): number[] {
  if (timelines.unnamedCount + timelines.unseenCount > 0) return [];
  const group = findRestartGroup([...timelines.values()]).map(Number);
  return group.includes(id) ? group.filter((other) => other !== id) : [];
}

/**
 * The safekeepers whose pod may be restarted now to repair a replica. Automatic repairs take precedence: the safekeepers that only a person
 * may restart are returned only if no automatic repair is due.
 */
function repairableIds(cluster: ClusterRuntime): number[] {
  const own = repairsOf(cluster);
  if (own.size > 0 || cluster.migrations?.isBusy === true) return [...own.keys()];
  return [...findRepairs([...cluster.timelines.values()], isUpIn(cluster.presence), [], false, true).keys()];
}

/**
 * The fields of the status that say which safekeeper may be stopped. Each safekeeper's entry also has the pod's UID and restart count at
 * the time of the scan, so that readers can tell when the entry is out of date.
 */
export function maintenanceOf(
  cluster: ClusterRuntime,
  census: Census,
): Pick<SafekeeperClusterStatus, 'safekeepers' | 'maintenance'> {
  const { timelines, podWatch } = cluster;
  const { maintenance } = census;
  // In a rescue, a person can declare a safekeeper gone for good. If its pod is being restarted, that safekeeper has returned after all. Do
  // not list it as gone then, or a second pod could be stopped during the restart.
  const isGone = (id: SafekeeperId) => !podWatch.restarts.isExpectedBack(id);
  const gone = maintenance.allowed ? [] : goneIds(timelines.values()).filter(isGone);
  const repairable = maintenance.allowed ? [] : repairableIds(cluster);
  return {
    safekeepers: [...cluster.presence.views.values()].map(({ id, url, state, lastSeenMs }) => ({
      id: Number(id),
      url,
      ...placeOf(cluster, id, url),
      disk: state.kind === 'Reachable' ? diskOf(cluster, id) : undefined,
      podUid: podWatch.runOf(id)?.uid,
      podRestarts: podWatch.runOf(id)?.restarts === 0 ? undefined : podWatch.runOf(id)?.restarts,
      reachable: state.kind === 'Reachable',
      verified: (state.kind === 'Reachable' && timelines.isVerified(id)) || undefined,
      waiting: cluster.isWaiting(id) || undefined,
      restarting: (state.kind !== 'Reachable' && podWatch.restarts.away === id) || undefined,
      timelines: timelines.listedCounts.get(id),
      lost: census.lostOn.get(id) ?? 0,
      lastSeen: lastSeenMs === undefined ? undefined : formatTimestamp(lastSeenMs),
    })),
    maintenance:
      cluster.fault === undefined
        ? {
            ...maintenance,
            needed: maintenance.needed?.filter((id) => !repairable.includes(id)),
            gone: gone.length > 0 ? gone.map(Number) : undefined,
          }
        : undefined,
  };
}

function placeOf({ pods, safekeepers }: ClusterRuntime, id: SafekeeperId, url: string) {
  // If the safekeeper has no pod, do not search for a pod by the safekeeper's old address. Another safekeeper's pod may have that address
  // by now.
  const pod =
    safekeepers.get(id)?.isAbsent === true
      ? undefined
      : pods.find((each) => each.url === url && each.uid !== undefined);
  return { pod: pod?.name, node: pod?.node };
}

function diskOf({ safekeepers }: ClusterRuntime, id: SafekeeperId) {
  const usage = safekeepers.get(id)?.space.lastUsage;
  if (usage === undefined) return undefined;
  return { freeBytes: Math.max(0, usage.capacityBytes - usage.usedBytes), capacityBytes: usage.capacityBytes };
}
