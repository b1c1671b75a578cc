import {
  API_VERSION,
  CLUSTER_NAMES,
  inventoryLabels,
  isMadeByInventory,
  labels,
  TIMELINE_NAMES,
  TIMELINE_RESOURCE,
  timelineObjectName,
} from '../../api/names.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { describeError } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import type { ConditionType, Reason } from '../../domain/conditions/reasons.ts';
import type { TimelineVerdict } from '../../domain/maintenance/timeline-verdict.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { keyOf, nameOf, type ObjectKey } from '../../kube/object.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import type { Reflector } from '../../kube/watching/reflector.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import type { TimelineRecord } from '../state/record.ts';
import type { Judged, ReconcileContext } from './steps.ts';

export interface ObjectsOptions {
  readonly client: Pick<KubeClient, 'create' | 'delete'>;
  readonly cache: Pick<Reflector<SafekeeperTimeline>, 'putOwnCreation'>;
  readonly log: Logger;
}

const KEPT_AFTER_HEALING_MS = 24 * 60 * 60_000;
/** The SafekeeperTimeline of a deleted timeline is removed only after the timeline has been gone for this many scans. */
const CONFIRMING_SCANS = 2;

const ACTIVE: readonly ConditionType[] = ['Reconciling', 'Stalled', 'Paused'];
const ROUTINE: readonly Reason[] = ['GracePeriod', 'Queued', 'Pulling', 'Verifying'];

/** Whether the timeline should have a SafekeeperTimeline object, according to `inventory.timelines`. */
export function wantsObject(cluster: Pick<ClusterRuntime, 'spec' | 'trackings'>, record: TimelineRecord): boolean {
  const { inventory, drain } = cluster.spec;
  const { verdict, memberFacts } = record;
  if (verdict === undefined || inventory.timelines === 'None') return false;
  if (verdict.lostWith !== undefined) return true;
  if (verdict.isObsolete) return verdict.isRemarkable && verdict.having.length > 0;
  const isMoving =
    (memberFacts.replaced.length > 0 && !memberFacts.computeHasList) || memberFacts.members.some((id) => drain.has(id));
  const needsAttention = verdict.isRemarkable && !isPartOfMassLoss(cluster, verdict);
  return needsAttention || isMoving || (inventory.timelines === 'All' && memberFacts.holders.length > 0);
}

/**
 * Whether very many timelines have lost a replica (a *mass loss*), and this timeline's recovery goes as usual. Such a timeline gets no
 * SafekeeperTimeline and no events. For thousands of timelines, writing those would take longer than the recoveries.
 */
export function isPartOfMassLoss(
  { trackings }: Pick<ClusterRuntime, 'trackings'>,
  { conditions }: TimelineVerdict,
): boolean {
  const isRoutine = ({ type, status, reason }: TimelineVerdict['conditions'][number]) =>
    status !== 'True' || !ACTIVE.includes(type) || ROUTINE.includes(reason);
  return trackings.isMassLoss && conditions.every(isRoutine);
}

/** Creates and removes SafekeeperTimelines, as `spec.inventory` asks. A failure here stops no recovery. */
export class InventoryObjects {
  private readonly options: ObjectsOptions;
  private readonly creating = new Set<ObjectKey>();

  constructor(options: ObjectsOptions) {
    this.options = options;
  }

  /**
   * Whether a running reconcile is creating the timeline's object. The watch event for that object then needs no
   * further reconcile.
   */
  isCreating(key: ObjectKey): boolean {
    return this.creating.has(key);
  }

  /**
   * Returns the timeline's SafekeeperTimeline. If the timeline should have such an object but has none, the object is created first. Throws
   * only if the signal is aborted.
   */
  async ensure(context: ReconcileContext, signal: AbortSignal): Promise<SafekeeperTimeline | undefined> {
    const { key, cluster, record, object } = context;
    const { client, cache, log } = this.options;
    if (object !== undefined || !cluster.creations.mayTry || !wantsObject(cluster, record)) return object;
    this.creating.add(key);
    try {
      const created = await client.create(TIMELINE_RESOURCE, newObject(context), signal);
      cache.putOwnCreation(created);
      cluster.timelines.bind(record, created);
      cluster.creations.succeeded();
      return created;
    } catch (error) {
      signal.throwIfAborted();
      if (isApiError(error, 'AlreadyExists')) return undefined;
      if (cluster.creations.mayTry)
        log.warn({ cluster: cluster.key, error: describeError(error) }, 'SafekeeperTimeline objects cannot be created');
      cluster.creations.failed(error);
      return undefined;
    } finally {
      this.creating.delete(key);
    }
  }

