import { assertNever } from '../../base/assert.ts';
import type { Members } from '../members/members.ts';
import type { FailedAttempts, Plan, WaitReason } from '../recovery/plan.ts';
import { available, quorumIntact } from './quorum-conditions.ts';
import { type Condition, type ConditionType, type Reason, REASONS, type Remedy } from './reasons.ts';
import { ATTEMPTS_BEFORE_STALLED } from '../recovery/recovery-policy.ts';
import { isWitness, type Replica } from '../replicas/replica-state.ts';
import type { PlanCause, RepairCause } from '../next-steps/timeline-steps.ts';

/** A problem with the resource itself, found before any replica is judged. */
export type ResourceProblem = Extract<
  Reason,
  | 'Duplicate'
  | 'InvalidSpec'
  | 'ClusterNotFound'
  | 'BeingDeleted'
  | 'SafekeeperNotFound'
  | 'TimelineNotFound'
  | 'SafekeeperIdConflict'
  | 'CredentialsInvalid'
  | 'InternalError'
>;

/**
 * Status reasons that can have several causes at once, such as `InvalidSpec` with two invalid fields. When a person removes one cause, the
 * reason stays the same, but the message has to be updated to name the next cause.
 */
export const SEVERAL_CAUSES: ReadonlySet<string> = new Set<ResourceProblem>([
  'Duplicate',
  'InvalidSpec',
  'CredentialsInvalid',
  'InternalError',
]);

/** Result of a timeline's reconcile. All conditions, events and metrics derive from it. */
export type Outcome =
  | { readonly kind: 'Observing'; readonly message?: string }
  /** The timeline was deleted, and its object is about to be removed. */
  | { readonly kind: 'Deleting' }
  | Extract<Plan, { kind: 'Settled' | 'Propose' }>
  /** `isPlanned` means that the timeline waits only for a safekeeper that is being restarted on purpose. */
  | (Omit<Extract<Plan, { kind: 'Wait' }>, 'stalled'> & {
      readonly stalled: Reason | undefined;
      readonly isPlanned?: boolean;
      readonly repairCause?: RepairCause;
    })
  /** Only a restart or a person can solve the problem. If `isRepairing` is set, the operator restarts the pod itself. */
  | (Extract<Plan, { kind: 'Blocked' }> & { readonly isRepairing?: boolean; readonly repairCause?: RepairCause })
  | { readonly kind: 'Queued' | 'Pulling' | 'Verifying'; readonly message: string }
  /** The timeline cannot go on under its id, and was given up. */
  | { readonly kind: 'Retired'; readonly message: string }
  | { readonly kind: 'Failed'; readonly failed: FailedAttempts }
  | {
      readonly kind: 'Problem';
      readonly reason: ResourceProblem;
      readonly message: string;
      readonly remedy?: Remedy;
      readonly cause?: PlanCause;
    };

/** The Kubernetes event that is published when a timeline's outcome changes. */
export interface OutcomeEvent {
  readonly type: 'Normal' | 'Warning';
  readonly reason: Reason;
  readonly message: string;
}

export interface OutcomeContext {
  readonly members: Members | undefined;
  readonly replicas: readonly Replica[];
  readonly commitsWait?: boolean;
  /** Why recovery is paused, if it is. */
  readonly paused: string | undefined;
}

/**
 * The reasons and the message for the conditions Ready, Reconciling and Stalled of a timeline or a cluster. If `reconciling` or `stalled`
 * is undefined, that condition is False.
 */
export interface Verdict {
  readonly ready: { readonly status: Condition['status']; readonly reason: Reason };
  readonly reconciling: Reason | undefined;
  readonly stalled: Reason | undefined;
  readonly message: string;
}

/** The conditions that result from a reconcile, and the reason of the Kubernetes event to publish, if any. */
interface OutcomeVerdict extends Verdict {
  readonly event: Reason | undefined;
}

/** The Kubernetes event for each reason to wait. `RetryBackoff` has no event, because the failed attempt has already published one. */
const WAIT_EVENTS: Readonly<Record<WaitReason, Reason | undefined>> = {
  GracePeriod: 'ReplicaLost',
  WaitingForWitnesses: 'ReplicaUnreachable',
  WaitingForCompute: 'ReplicaLost',
  ReplicaSealed: 'ReplicaSealed',
  Rescuing: 'Rescuing',
  RetryBackoff: undefined,
  Migrating: 'ReplicaUnreachable',
};

