import type { SafekeeperClusterStatus } from '../api/cluster-status.ts';
import type { Maintenance } from '../api/maintenance.ts';
import { withOutages } from '../api/outage-messages.ts';
import { parseClusterSpec } from '../api/parse.ts';
import { podMarks, PROTECTED } from '../api/protection.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { limits } from '../base/limits.ts';
import { isApiError } from '../kube/api-error.ts';
import { keyOf, nameOf, type ObjectKey, objectKey } from '../kube/object.ts';
import type { ReconcileResult } from '../kube/queue/controller.ts';
import { claimConditions, findCondition } from '../kube/reporting/conditions.ts';
import { semanticEqual } from '../base/semantic-equal.ts';
import type { Store } from '../kube/watching/store.ts';
import {
  ClusterProtection,
  type ClusterProtectionOptions,
  type Outcome,
  ownInternal,
  UNREAD,
} from './cluster-protection.ts';
import { clustersWithBudget, removeBudget } from './disruptions/budget.ts';
import { releasePods } from './disruptions/marks.ts';
import type { Hold } from './disruptions/may-go.ts';
import { protectedCondition } from './findings/finding.ts';
import { PODS } from './pods/pod.ts';
import type { ScannedCluster } from './scanned-cluster.ts';
import { RESCUE_STEP_MS, RESYNC_MS, STEP_MS } from './wake-ups.ts';
import { unregister } from './new-pods/registrar.ts';
import { registeredClusters } from './webhook/registration.ts';

export interface ProtectionOptions
  extends Omit<ClusterProtectionOptions, 'requestReconcile' | 'noteChange' | 'watchSlots'> {
  /** The namespace that the operator watches; undefined if it watches all. */
  readonly namespace: string | undefined;
  readonly clusters: Pick<Store<SafekeeperCluster>, 'get'>;
  readonly scanned: (key: ObjectKey) => ScannedCluster | undefined;
  readonly enqueue: {
    readonly protection: (key: ObjectKey, delayMs?: number) => void;
    readonly status: (key: ObjectKey) => void;
  };
}

interface Entry {
  readonly uid: string | undefined;
  readonly protection: ClusterProtection;
  /** Aborting this ends the cluster's background work: its watches, its dry runs and its requests to safekeepers. */
  readonly closed: AbortController;
  /** Monotonic time at which the cluster's last reconcile began. */
  reconciledAtMs: number;
  /** When a change triggers a reconcile, that reconcile starts no sooner than this long after the previous reconcile started. */
  stepMs: number;
  /** The last status that the cluster controller built. */
  status: SafekeeperClusterStatus;
  outcome?: Outcome & { readonly generation: number | undefined };
}

/** The key of the reconcile that cleans up after clusters which were deleted while no operator ran. */
export const LEFTOVERS = objectKey({ name: 'leftovers' });

/**
 * Reconciles the pods of SafekeeperClusters. It runs independently of the scans of safekeepers, so that a safekeeper
 * that hangs does not delay updates of the PodDisruptionBudget or of the pods' annotations.
 */
export class ProtectionReconciler {
  private readonly options: ProtectionOptions;
  private readonly entries = new Map<ObjectKey, Entry>();
  private readonly watchSlots = { free: limits.kubeOptionalWatchesMax };

  constructor(options: ProtectionOptions) {
    this.options = options;
  }