  /**
   * Deletes the timeline's SafekeeperTimeline if that object is no longer needed. Nothing is deleted while the cluster is paused, because
   * the operator must then change nothing, and people may be moving disks.
   */
  async prune(context: ReconcileContext, { isGone, waitedMs, outcome }: Judged, signal: AbortSignal): Promise<void> {
    const { cluster, object } = context;
    const { prune, intervalMs } = cluster.spec.inventory;
    if (object === undefined || !prune || cluster.paused !== undefined) return;
    const isOver = isGone
      ? waitedMs >= CONFIRMING_SCANS * intervalMs
      : // Keep the object while its status lists branches whose branch point was lost in a rescue. Until a compute first runs on such a
        // branch, the branch has no SafekeeperTimeline of its own in which people could see the loss.
        outcome.kind === 'Settled' && isPastRetention(context) && context.status.rescue?.lostBranches === undefined;
    if (isOver) await this.remove(object, cluster, signal);
  }

  /**
   * Deletes the SafekeeperTimeline if the operator created it. An object that has changed since this reconcile read it is not deleted, and
   * the next reconcile decides again.
   */
  async remove(object: SafekeeperTimeline, cluster: ClusterRuntime, signal: AbortSignal): Promise<void> {
    const { client, log } = this.options;
    const { namespace, name, uid = '', resourceVersion = '' } = object.metadata;
    if (!isOurs(object, cluster)) return;
    try {
      await client.delete(TIMELINE_RESOURCE, { namespace, name }, { preconditions: { uid, resourceVersion } }, signal);
      log.info({ object: keyOf(object) }, 'Timeline object removed');
    } catch (error) {
      signal.throwIfAborted();
      if (isApiError(error, 'Conflict') || isApiError(error, 'NotFound')) return;
      log.warn({ object: keyOf(object), error: describeError(error) }, 'A SafekeeperTimeline object cannot be removed');
    }
  }
}

/**
 * Whether the operator created the SafekeeperTimeline for this cluster. Both the label and the owner reference are checked, because anybody
 * can copy a label. Backup tools restore objects without owner references. So an object without an owner reference also counts, if it has
 * the name that the operator would have chosen.
 */
export function isOurs(
  { metadata, spec }: SafekeeperTimeline,
  { key, uid }: Pick<ClusterRuntime, 'key' | 'uid'>,
): boolean {
  const { name } = nameOf(key);
  const { ownerReferences: owners = [] } = metadata;
  if (!isMadeByInventory(metadata.labels) || metadata.labels?.[labels.cluster] !== name) return false;
  return owners.length === 0
    ? metadata.name === timelineObjectName(name, spec)
    : owners.some((owner) => owner.uid === uid);
}

/**
 * Whether the SafekeeperTimeline of a healed timeline may be removed now. An object is never removed while it has a person's settings, such
 * as `spec.members` or a pause.
 */
function isPastRetention({ cluster, record, object, status, paused, clock }: ReconcileContext): boolean {
  if (cluster.spec.inventory.timelines !== 'UnderReplicated' || wantsObject(cluster, record)) return false;
  if (object?.spec.members !== undefined || object?.spec.recovery !== undefined || paused !== undefined) return false;
  const ready = findCondition(status.conditions, 'Ready');
  return ready?.status === 'True' && clock.wallTimeMs() - Date.parse(ready.lastTransitionTime) >= KEPT_AFTER_HEALING_MS;
}

function newObject({ cluster: { key, uid }, timeline }: ReconcileContext): SafekeeperTimeline {
  const { namespace = '', name } = nameOf(key);
  const ownerReferences = uid === undefined ? [] : [{ apiVersion: API_VERSION, kind: CLUSTER_NAMES.kind, name, uid }];
  return {
    apiVersion: API_VERSION,
    kind: TIMELINE_NAMES.kind,
    metadata: {
      name: timelineObjectName(name, timeline),
      namespace,
      labels: inventoryLabels(name, timeline),
      ownerReferences,
    },
    spec: { clusterRef: { name }, tenantId: timeline.tenantId, timelineId: timeline.timelineId },
  };
}
