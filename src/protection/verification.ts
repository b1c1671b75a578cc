import type { Identity, ProtectionStatus } from '../api/protection.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';
import { type ClusterView, entryOf } from './pods/cluster-view.ts';
import { isReady, isTerminating, type Pod } from './pods/pod.ts';

/** All that protection needs of the cluster controller, beside the status. */
export interface ScannedCluster {
  /** Changes with each scan. */
  readonly scannedAtMs: number | undefined;
  readonly isPaused: boolean;
  readonly conflicts: readonly string[];
  /** Whether the safekeeper has all its replicas, read and sound. */
  readonly isVerified: (id: number) => boolean;
  /** Timelines to repair, for each safekeeper that may be restarted now. Of `crashing` ones none is known. */
  readonly repairs: (crashing: readonly number[]) => ReadonlyMap<number, readonly string[]>;
  /** What a restart of the safekeeper would repair, whoever does it. */
  readonly nextRepairOf: (id: number) => Pick<Identity, 'badReplicas' | 'acceptedLosses'>;
  /** Undefined before the first scan. */
  readonly timelines: () => ProtectionStatus['timelines'];
  readonly clientOf: (id: number) => SafekeeperClient | undefined;
}

/** Ties what is known about safekeepers to pods: what was read before a pod was found is about its predecessor. */
export class Verification {
  /** By pod UID: the last scan when the pod was first seen as a safekeeper, or null while it is only ready. */
  private seen = new Map<string | undefined, number | undefined | null>();

  /** Returns the UIDs of the verified pods, and whether a new pod waits for a scan. */
  update(view: ClusterView, cluster: ScannedCluster | undefined) {
    const before = this.seen;
    this.seen = new Map();
    const verified = new Set<Pod['metadata']['uid']>();
    for (const pod of view.pods) {
      const { uid } = pod.metadata;
      const entry = entryOf(view, pod);
      if (cluster === undefined || isTerminating(pod)) continue;
      if (entry?.reachable === true) {
        const first = before.get(uid) ?? cluster.scannedAtMs;
        this.seen.set(uid, first);
        if (first !== cluster.scannedAtMs && cluster.isVerified(entry.id)) verified.add(uid);
      } else if (isReady(pod)) this.seen.set(uid, null);
    }
    return { verified, needsScan: [...this.seen].some(([uid, scan]) => before.get(uid) !== scan) };
  }
}