  /** Takes a status that the cluster controller has built, and fills in the fields that this controller owns, such as `protection`. */
  readonly complete = (object: SafekeeperCluster, status: SafekeeperClusterStatus): SafekeeperClusterStatus => {
    const { outcome } = this.remember(object, status);
    const { conditions = [], protection, maintenance } = object.status ?? {};
    const { budget } = outcome ?? maintenance ?? {};
    const wasFree = maintenance?.allowed === true || object.spec?.discovery === undefined;
    const hold = outcome === undefined && !wasFree ? UNREAD : outcome?.hold;
    const own =
      outcome === undefined
        ? conditions.filter(({ type }) => type === PROTECTED)
        : claimConditions(
            conditions,
            [protectedCondition(outcome.protection, object.metadata)],
            outcome.generation,
            this.options.clock.wallTimeMs(),
          );
    return {
      ...status,
      maintenance: status.maintenance === undefined ? undefined : { ...withHold(status.maintenance, hold), budget },
      message: withOutages(
        status.message,
        { namespace: object.metadata.namespace, cluster: object.metadata.name },
        outcome?.protection ?? protection,
      ),
      protection: outcome?.protection ?? protection,
      internal: internalOf(status, outcome ?? object.status),
      conditions: [...(status.conditions ?? []), ...own],
    };
  };

  /** Requests a reconcile because something has changed. It starts no sooner than `stepMs` after the previous reconcile began. */
  noteChange(key: ObjectKey): void {
    const { enqueue, clock } = this.options;
    const entry = this.entries.get(key);
    if (entry !== undefined) enqueue.protection(key, entry.reconciledAtMs + entry.stepMs - clock.monotonicMs());
  }

  readonly reconcile = async (key: ObjectKey, signal: AbortSignal): Promise<ReconcileResult> => {
    if (key === LEFTOVERS) return await this.findLeftovers(signal);
    const { clusters, scanned, enqueue, clock } = this.options;
    const [object, entry] = [clusters.get(key), this.entries.get(key)];
    const spec = parseClusterSpec(object);
    const isDuplicate = findCondition(entry?.status.conditions, 'Ready')?.reason === 'Duplicate';
    if (object === undefined || object.metadata.deletionTimestamp !== undefined)
      return await this.release(key, true, signal);
    if (!spec.ok || isDuplicate) return await this.release(key, false, signal);
    // Nothing to do yet. This reconcile is requested again when the cluster controller has built the cluster's first
    // status.
    if (entry === undefined || entry.uid !== object.metadata.uid) return { kind: 'Done' };
    const status = {
      ...entry.status,
      protection: entry.outcome?.protection ?? object.status?.protection,
      internal: internalOf(entry.status, entry.outcome ?? object.status),
    };
    entry.reconciledAtMs = clock.monotonicMs();
    const found = await entry.protection.reconcile({ ...object, status }, spec.value, scanned(key), signal);
    // Reconcile more often during a rescue. But scale the interval with the duration of this reconcile, so that the slow reconciles of a
    // large cluster do not take CPU time away from the rescue.
    const rescueStepMs = Math.max(RESCUE_STEP_MS, 4 * (clock.monotonicMs() - entry.reconciledAtMs));
    entry.stepMs = scanned(key)?.isRescuing() === true ? Math.min(STEP_MS, rescueStepMs) : STEP_MS;
    const before = entry.outcome;
    entry.outcome = { ...found, generation: object.metadata.generation };
    if (!semanticEqual(before, entry.outcome)) {
      enqueue.status(key);
      // This reconcile has changed the status, so reconcile again: the next step may have been waiting for that change.
      this.noteChange(key);
    }
    return { kind: 'RequeueAfter', delayMs: RESYNC_MS };
  };

  private remember(object: SafekeeperCluster, status: SafekeeperClusterStatus): Entry {
    const { enqueue } = this.options;
    const [key, { uid }] = [keyOf(object), object.metadata];
    let entry = this.entries.get(key);
    if (entry === undefined || entry.uid !== uid) {
      entry?.closed.abort();
      const closed = new AbortController();
      const protection = new ClusterProtection({
        ...this.options,
        stop: AbortSignal.any([this.options.stop, closed.signal]),
        watchSlots: this.watchSlots,
        requestReconcile: (delayMs = 0) => enqueue.protection(key, Math.min(Math.ceil(delayMs), RESYNC_MS)),
        noteChange: () => this.noteChange(key),
      });
      entry = { uid, status, protection, closed, reconciledAtMs: -Infinity, stepMs: STEP_MS };
      this.entries.set(key, entry);
    }
    if (entry.outcome === undefined || !semanticEqual(inputsOf(entry.status), inputsOf(status)))
      enqueue.protection(key);
    // While evictions are blocked (`hold`), reconcile after every scan of the safekeepers, even if the status is unchanged. The scan may
    // have found something that does not show in the status, but that `restore` must be told through the pods' annotations.
    else if (entry.outcome.hold !== undefined || !semanticEqual(detailsOf(entry.status), detailsOf(status)))
      this.noteChange(key);
    entry.status = status;
    return entry;
  }

