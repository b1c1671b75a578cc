import { toSafekeeperId } from '../../api/fields.ts';
import type { ScannedCluster } from '../protection/verification.ts';
import type { ClusterEntry } from './registry.ts';

/** What the protection controller may know of a cluster. */
export function scannedCluster(entry: ClusterEntry | undefined): ScannedCluster | undefined {
  if (entry?.kind !== 'Usable') return undefined;
  const { cluster } = entry;
  return {
    scannedAtMs: cluster.scannedAtMs,
    isPaused: cluster.paused !== undefined,
    conflicts: [...(cluster.discovery?.conflicts.values() ?? [])],
    isVerified: (id) => cluster.timelines.isVerified(toSafekeeperId(id)),
    clientOf: (id) => cluster.safekeepers.get(toSafekeeperId(id))?.client,
  };
}