export function conditionsOf(outcome: Outcome, context: OutcomeContext): Condition[] {
  const isAbsent =
    outcome.kind === 'Observing' ||
    outcome.kind === 'Deleting' ||
    outcome.kind === 'Retired' ||
    ('reason' in outcome && (outcome.reason === 'TimelineNotFound' || outcome.reason === 'TimelineDeleted'));
  const known = isAbsent ? { members: undefined, replicas: [] } : context;
  return [...conditionsOfVerdict(verdictOf(outcome), context.paused), quorumIntact(known), available(known)];
}

/**
 * Returns the conditions Ready, Reconciling, Stalled and Paused, always in this order. Reconciling and Stalled are True only in abnormal
 * states, as Kubernetes' library kstatus expects. While recovery is paused, both are False, and Ready still shows what was observed.
 */
export function conditionsOfVerdict(
  { ready, reconciling, stalled, message }: Verdict,
  paused: string | undefined,
): Condition[] {
  const abnormal = (type: ConditionType, reason: Reason | undefined, otherwise: Reason): Condition =>
    reason === undefined || paused !== undefined
      ? { type, status: 'False', reason: otherwise, message: '' }
      : { type, status: 'True', reason, message };
  return [
    { type: 'Ready', ...ready, message },
    abnormal('Reconciling', reconciling, 'Idle'),
    abnormal('Stalled', stalled, 'Progressing'),
    paused === undefined
      ? { type: 'Paused', status: 'False', reason: 'NotPaused', message: '' }
      : { type: 'Paused', status: 'True', reason: 'Paused', message: paused },
  ];
}

/** The Kubernetes event to publish when a reconcile has a new result. `Recovered` is published only if Ready was False before. */
export function eventOf(outcome: Outcome, wasReady: Condition['status'] | undefined): OutcomeEvent | undefined {
  const { event, message } = verdictOf(outcome);
  if (event === undefined || (event === 'Recovered' && wasReady !== 'False')) return undefined;
  return { type: event === 'Recovered' || event === 'RecoveryStarted' ? 'Normal' : 'Warning', reason: event, message };
}

/** The event when a pause begins or ends. */
export function pauseEventOf(paused: string | undefined, wasPaused: boolean): OutcomeEvent | undefined {
  if (paused !== undefined) return wasPaused ? undefined : { type: 'Normal', reason: 'Paused', message: paused };
  return wasPaused ? { type: 'Normal', reason: 'Resumed', message: REASONS.Resumed } : undefined;
}

/** The reason of the most important condition. That is Stalled if it is True, otherwise Reconciling if it is True, and otherwise Ready. */
export function leadingReason(
  conditions: readonly { readonly type: string; readonly status: string; readonly reason: string }[] = [],
): string | undefined {
  const find = (type: ConditionType) => conditions.find((condition) => condition.type === type);
  const busy = [find('Stalled'), find('Reconciling')].find((condition) => condition?.status === 'True');
  return (busy ?? find('Ready'))?.reason;
}

/** The timeline's state in one word, such as `Pulling`. A pause is appended with a comma: `ReplicaLost,Paused`. */
export function stateOf(conditions: Parameters<typeof leadingReason>[0] = []): string | undefined {
  const isPaused = conditions.some(({ type, status }) => type === 'Paused' && status === 'True');
  const reason = leadingReason(conditions);
  return isPaused && reason !== undefined ? `${reason},Paused` : reason;
}

/** One sentence for people: whether the timeline is safe, at risk or needs a person, why, and what to do. */
export function messageOf(outcome: Outcome): string {
  return verdictOf(outcome).message;
}

/** The value of the column REDUNDANCY. `2/3` means that two of the three members are reachable and have an intact replica. */
export function redundancyOf({ members, replicas }: Pick<OutcomeContext, 'members' | 'replicas'>): string {
  const present = replicas.filter(isWitness).length;
  return members === undefined ? `${present}/?` : `${present}/${members.all.length}`;
}

/**
 * The value of the column REDUNDANCY after a reconcile that did not read the replicas. Normally the column keeps its earlier value. If the
 * reconcile found a `Problem`, such as an invalid spec, the number of intact replicas is shown as unknown: `2/3` becomes `?/3`.
 */
