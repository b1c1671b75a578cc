import type { Baseline } from '../history/baseline.ts';
import type { Fence } from './fence.ts';
import type { SafekeeperId, TenantTimelineId } from '../ids.ts';
import { INVALID_LSN, type Lsn } from '../lsn.ts';
import type { MemberSources } from '../members/members.ts';
import type { Membership } from '../membership.ts';
import type { Evidence, Observation, RecordedReplica } from '../observation.ts';
import type { Reason, Remedy } from '../conditions/reasons.ts';
import type { Ingested } from '../history/ingested.ts';
import type { Proposal, RecoveryIntent } from './recovery-intent.ts';
import type { RecoveryMemory } from './recovery-memory.ts';
import type { RecoveryPolicy } from './recovery-policy.ts';
import { INITIAL_TERM, type Term } from '../term.ts';
import { ANYWHERE, describeAdvice } from '../advice.ts';
import { nextStepOf, type PlanCause } from '../next-steps/timeline-steps.ts';

/** What a person has allowed, by the annotations `approve` and `force-donor`. Each value is the id of the recovery that was offered. */
export interface Decisions {
  readonly approved: string | undefined;
  readonly forced: string | undefined;
}

/** The failed attempts to restore a replica since it was lost. */
export interface FailedAttempts {
  readonly count: number;
  readonly nextAttemptAtMs: number;
  readonly reason: Reason;
  readonly message: string;
}

export interface PlanInput {
  readonly observation: Observation;
  readonly evidence: Evidence;
  readonly memory: RecoveryMemory;
  readonly recorded: ReadonlyMap<SafekeeperId, RecordedReplica>;
  /** The stored history of the timeline; undefined if no replica was ever read. */
  readonly baseline: Baseline | undefined;
  /** The furthest commit that any replica is known to have had. It may be lost by now. */
  readonly committedLsn: Lsn;
  /** The pageserver's position, read before the observation; undefined when it is not known. */
  readonly ingested?: Ingested | undefined;
  /** Whether `spec.pageservers` is set, so that an unknown `ingested` can still become known. */
  readonly hasPageservers?: boolean;
  readonly sources: MemberSources;
  readonly policy: RecoveryPolicy;
  readonly decisions: Decisions;
  readonly failed: FailedAttempts | undefined;
  /**
   * Members for which a restart is useless, because `restore` would leave their replica sealed. One possible cause is that `restore` cannot
   * check whether the compute is alive.
   */
  readonly futileRestarts?: readonly SafekeeperId[];
  /** The last fence, if it is remembered. */
  readonly fence: Fence | undefined;
  /**
   * The highest term that is known from anywhere but the members' replicas, for example from a replica in quarantine; 0 when there is none.
   */
  readonly knownTerm: Term;
  /**
   * Set if the plan is made for a stopped safekeeper that restores its own replica: the id of that safekeeper. The plan then covers only
   * that replica. It skips the grace period, because the data directory is locked, so the lost replica cannot come back by itself.
   */
  readonly ownRecipient: SafekeeperId | undefined;
  /** Selects among equally good donors; see `donorTurn`. */
  readonly donorTurn: number;
  /** Why the storm brake is on; undefined while it is off ("The storm brake" in docs/internals/recovery.md). */
  readonly brake: string | undefined;
  /** Monotonic time in ms, of the same clock as `memory`. */
  readonly nowMs: number;
  /** Milliseconds since 1970. */
  readonly wallTimeMs: number;
}

/** Defaults for `PlanInput`: nothing is remembered from earlier reads, and no person has approved or forced a recovery. */
export const NO_HISTORY = {
  recorded: new Map<SafekeeperId, RecordedReplica>(),
  baseline: undefined,
  committedLsn: INVALID_LSN,
  decisions: { approved: undefined, forced: undefined },
  failed: undefined,
  fence: undefined,
  knownTerm: INITIAL_TERM,
  ownRecipient: undefined,
  donorTurn: 0,
  brake: undefined,
} satisfies Partial<PlanInput>;

/** Situations in which the operator does nothing without a person. */
export type BlockedReason = Extract<
  Reason,
  | 'AllReplicasLost'
  | 'QuorumLost'
  | 'TimelineDeleted'
  | 'ReplicaHollow'
  | 'ReplicaDamaged'
  | 'ReplicaCorrupt'
  | 'ReplicaSealed'
  | 'ReplicaStuck'
  | 'BranchInDoubt'
  | 'BranchWaitsForWal'
  | 'PageserverHasLastCopy'
  | 'GenerationConflict'
  | 'ReplacedSafekeeperRuns'
  | 'RecipientDiskFull'
  | 'MembersUnknown'
  | 'StormBrake'
  | 'RecoveryDisabled'
>;

export type WaitReason = Extract<
  Reason,
  | 'GracePeriod'
  | 'WaitingForWitnesses'
  | 'WaitingForCompute'
  | 'RetryBackoff'
  | 'Migrating'
  | 'ReplicaSealed'
  | 'Rescuing'
>;

/** What an empty replica needs before it can vote and receive WAL. Such a replica appears when a compute creates a lost replica again. */
export interface Admission {
  readonly membership: Membership;
  /** The term to which the replica is raised before it gets the configuration, so that it cannot vote in an older election. */
  readonly term: Term;
}

/**
 * The plan for an empty replica that a compute has created in place of a lost one, but sends no WAL to. Raising the members' term (a fence)
 * forces a new election, after which the compute sends the WAL.
 */
