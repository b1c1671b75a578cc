import type { SafekeeperClusterStatus } from '../api/cluster-status.ts';
import type { Identity, ProtectionStatus, RepairBackoff, TimelineGroup } from '../api/protection.ts';
import type { RestoreFailure } from '../domain/start/restore-failure.ts';
import type { TenantTimelineId } from '../domain/ids.ts';
import type { PodLister } from '../kube/core-objects.ts';
import type { ObjectKey } from '../kube/object.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';
import type { Blocker, LastingBlocker } from './disruptions/blocker.ts';

/** The repairs that are needed, by safekeeper id. The repair of a crashing safekeeper names no timeline. */
export type WantedRepairs = ReadonlyMap<number, Trouble>;
export type Trouble = {
  readonly timelines: readonly string[];
  readonly cause: string;
  /** Other safekeepers that the rescue may restart at the same time, because none of their timelines can commit. */
  readonly together?: readonly number[];
};

/** What will happen to a bad replica on one safekeeper, for the statuses of its timelines. */
export interface RepairOutlook {
  /** The pod's name. Undefined while the safekeeper has none, or if it is listed by URL. */
  readonly pod?: string;
  /** What keeps the operator from restarting the pod until a person acts. */
  readonly obstacles: readonly LastingBlocker[];
  /** Why `repair` would refuse. */
  readonly refusals: readonly Blocker[];
  /** Set if the safekeeper's next pod gets `restore` from a template, and that container cannot be used to read remote storage. */
  readonly lacksStorageAccess?: boolean | undefined;
  /** Set if the safekeeper's data is on a volume, and so outlasts a restart of its container. */
  readonly hasPodVolume?: boolean | undefined;
  /** Set if the safekeeper has a bad replica, and no commit can be lost while it is stopped for a moment. */
  readonly mayPause?: boolean | undefined;
  /**
   * Set if this safekeeper's repair has to wait for another safekeeper's repair, but it could be stopped safely once the computes of all
   * timelines that lack a replica are stopped.
   */
  readonly mayPauseIdle?: boolean | undefined;
  readonly backoff: RepairBackoff | undefined;
  /** The last failure of the pod's `restore` container. */
  readonly failure?: RestoreFailure | undefined;
}

export type ScannedClusters = (key: ObjectKey) => ScannedCluster | undefined;

/** What the protection controller needs from the cluster controller, in addition to the cluster's status. */
export interface ScannedCluster {
  readonly isPaused: boolean;
  /** Whether any timeline's rescue is under way. */
  readonly isRescuing: () => boolean;
  /**
   * Returns a function that lists the pods. While the cluster is healthy, it reuses the scan's list. Before a pod is
   * removed, the pods are always listed afresh.
   */
  readonly podLister: (client: PodLister, status: SafekeeperClusterStatus | undefined) => PodLister;
  readonly conflicts: readonly string[];
  /** The fields `safekeepers` and `maintenance` of the status, as they would be written now. */
  readonly maintenance: () => Pick<SafekeeperClusterStatus, 'safekeepers' | 'maintenance'>;
  /**
   * Whether the safekeeper's timelines were all read since this monotonic time in ms. It requests reads of those that
   * were not.
   */
  readonly readSince: (id: number, sinceMs: number) => boolean;
  /** The wanted repairs of the safekeepers that may be restarted now. */
  readonly repairs: (crashing: readonly number[]) => WantedRepairs;
  /**
   * The bad replicas that `restore` would replace, and the accepted losses that it would apply, at the next restart of the safekeeper's
   * pod. It does not matter who restarts the pod.
   */
  readonly nextRepairOf: (id: number) => Pick<Identity, 'badReplicas' | 'acceptedLosses'>;
  /** Whether the operator is currently carrying out this decision of a person, for the timeline given as `tenant/timeline`. */
  readonly isInForce: (timeline: string, decision: string) => boolean;
  /**
   * Tells the timelines what will happen to their bad replicas. `refusalOfAll` says why `repair --all` would refuse.
   */
  readonly expectRepairs: (outlooks: ReadonlyMap<number, RepairOutlook>, refusalOfAll: Blocker | undefined) => void;
  /**
   * The timelines and their WAL positions, as they go into the pods' rosters. Undefined before the first scan. A position in `kept` is
   * returned unchanged if the timeline's WAL has only grown since, which saves writes.
   */
  readonly timelines: (kept?: readonly TimelineGroup[]) => ProtectionStatus['timelines'];
  /** Whether the last scan got a response from the `restore` container of this pod. */
  readonly isRestoring: (pod: string, id: number | undefined) => boolean;
  /** The safekeeper that is away for a planned restart, if any. */
  readonly restarting: () => number | undefined;
  readonly clientOf: (id: number) => SafekeeperClient | undefined;
  readonly clientAt: (url: string) => SafekeeperClient;
  /**
   * Up to `count` of the safekeeper's timelines, each with another member that has it. The selection begins at the
   * index `from`, and wraps around.
   */
  readonly sharedWith: (
    id: number,
    from: number,
    count: number,
  ) => ReadonlyArray<{ readonly name: TenantTimelineId; readonly witness: number }>;
  /** Why the cluster allows no new disk now: a pause, the storm brake, a rescue or a migration. */
  readonly whyNoNewDisk: (id: number) => string | undefined;
}
