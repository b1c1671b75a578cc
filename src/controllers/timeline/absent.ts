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
    // Look for proof that a safekeeper once had this timeline, which rules out a mistyped id in the SafekeeperTimeline. Either is enough:
    // - The operator created the SafekeeperTimeline itself.
    // - A pod reports a seal for this timeline id. A seal's report lacks the tenant id, so it counts only if no pageserver is configured. A
    //   pageserver can confirm both ids.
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
 * Whether the timeline was once on the safekeepers, although the operator has no memory of seeing it there. That happens if the
 * SafekeeperTimeline of a lost timeline is deleted and applied again. Either of these counts as proof:
 * - A rescue of the timeline is under way.
 * - The pageserver has the timeline, and a pod reports a seal for it (the placeholder that `restore` leaves for a missing replica). The
 *   pageserver alone proves nothing, because it also has timelines on which no compute has run yet.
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
