import { toSafekeeperId } from '../../api/fields.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { ScannedCluster } from '../protection/verification.ts';
import type { ClusterEntry } from './cluster-runtime.ts';

/** What the protection controller may know of a cluster. */
export function scannedCluster(
  entry: ClusterEntry | undefined,
  timelines: readonly SafekeeperTimeline[],
): ScannedCluster | undefined {
  if (entry?.kind !== 'Usable') return undefined;
  const { cluster } = entry;
  const lacksReplica = (id: number) =>
    timelines.some(
      ({ status }) =>
        status?.replicas?.some(
          (each) => each.safekeeperId === id && ['Lost', 'Hollow', 'Damaged', 'Corrupt'].includes(each.state),
        ) === true,
    );
  return {
    scannedAtMs: cluster.scannedAtMs,
    isPaused: cluster.paused !== undefined,
    conflicts: [...(cluster.discovery?.conflicts.values() ?? [])],
    isVerified: (id) => cluster.exposed.size === 0 && !lacksReplica(id),
    clientOf: (id) => cluster.safekeepers.get(toSafekeeperId(id))?.client,
  };
}
