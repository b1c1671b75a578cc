import type { SafekeeperClusterStatus } from '../api/cluster-status.ts';
import type { Identity, ProtectionStatus, RepairBackoff, TimelineGroup } from '../api/protection.ts';
import type { RestoreFailure } from '../domain/start/restore-failure.ts';
import type { TenantTimelineId } from '../domain/ids.ts';
import type { PodLister } from '../kube/core-objects.ts';
import type { ObjectKey } from '../kube/object.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';
import type { Blocker, LastingBlocker } from './disruptions/blocker.ts';

/** The repairs that are needed, by safekeeper id. If a safekeeper needs a repair because it keeps crashing, `timelines` is empty. */
export type WantedRepairs = ReadonlyMap<number, Trouble>;
export type Trouble = {
  readonly timelines: readonly string[];
  readonly cause: string;
  /**
   * The ids of other safekeepers that a rescue may restart at the same time as this one. Stopping them blocks no commits, because none of
   * their timelines can commit anyway.
   */
  readonly together?: readonly number[];
};

/** What stands in the way of restarting one safekeeper's pod for a repair. The user sees it in the status of each affected timeline. */
export interface RepairOutlook {
  /** The pod's name. Undefined while the safekeeper has none, or if it is listed by URL. */
  readonly pod?: string;
  /** The reasons why the operator does not restart the pod. Only reasons that a person has to resolve are listed. */
  readonly obstacles: readonly LastingBlocker[];
  /** The reasons for which the command `repair` would refuse to restart the pod. */
  readonly refusals: readonly Blocker[];
  /** Set if the pod template has its own `restore` container, which is too old or lacks the settings to fetch WAL from remote storage. */
  readonly lacksStorageAccess?: boolean | undefined;
  /** Set if the safekeeper's data is on a volume, and so outlasts a restart of its container. */
  readonly hasPodVolume?: boolean | undefined;
  /** Set if the safekeeper has a bad replica, and no commit can be lost while it is stopped for a moment. */
  readonly mayPause?: boolean | undefined;
  /**
   * Set if a person can safely stop this safekeeper, but only after stopping the computes of all timelines that lack a replica. While those
   * computes run, a timeline needs this safekeeper for its quorum.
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
   * Returns a function that lists the cluster's pods. While the cluster is healthy, that function returns the pods that the last scan has
   * listed, which saves a request. Code that is about to remove a pod always asks the API server instead.
   */
  readonly podLister: (client: PodLister, status: SafekeeperClusterStatus | undefined) => PodLister;
  readonly conflicts: readonly string[];
  /** The fields `safekeepers` and `maintenance` of the status, as they would be written now. */
  readonly maintenance: () => Pick<SafekeeperClusterStatus, 'safekeepers' | 'maintenance'>;
  /**
   * Whether the operator has read the status of each of the safekeeper's timelines since `sinceMs`, a monotonic time. The call also
   * requests a read of each timeline that has not been read since then.
   */
  readonly readSince: (id: number, sinceMs: number) => boolean;
  /** The repairs that are needed, but only for safekeepers that can be restarted now without harm to their timelines. */
  readonly repairs: (crashing: readonly number[]) => WantedRepairs;
  /**
   * What `restore` would be told to do at the next restart of the safekeeper's pod, whoever causes that restart: which bad replicas to
   * replace, and for which timelines a person has accepted a loss of commits.
   */
  readonly nextRepairOf: (id: number) => Pick<Identity, 'badReplicas' | 'acceptedLosses'>;
  /**
   * Whether the operator is currently carrying out `decision`, by which a person has accepted a loss of commits on `timeline`. The timeline
   * is given as `tenant/timeline`.
   */
  readonly isInForce: (timeline: string, decision: string) => boolean;
  /**
   * Tells the cluster controller what stands in the way of each safekeeper's repair, so that the timelines' statuses can show it.
   * `refusalOfAll` says why the command `repair --all` would refuse.
   */
  readonly expectRepairs: (outlooks: ReadonlyMap<number, RepairOutlook>, refusalOfAll: Blocker | undefined) => void;
  /**
   * The timelines and their WAL positions, which the operator passes to `restore` in a pod annotation. Undefined before the first scan.
   *
   * If the caller passes the previous list as `kept`, timelines whose WAL has merely grown keep their old positions. The annotation then
   * has to be written less often.
   */
  readonly timelines: (kept?: readonly TimelineGroup[]) => ProtectionStatus['timelines'];
  /** Whether the last scan got a response from the `restore` container of this pod. */
  readonly isRestoring: (pod: string, id: number | undefined) => boolean;
  /** The safekeeper that is away for a planned restart, if any. */
  readonly restarting: () => number | undefined;
  readonly clientOf: (id: number) => SafekeeperClient | undefined;
  readonly clientAt: (url: string) => SafekeeperClient;
  /**
   * Picks up to `count` of the timelines of safekeeper `id`, each with a `witness`: another safekeeper that has the timeline too. It starts
   * at position `from` in the list of timelines, and wraps around at the end.
   */
  readonly sharedWith: (
    id: number,
    from: number,
    count: number,
  ) => ReadonlyArray<{ readonly name: TenantTimelineId; readonly witness: number }>;
  /** Why the safekeeper may not get a new disk now: the cluster is paused, the storm brake is on, or a rescue or migration is under way. */
  readonly whyNoNewDisk: (id: number) => string | undefined;
}