  private async release(key: ObjectKey, isGone: boolean, signal: AbortSignal): Promise<ReconcileResult> {
    const { client, webhook } = this.options;
    const { namespace = '', name } = nameOf(key);
    this.entries.get(key)?.closed.abort();
    this.entries.delete(key);
    if (webhook !== undefined) await unregister(client, webhook, { namespace, name }, signal).catch(unlessNotInstalled);
    if (isGone) await removeBudget(client, { namespace, name }, signal).catch(unlessNotInstalled);
    await releasePods(client, { namespace, name }, [], signal).catch(unlessNotInstalled);
    return { kind: 'Done' };
  }

  private async findLeftovers(signal: AbortSignal): Promise<ReconcileResult> {
    const { client, webhook, namespace, enqueue } = this.options;
    const selection = { ...(namespace === undefined ? {} : { namespace }), labelSelector: podMarks.guarded };
    const guarded = await client.list(PODS, selection, undefined, signal).catch(unlessNotInstalled);
    const registered =
      webhook === undefined ? undefined : await registeredClusters(client, webhook, signal).catch(unlessNotInstalled);
    const budgeted = await clustersWithBudget(client, namespace, signal).catch(unlessNotInstalled);
    const owners = guarded?.items.map(({ metadata }) => ({
      ...metadata,
      name: metadata.labels?.[podMarks.guarded] ?? '',
    }));
    for (const cluster of [...(owners ?? []), ...(registered ?? []), ...(budgeted ?? [])])
      if (namespace === undefined || cluster.namespace === namespace) enqueue.protection(objectKey(cluster));
    return { kind: 'Done' };
  }
}

/**
 * Sets `status.maintenance.allowed` to false while the PodDisruptionBudget would refuse an eviction, even if the timelines could spare a
 * safekeeper.
 */
function withHold(ofTimelines: Maintenance, hold: Hold | undefined): Maintenance {
  return ofTimelines.allowed && hold !== undefined ? { ...ofTimelines, ...hold, allowed: false } : ofTimelines;
}

function internalOf(
  { internal }: SafekeeperClusterStatus,
  decided: Pick<SafekeeperClusterStatus, 'internal'> | undefined,
): SafekeeperClusterStatus['internal'] {
  const own = ownInternal(decided?.internal);
  return semanticEqual(own, {}) ? internal : { ...internal, ...own };
}

function inputsOf({ state, observedGeneration, maintenance, safekeepers }: SafekeeperClusterStatus): unknown {
  return [state, observedGeneration, maintenance, safekeepers?.map((each) => ({ ...each, lastSeen: undefined }))];
}

function detailsOf({ conditions, timelines, missing }: SafekeeperClusterStatus): unknown {
  return [conditions, timelines, missing];
}

/** Whether two statuses differ in the fields that the protection controller owns. */
export function hasProtectionChanged(before: SafekeeperClusterStatus, after: SafekeeperClusterStatus): boolean {
  const partsOf = ({ protection, internal, conditions }: SafekeeperClusterStatus) => [
    protection,
    ownInternal(internal),
    findCondition(conditions, PROTECTED),
  ];
  return !semanticEqual(partsOf(before), partsOf(after));
}

/** Ignores `Forbidden` and `NotFound`: without the permission or the object there is nothing to clean up. */
function unlessNotInstalled(error: unknown): undefined {
  if (isApiError(error, 'Forbidden') || isApiError(error, 'NotFound')) return undefined;
  throw error;
}
