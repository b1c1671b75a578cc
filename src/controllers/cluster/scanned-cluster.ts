import { toSafekeeperId } from '../../api/fields.ts';
import type { ScannedCluster } from '../../protection/verification.ts';
import { acceptedLosses, badReplicas, findRepairs } from '../state/repairs.ts';
import type { ClusterEntry } from '../state/registry.ts';
import { toldTimelines } from '../state/told-timelines.ts';

/** What the protection controller may know of a cluster. */
export function scannedCluster(entry: ClusterEntry | undefined): ScannedCluster | undefined {
  if (entry?.kind !== 'Usable') return undefined;
  const { cluster } = entry;
  // A safekeeper that is away when it has to give up a timeline later deletes WAL in remote storage.
  const isMigrating = () => cluster.migrations?.isBusy === true;
  return {
    scannedAtMs: cluster.scannedAtMs,
    isPaused: cluster.paused !== undefined,
    conflicts: [...(cluster.discovery?.conflicts.values() ?? [])],
    isVerified: (id) => cluster.timelines.isVerified(toSafekeeperId(id)),
    repairs: (crashing) =>
      cluster.spec.recovery.mode === 'Automatic' && !isMigrating()
        ? findRepairs([...cluster.timelines.values()], crashing.map(toSafekeeperId), cluster.brake !== undefined)
        : new Map(),
    nextRepairOf: (id) => ({
      badReplicas: badReplicas(cluster.timelines.values(), toSafekeeperId(id)),
      acceptedLosses: acceptedLosses(cluster.timelines.values(), toSafekeeperId(id)),
    }),
    timelines: () => (cluster.scannedAtMs === undefined ? undefined : toldTimelines(cluster.timelines)),
    clientOf: (id) => cluster.safekeepers.get(toSafekeeperId(id))?.client,
  };
}
