import { isMadeByInventory } from '../../api/names.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import type { Plan } from '../../domain/recovery/plan.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import type { Replica } from '../../domain/replicas/replica-state.ts';
import { isOurs } from './objects.ts';
import type { ReconcileContext } from './steps.ts';

// Timelines that safekeepers lack although nothing was lost: new ones, deleted ones and wrong ids.

type Blocked = Extract<Plan, { kind: 'Blocked' }>;

/**
 * Replaces a lost quorum for a timeline that was never seen on the safekeepers that lack it: the id may be wrong, or the
 * timeline is just being created. Undefined for a real loss.
 */
export function outcomeIfNeverComplete(context: ReconcileContext, { reason }: Blocked): Outcome | undefined {
  const { record, timeline, object, settings, clock } = context;
  const {
    memberFacts: { holders, hollow, damaged },
    losses,
    isInherited,
  } = record;
  const wasThere =
    isInherited || [...losses.keys()].some((id) => holders.includes(id)) || hollow.length + damaged.length > 0;
  if ((reason !== 'QuorumLost' && reason !== 'AllReplicasLost') || wasThere) return undefined;
  if (reason === 'AllReplicasLost' && !isNamed(context)) {
    // The inventory creates objects only for timelines that a safekeeper has listed.
    if (record.wasSeen || isMadeByInventory(object?.metadata.labels)) return undefined;
    const message = `No safekeeper has timeline ${timeline.timelineId} of tenant ${timeline.tenantId}, and none was ever seen to have it. Check both ids. If one is mistyped, create the object again.`;
    return { kind: 'Problem', reason: 'TimelineNotFound', message, remedy: 'DeleteObject' };
  }
  const sinceMs = Math.min(...[...losses.values()].map((loss) => loss.sinceMs));
  return clock.monotonicMs() - sinceMs < settings.gracePeriodMs ? { kind: 'Observing' } : undefined;
}

/**
 * Replaces the warning while a timeline that was deleted on purpose disappears: branches come and go all the time. Undefined
 * when a replica is left over, or a person has to delete the object.
 */
export function beingDeleted(
  context: ReconcileContext,
  { reason }: Blocked,
  replicas: readonly Replica[],
): Outcome | undefined {
  const { cluster, record, object, status, tracking, settings, clock } = context;
  const { deletedOn } = record.memberFacts;
  const isRemoved = object === undefined || (isOurs(object, cluster) && cluster.spec.inventory.prune);
  if (reason !== 'TimelineDeleted' || deletedOn.length === 0 || !isRemoved) return undefined;
  if (replicas.every((replica) => replica.status === undefined)) return { kind: 'Deleting' };
  const ready = (record.verdict ?? status).conditions?.find(({ type }) => type === 'Ready');
  if (ready?.status === 'False' && ready.reason === reason) return undefined;
  // One safekeeper may have deleted by mistake what the others still have.
  const sinceMs = Math.min(...deletedOn.map((id) => tracking.memory.since.get(id)?.sinceMs ?? 0));
  return clock.monotonicMs() - sinceMs < settings.gracePeriodMs ? { kind: 'Deleting' } : undefined;
}

/**
 * Whether nothing is left to remember: no safekeeper has the timeline, and it was deleted, or has no object and never was on
 * one of today's safekeepers. A timeline that is missing for other reasons is an alarm.
 */
export function isGone(context: ReconcileContext, { plan, replicas }: Planned): boolean {
  const { cluster, record, object } = context;
  if (replicas.some(({ status }) => status !== undefined) || isNamed(context)) return false;
  const { holders } = record.memberFacts;
  const isListedNowhere =
    cluster.memberIds !== undefined &&
    cluster.expected.length > 0 &&
    cluster.expected.every(({ timelines }) => timelines?.has(record.name.key) === false);
  const mayHaveIt = ({ id, state }: Replica) =>
    state !== 'Lost' && state !== 'Deleted' && cluster.expected.some((view) => view.id === id);
  if (!isListedNowhere || replicas.some(mayHaveIt)) return false;
  const isOfOthers =
    record.memberFacts.replaced.length === 0 &&
    (holders.length === 0 ? !record.isInherited : holders.every((id) => !cluster.safekeepers.has(id)));
  return (plan.kind === 'Blocked' && plan.reason === 'TimelineDeleted') || (object === undefined && isOfOthers);
}

/** Whether the storage controller lists the timeline for a safekeeper. */
export function isNamed({ cluster: { safekeepers, ownership }, record }: ReconcileContext): boolean {
  return [...safekeepers.keys()].some((id) => ownership?.lastListOf(id)?.has(record.name.key) === true);
}