export interface Refill {
  readonly recipient: SafekeeperId;
  readonly fence: Fence;
  /**
   * The members whose terms are raised: all that returned a status. That includes the recipient, which must not vote again in an old
   * term.
   */
  readonly raised: readonly SafekeeperId[];
  /** Whether an election is running, but has lasted so long that the plan no longer waits for it. */
  readonly duringElection: boolean;
  /**
   * The membership configuration and term to send to the empty replica, so that it can vote and receive WAL. Set only once that is safe:
   * after the fence, a compute must have been elected, and must have written WAL to every other member.
   */
  readonly admits: Admission | undefined;
  readonly message: string;
}

/** A sealed replica that `restore` would replace now. */
export interface SealRepair {
  readonly id: SafekeeperId;
  /** Set if the quorum is lost and a person has accepted that commits may be lost: the id of that decision. */
  readonly acceptedLoss: string | undefined;
}

/**
 * A test whether a compute is alive: it lowers a replica's `peer_horizon_lsn` to `horizonLsn`, and waits for the
 * compute to raise it again. See horizon-probe.ts.
 */
export interface Probe {
  readonly id: SafekeeperId;
  readonly horizonLsn: Lsn;
  readonly timeoutMs: number;
}

/** The fields of a waiting or blocked plan from which next-steps/timeline-steps.ts makes the advice for a person. */
interface Advised {
  /** The details that the advice needs in addition to the plan's reason. */
  readonly cause?: PlanCause | undefined;
  /**
   * The safekeeper whose restart would solve the problem, if any. If the safekeeper runs in a pod, the restart is advised only if the rules
   * in protection/disruptions/gate.ts allow deleting that pod.
   */
  readonly restart?: { readonly id: SafekeeperId; readonly needsRestore: boolean };
}

/** What to do about a timeline now. `message` says what is wrong, and what happens. */
export type Plan =
  | {
      readonly kind: 'Settled';
      /**
       * When to check the timeline again. Set while a migration runs or a replica lags. Both are normal for a while, but become a
       * problem if they last.
       */
      readonly untilMs?: number;
    }
  | (Advised & {
      readonly kind: 'Wait';
      readonly reason: WaitReason;
      readonly ready: Extract<Reason, 'ReplicaLost' | 'ReplicaUnreachable'>;
      /** Why waiting alone no longer helps; undefined while it still may. */
      readonly stalled:
        | Extract<Reason, 'ReplicaUnreachable' | 'RecoveryKeepsFailing' | 'DonorAtSegmentBoundary' | 'Rescuing'>
        | undefined;
      readonly untilMs: number;
      readonly repair?: SealRepair;
      /** The tests that find out whether the compute is alive. The caller starts these tests before it reads the replicas again. */
      readonly probes?: readonly Probe[];
      readonly message: string;
    })
  /**
   * The replicas' statuses are not enough for a decision. The caller has to collect these facts, and then plan again:
   * - whether the safekeepers in `disks` have their WAL files,
   * - when the safekeepers in `processes` were started,
   * - how much free space the recipient has,
   * - if `ownership` is set, whether the storage controller wants the timeline on the recipient.
   */
  | {
      readonly kind: 'Inspect';
      readonly disks: readonly SafekeeperId[];
      readonly processes: readonly SafekeeperId[];
      /** The recipient, whose free disk space has to be read. */
      readonly space: SafekeeperId;
      readonly ownership?: true;
    }
  | { readonly kind: 'Propose'; readonly proposal: Proposal; readonly message: string }
  | { readonly kind: 'Pull'; readonly intent: RecoveryIntent; readonly approvedBy: string | undefined }
  /**
   * Makes a compute send its WAL to a hollow replica, so that no copy is needed. The first step raises the members' terms. If the replica
   * lacks the membership configuration, a second step gives it that configuration.
   */
  | { readonly kind: 'Fence'; readonly refill: Refill }
  | (Advised & {
      readonly kind: 'Blocked';
      /** The member that accepts no WAL, for `ReplicaStuck`. */
      readonly stuck?: SafekeeperId;
      readonly repair?: SealRepair;
      readonly reason: BlockedReason;
      readonly message: string;
      /** The recovery that a person may run with `force-donor` ("A lost quorum" in docs/internals/recovery.md). */
      readonly proposal: Proposal | undefined;
      readonly remedy?: Remedy | undefined;
    });

/** A wait before the recovery of a lost replica. */
export function wait(reason: WaitReason, untilMs: number, message: string): Extract<Plan, { kind: 'Wait' }> {
  return { kind: 'Wait', reason, ready: 'ReplicaLost', stalled: undefined, untilMs, message };
}

export function blocked(
  reason: BlockedReason,
  message: string,
  remedy?: Remedy,
  cause?: PlanCause,
): Extract<Plan, { kind: 'Blocked' }> {
  return { kind: 'Blocked', reason, message, proposal: undefined, remedy, cause };
}

/** The plan's message followed by its advice, for commands that run without a SafekeeperTimeline, such as `restore`. */
export function describePlan(plan: Extract<Plan, { kind: 'Wait' | 'Blocked' }>, timeline?: TenantTimelineId): string {
  const { reason, cause } = plan;
  if (cause === undefined) return plan.message;
  // The caller has no SafekeeperTimeline, so it cannot know which options the command `rescue` needs. Pass `hasObject` and `isRescuable` as
  // true anyway, so that the advice is a plain `rescue`. If an option is missing, the command says so.
  const { advice = [] } = nextStepOf({ reason, cause, hasObject: true, isRescuable: true });
  return `${plan.message} ${describeAdvice(advice, { ...ANYWHERE, timeline })}`;
}
