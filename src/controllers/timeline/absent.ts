import { isMadeByInventory } from '../../api/names.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import { isDisappearing, judgeNeverComplete, mayForget } from '../../domain/members/absence.ts';
import type { Plan } from '../../domain/recovery/plan.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import type { Replica } from '../../domain/replicas/replica-state.ts';
import { isUnderWay } from '../../domain/rescue/rescue.ts';
import { sealsLeftIn } from '../access/discovery/lift-seals.ts';
import { isOurs } from './objects.ts';
import type { ReconcileContext } from './steps.ts';

// Collects the input for the rules in domain/members/absence.ts.

/**
 * A timeline can look lost although nothing was lost. The timeline may be new or deleted, or its SafekeeperTimeline may have a mistyped id.
 * In these cases the function returns an outcome to report in place of the loss that `plan` describes. Otherwise it returns undefined.
 */
export function outcomeIfAbsent(
  context: ReconcileContext,
  plan: Extract<Plan, { kind: 'Blocked' }>,
  replicas: readonly Replica[],
): Outcome | undefined {
  const { cluster, record, timeline, object, status, tracking, settings, clock } = context;
  const grace = { nowMs: clock.monotonicMs(), gracePeriodMs: settings.gracePeriodMs };
  if (plan.reason !== 'TimelineDeleted') {
    // A timeline that no safekeeper has may just be a mistyped id in the SafekeeperTimeline. The id is right if the operator created that
    // object itself, or if a pod reports a seal for the timeline. A seal's report lacks the tenant id, so rely on it only if there is no
    // pageserver, which could confirm both ids.
    const wasListed =
      isMadeByInventory(object?.metadata.labels) || (cluster.pageservers === undefined && isSealed(context));
    const exists = isNamed(context) || cluster.pageservers?.positions.ingested(timeline) !== undefined;
    return judgeNeverComplete(plan, record, { timeline, isNamed: exists, wasListed }, grace);
  }
  const { deletedOn } = record.memberFacts;
  // A deleted timeline needs no warning if the operator will remove its SafekeeperTimeline. If a person has to remove that object, report
  // the deletion, so that the person finds out.
  const isPruned = object === undefined || (isOurs(object, cluster) && cluster.spec.inventory.prune);
  if (deletedOn.length === 0 || !isPruned) return undefined;
  const ready = (record.verdict ?? status).conditions?.find(({ type }) => type === 'Ready');
  const deletion = {
    sinceMs: Math.min(...deletedOn.map((id) => tracking.memory.since.get(id)?.sinceMs ?? 0)),
    isWarned: ready?.status === 'False' && ready.reason === plan.reason,
  };
  return isDisappearing(replicas, deletion, grace) ? { kind: 'Deleting' } : undefined;
}

/**
 * Whether the operator has forgotten that this timeline once had replicas. That happens if somebody deletes the SafekeeperTimeline of a
 * lost timeline and then applies it again. Either of these proves that the timeline had replicas:
 * - A rescue of the timeline is under way.
 * - A pod reports a seal for the timeline, and the pageserver has the timeline. The pageserver alone is no proof, because it also has
 *   timelines on which no compute has run yet.
 */
export function wasForgotten(context: ReconcileContext): boolean {
  const { cluster, record, timeline, rescue } = context;
  if (record.wasSeen) return false;
  return isUnderWay(rescue) || (isSealed(context) && cluster.pageservers?.positions.ingested(timeline) !== undefined);
}

function isSealed({ cluster, timeline }: ReconcileContext): boolean {
  return [...cluster.safekeepers.keys()].some((id) => {
    const pod = cluster.podOf(id);
    return pod !== undefined && sealsLeftIn(pod).includes(timeline.timelineId);
  });
}

export function isGone(context: ReconcileContext, planned: Planned): boolean {
  const { cluster, record, object } = context;
  // A shortcut for the usual case: some safekeeper has the timeline.
  if (planned.replicas.some(({ status }) => status !== undefined)) return false;
  const { expected, memberIds } = cluster;
  return mayForget(planned, record, {
    isNamed: isNamed(context),
    isListedNowhere:
      memberIds !== undefined &&
      expected.length > 0 &&
      expected.every(({ timelines }) => timelines?.has(record.name.key) === false),
    hasObject: object !== undefined,
    safekeepers: [...cluster.safekeepers.keys()],
    expected: expected.map(({ id }) => id),
  });
}

/** Whether the storage controller lists the timeline for a safekeeper. */
export function isNamed({ cluster: { safekeepers, ownership }, record }: ReconcileContext): boolean {
  return [...safekeepers.keys()].some((id) => ownership?.lastListOf(id)?.has(record.name.key) === true);
}