export function redundancyWithoutReplicas({ kind }: Outcome, before: string | undefined): string | undefined {
  return kind === 'Problem' ? before?.replace(/^[^/]*/, '?') : before;
}

/** Derives the conditions Ready, Reconciling and Stalled from the outcome of a reconcile. */
// oxlint-disable-next-line complexity
function verdictOf(outcome: Outcome): OutcomeVerdict {
  switch (outcome.kind) {
    case 'Observing':
      return {
        ready: { status: 'Unknown', reason: 'Observing' },
        reconciling: 'Observing',
        stalled: undefined,
        event: undefined,
        message: outcome.message ?? 'Reading the replicas for the first time.',
      };
    case 'Deleting':
      return {
        ready: { status: 'Unknown', reason: 'TimelineDeleted' },
        reconciling: 'TimelineDeleted',
        stalled: undefined,
        event: undefined,
        message:
          'The timeline was deleted; this object is removed once all its safekeepers have confirmed the deletion.',
      };
    case 'Retired':
      return {
        ready: { status: 'False', reason: 'Retired' },
        reconciling: undefined,
        stalled: undefined,
        event: 'Retired',
        message: `Retired: ${outcome.message}`,
      };
    case 'Settled':
      return {
        ready: { status: 'True', reason: 'AllReplicasPresent' },
        reconciling: undefined,
        stalled: undefined,
        event: 'Recovered',
        message: 'Safe: every member has its replica.',
      };
    case 'Wait': {
      const { ready, reason, stalled, message } = outcome;
      if (outcome.isPlanned === true)
        return { ...atRisk(ready, 'Restarting', undefined, ''), message: `Restarting: ${message}` };
      const event = WAIT_EVENTS[reason];
      return stalled === undefined ? atRisk(ready, reason, event, message) : needsYou(ready, stalled, event, message);
    }
    case 'Queued':
    case 'Verifying':
      return atRisk('ReplicaLost', outcome.kind, undefined, outcome.message);
    case 'Pulling':
      return atRisk('ReplicaLost', 'Pulling', 'RecoveryStarted', outcome.message);
    case 'Failed': {
      const { failed } = outcome;
      const message = `Attempt ${failed.count} failed: ${failed.message}`;
      if (failed.reason === 'DonorAtSegmentBoundary') {
        return needsYou('ReplicaLost', failed.reason, failed.reason, message);
      }
      return failed.count >= ATTEMPTS_BEFORE_STALLED
        ? needsYou('ReplicaLost', 'RecoveryKeepsFailing', 'RecoveryFailed', message)
        : atRisk('ReplicaLost', 'RetryBackoff', 'RecoveryFailed', message);
    }
    case 'Propose':
      return needsYou('ReplicaLost', 'ApprovalNeeded', 'RecoveryProposed', outcome.message);
    case 'Blocked': {
      const { reason, message } = outcome;
      if (outcome.isRepairing === true) return atRisk(reason, 'Repairing', reason, message);
      const refused = reason === 'StormBrake' || reason === 'RecoveryDisabled';
      return needsYou(refused ? 'ReplicaLost' : reason, reason, reason, message);
    }
    case 'Problem': {
      const verdict = needsYou(outcome.reason, outcome.reason, outcome.reason, outcome.message);
      // After an internal error Ready is Unknown, not False: the replicas were not read, and may be fine.
      return outcome.reason === 'InternalError'
        ? { ...verdict, ready: { status: 'Unknown', reason: 'InternalError' } }
        : verdict;
    }
    default:
      return assertNever(outcome);
  }
}

/** The operator is working, or waits for something that needs no person. */
function atRisk(ready: Reason, reconciling: Reason, event: Reason | undefined, message: string): OutcomeVerdict {
  return {
    ready: { status: 'False', reason: ready },
    reconciling,
    stalled: undefined,
    event,
    message: `At risk: ${message}`,
  };
}

/** Nothing happens until a person acts. */
function needsYou(ready: Reason, stalled: Reason, event: Reason | undefined, message: string): OutcomeVerdict {
  return {
    ready: { status: 'False', reason: ready },
    reconciling: undefined,
    stalled,
    event,
    message: `Needs you: ${message}`,
  };
}
