import type { Outcome } from '../conditions/conditions.ts';
import type { SafekeeperId, TenantTimelineId } from '../ids.ts';
import { USUAL_MEMBER_COUNT } from '../membership.ts';
import { answersOf, type Observation } from '../observation.ts';
import type { Plan } from '../recovery/plan.ts';
import type { Planned } from '../recovery/recovery-plan.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { MemberFacts } from '../replicas/timeline-facts.ts';

// Recognizes cases in which safekeepers lack a timeline although nothing was lost: it is new, it was deleted, or its id is mistyped.

type Blocked = Extract<Plan, { kind: 'Blocked' }>;

/** What the operator remembers of a timeline. */
export interface Past {
  readonly memberFacts: MemberFacts;
  /** Since when each missing replica is missing, in monotonic ms. */
  readonly losses: ReadonlyMap<SafekeeperId, { readonly sinceMs: number }>;
  /** Whether an earlier operator process has seen the timeline. */
  readonly isInherited: boolean;
  /** Whether any safekeeper is known to have had the timeline. */
  readonly wasSeen: boolean;
}

/** The current monotonic time and the grace period, in ms. */
export interface Grace {
  readonly nowMs: number;
  readonly gracePeriodMs: number;
}

/**
 * Recognizes a timeline that only seems to have lost its quorum: the safekeepers that lack the timeline were never seen to have it.
 * The timeline's id may be mistyped, or the timeline is just being created. Returns the outcome to report in place of the lost
 * quorum, or undefined for a real loss.
 *
 * `isNamed` says that the storage controller or a pageserver lists the timeline. `wasListed` says that a
 * safekeeper once listed the timeline.
 */
export function judgeNeverComplete(
  { reason }: Blocked,
  past: Past,
  {
    timeline,
    isNamed,
    wasListed,
  }: { readonly timeline: TenantTimelineId; readonly isNamed: boolean; readonly wasListed: boolean },
  { nowMs, gracePeriodMs }: Grace,
): Outcome | undefined {
  const { holders, hollow, damaged } = past.memberFacts;
  const wasThere =
    past.isInherited ||
    [...past.losses.keys()].some((id) => holders.includes(id)) ||
    hollow.length + damaged.length > 0;
  if ((reason !== 'QuorumLost' && reason !== 'AllReplicasLost') || wasThere) return undefined;
  if (reason === 'AllReplicasLost' && !isNamed) {
    if (past.wasSeen || wasListed) return undefined;
    const message = `No safekeeper has timeline ${timeline.timelineId} of tenant ${timeline.tenantId}, and none was ever seen to have it. Check both ids. If an id is mistyped, delete this object, and create one with the right ids.`;
    return { kind: 'Problem', reason: 'TimelineNotFound', message, remedy: 'DeleteObject' };
  }
  return nowMs - firstLossMs(past) < gracePeriodMs ? { kind: 'Observing' } : undefined;
}

/**
 * Whether a deleted timeline is still being removed from the safekeepers. That needs no warning, because deleting a branch
 * is routine. `sinceMs` is when the deletion was first seen, and `isWarned` says whether a leftover replica
 * has already been reported.
 */
export function isDisappearing(
  replicas: readonly Replica[],
  { sinceMs, isWarned }: { readonly sinceMs: number; readonly isWarned: boolean },
  { nowMs, gracePeriodMs }: Grace,
): boolean {
  if (replicas.every(({ status }) => status === undefined)) return true;
  // Warn if replicas are still left after the grace period. The deletion may then have been a mistake on a single safekeeper.
  return !isWarned && nowMs - sinceMs < gracePeriodMs;
}

/** What the storage controller, the safekeepers' lists and Kubernetes show about whether a timeline exists. */
export interface Whereabouts {
  /** Whether the storage controller lists the timeline. */
  readonly isNamed: boolean;
  /** Whether all safekeepers are known and have listed their timelines, and none lists this one. */
  readonly isListedNowhere: boolean;
  readonly hasObject: boolean;
  /**
   * `safekeepers` lists all current safekeepers of the cluster. `expected` lists those that should respond: all of them, except safekeepers
   * that are unreachable and that `spec.replace` names as replaced.
   */
  readonly safekeepers: readonly SafekeeperId[];
  readonly expected: readonly SafekeeperId[];
}

/**
 * Whether the operator may stop tracking a timeline that no safekeeper has. That is allowed in two cases:
 * - The timeline was deleted.
 * - The timeline was never on any of the current safekeepers, and has no SafekeeperTimeline object.
 * Any other missing timeline raises an alarm.
 */
export function mayForget({ plan, replicas }: Planned, past: Past, where: Whereabouts): boolean {
  const mayHaveIt = ({ id, state, status }: Replica) =>
    status !== undefined || (state !== 'Lost' && state !== 'Deleted' && where.expected.includes(id));
  if (where.isNamed || !where.isListedNowhere || replicas.some(mayHaveIt)) return false;
  const { holders, replaced } = past.memberFacts;
  const isOfOthers =
    replaced.length === 0 &&
    (holders.length === 0 ? !past.isInherited : holders.every((id) => !where.safekeepers.includes(id)));
  return (plan.kind === 'Blocked' && plan.reason === 'TimelineDeleted') || (!where.hasObject && isOfOthers);
}

/** A request to the storage controller about a timeline that some safekeepers lack. */
export interface DeletionQuery {
  readonly lacking: readonly SafekeeperId[];
  /**
   * A safekeeper that still has the timeline, if there is one. In that case it is not enough that the storage controller does not list the
   * timeline, because the controller lists only the timelines that it manages. The operator then asks the controller explicitly whether the
   * timeline was deleted.
   */
  readonly holder: SafekeeperId | undefined;
  /** Use only responses that the storage controller gave after this time. */
  readonly sinceMs: number;
}

/**
 * The request that asks the storage controller whether the timeline was deleted; undefined if there is no need to ask. The request is sent
 * before missing replicas raise an alarm. The safekeepers' responses are not enough, because safekeepers forget deletions. For a timeline
 * without generations, the controller does not even tell the safekeepers of a deletion.
 */
export function deletionQuery(
  reads: Observation,
  past: Past,
  { nowMs, gracePeriodMs }: Grace,
): DeletionQuery | undefined {
  const { holders, deletedOn, isConfigured } = past.memberFacts;
  const lacking = [...reads.values()].flatMap(({ id, answer }) => (answer.kind === 'NotFound' ? [id] : []));
  const left = answersOf(reads);
  const hasNoMajority = left.length < Math.min(lacking.length, USUAL_MEMBER_COUNT);
  const isNewLoss = lacking.some((id) => holders.includes(id) && !past.losses.has(id));
  const isIdle = !isConfigured && left.length > 0 && left.every(({ status }) => status.computes === 0);
  if (deletedOn.length > 0 || !(hasNoMajority || (isIdle && isNewLoss))) return undefined;
  const sinceMs = Math.min(nowMs, firstLossMs(past));
  // Ask the storage controller only about a timeline that has existed for some time. The controller does not list a timeline that is still
  // being created, so a new timeline would look deleted.
  const isOld =
    lacking.some((id) => holders.includes(id)) ||
    (past.wasSeen && nowMs - sinceMs >= gracePeriodMs) ||
    past.isInherited;
  return isOld ? { lacking, holder: left[0]?.id, sinceMs } : undefined;
}

function firstLossMs({ losses }: Past): number {
  return Math.min(...[...losses.values()].map(({ sinceMs }) => sinceMs));
}
