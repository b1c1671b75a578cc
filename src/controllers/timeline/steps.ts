import type { RecoverySettings } from '../../api/recovery.ts';
import type { RescueEntry, RescueNotes } from '../../api/rescue.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { TimelineSpec } from '../../api/timeline-spec.ts';
import type { SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import type { Action, Veto } from '../../domain/recovery/actions.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { TimelineVerdict } from '../../domain/maintenance/timeline-verdict.ts';
import type { Migration } from '../../domain/members/migration.ts';
import type { Observation, OwnershipEvidence } from '../../domain/observation.ts';
import type { PlanInput } from '../../domain/recovery/plan.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import type { Baseline } from '../../domain/history/baseline.ts';
import type { Ingested } from '../../domain/history/ingested.ts';
import { isUnderWay, type Rescue } from '../../domain/rescue/rescue.ts';
import type { Seed } from '../../domain/rescue/seed.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import type { Migrations } from '../recoveries/migrations.ts';
import type { TimelineRecord } from '../state/record.ts';
import type { Observer } from '../recoveries/replica-reads.ts';
import type { Tracking } from '../state/tracking.ts';

// The types that the steps of a timeline's reconcile pass to each other.

/** The timeline of a reconcile, with its settings. */
export interface ReconcileContext extends Observer {
  readonly key: ObjectKey;
  readonly cluster: ClusterRuntime;
  readonly record: TimelineRecord;
  readonly tracking: Readonly<Tracking>;
  /**
   * The timeline's SafekeeperTimeline, if it has one. The object holds settings and people's decisions, and its status shows the result of
   * the reconcile.
   */
  readonly object: SafekeeperTimeline | undefined;
  /** The object's status, as last reported. */
  readonly status: SafekeeperTimelineStatus;
  /** The last rescue that was started, as stored in the SafekeeperTimeline's status. A rescue that is only planned does not count. */
  readonly rescue: Rescue | undefined;
  /** The object's parsed spec; undefined if there is no object, or its spec is invalid. */
  readonly spec: TimelineSpec | undefined;
  readonly specProblem: string | undefined;
  readonly settings: RecoverySettings;
  /** Why the timeline is paused, so that nothing may change; undefined if it is not paused. */
  readonly paused: string | undefined;
  /** Time in ms until a pause that is set on the SafekeeperTimeline expires. Infinite if there is no pause that expires. */
  readonly resumesAfterMs: number;
}

/** The context of a reconcile, together with the responses that the safekeepers have just given about their replicas. */
export interface Observed extends ReconcileContext {
  readonly observation: Observation;
  /** Monotonic time in ms at which the reads of the replicas began. */
  readonly readAtMs: number;
  /** See {@link PlanInput.ingested}. */
  readonly ingested: Ingested | undefined;
  /**
   * For each member, what the storage controller says about this timeline, for example that it was deleted. The controller is asked only
   * about members whose replica is still bad after a restart of their pod.
   */
  readonly ownership?: ReadonlyMap<SafekeeperId, OwnershipEvidence> | undefined;
}

/** The result of the planning step of a reconcile: the plan's input, the plan, and the actions to carry out. */
export interface Decision {
  readonly input: PlanInput;
  readonly planned: Planned;
  readonly actions: readonly Action[];
}

/** A migration that a timeline needs, and the cluster's queue that carries out migrations. */
export interface WantedMigration {
  readonly migration: Migration;
  readonly migrations: Migrations;
  /** The new members whose WAL has to grow before the migration can finish (see `laggardsOf`). */
  readonly laggards: readonly SafekeeperId[];
}

/** The state of the timeline's planned or running rescue after this reconcile. */
export interface Rescuing {
  readonly entry: RescueEntry | undefined;
  /** The bookkeeping that the rescue stores in `status.internal`. Undefined leaves the stored value as it is. */
  readonly notes?: RescueNotes;
  /**
   * Set while the rescue is under way.
   * - `Preparing`: the rescue will soon need to restart a pod. Other rescues delay their own restarts, so that one restart serves them all.
   * - `Resuming`: a compute may already be committing on the replicas that the rescue has created.
   * - `Running`: any other stage.
   */
  readonly stage?: 'Preparing' | 'Resuming' | 'Running';
  /** The member whose pod is being restarted for the rescue. */
  readonly restarting?: SafekeeperId | undefined;
  /** The seed (a new replica without WAL) that the safekeeper gets at its next restart. */
  readonly seed?: Seed | undefined;
  /** The members that still need a seed. Each gets its seed when its pod restarts. Set only if the pods may restart in any order. */
  readonly seedsOn?: readonly SafekeeperId[] | undefined;
  /** Set if the rescue gives the timeline a new baseline. The remembered positions of the replicas are then dropped. */
  readonly baseline?: Baseline | undefined;
  /** Why the timeline was given up, if it was. */
  readonly retired?: string | undefined;
  /**
   * The value of the annotation `safekeeper.dev/rescue`, if this reconcile has dealt with it: it has started the rescue, or was rejected.
   */
  readonly handled?: string | undefined;
}

/** The result of the step of a reconcile that carries out the plan. */
export interface Acted {
  /** The plan, updated with the results of the checks that were made before carrying it out, such as the checks of disks. */
  readonly planned: Planned;
  /** Why the recovery in the plan does not run. `Uninspected`: a safekeeper has not answered the checks of its disk. */
  readonly held?: Veto | 'Queued' | 'Uninspected' | 'Migrating' | undefined;
  readonly wanted?: WantedMigration | undefined;
  readonly rescuing?: Rescuing;
  /**
   * A pull or a migration that is ready to start. It starts only after the timeline's status says so, because a restarted operator must
   * know what was begun.
   */
  readonly pending?: {
    readonly kind: 'Pull' | 'Migrate';
    /** Set if the pull may start before it appears in the status. The next reconcile then adds the pull to the status. */
    readonly isUnannounced?: boolean;
    start(): void;
    drop(): void;
  };
}

/** The result of a reconcile, once it is stored in the `TimelineTable`. */
export interface Judged extends Acted {
  readonly outcome: Outcome;
  readonly verdict: TimelineVerdict;
  /** The stored result of the timeline's previous reconcile. */
  readonly previous: TimelineVerdict | undefined;
  /** Whether the timeline no longer exists, so that the operator may forget it. */
  readonly isGone: boolean;
  /**
   * How long `held` has had its current value, that is, how long the same cause has kept the recovery from running. If the timeline no
   * longer exists: how long it has been gone.
   */
  readonly waitedMs: number;
}

/** The cluster's storm brake, which does not apply during a rescue. */
export function brakeOf({ cluster, rescue }: ReconcileContext): string | undefined {
  return isUnderWay(rescue) ? undefined : cluster.brake;
}

/** Fields that identify a timeline in the log. */
export function correlation({ cluster, timeline }: ReconcileContext) {
  return { cluster: cluster.key, tenant: timeline.tenantId, timeline: timeline.timelineId };
}
