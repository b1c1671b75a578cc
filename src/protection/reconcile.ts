import type { SafekeeperClusterStatus } from '../api/cluster-status.ts';
import type { Maintenance } from '../api/maintenance.ts';
import { withOutages } from '../api/outage-messages.ts';
import { parseClusterSpec } from '../api/parse.ts';
import { podMarks, PROTECTED } from '../api/protection.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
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
import { releasePods } from './disruptions/marks.ts';
import type { Hold } from './disruptions/may-go.ts';
import { protectedCondition } from './findings/finding.ts';
import { PODS } from './pods/pod.ts';
import type { ScannedCluster } from './scanned-cluster.ts';
import { register, registeredClusters } from './webhook/registration.ts';

export interface ProtectionOptions extends Omit<ClusterProtectionOptions, 'requestReconcile'> {
  /** Undefined for all namespaces. */
  readonly namespace: string | undefined;
  readonly clusters: Pick<Store<SafekeeperCluster>, 'get'>;
  readonly scanned: (key: ObjectKey) => ScannedCluster | undefined;
  readonly enqueue: Readonly<Record<'protection' | 'status', (key: ObjectKey) => void>>;
}

interface Entry {
  readonly uid: string | undefined;
  readonly protection: ClusterProtection;
  /** The last one that the cluster controller built. */
  status: SafekeeperClusterStatus;
  outcome?: Outcome & { readonly generation: number | undefined };
}

/** The key for what clusters left behind that were deleted while no operator ran. */
export const LEFTOVERS = objectKey({ name: 'leftovers' });

const ACTIVE_INTERVAL_MS = 2_000;
const IDLE_INTERVAL_MS = 10_000;

/** Reconciles the pods of SafekeeperClusters, beside their scans: a safekeeper that hangs delays no budget or roster. */
export class ProtectionReconciler {
  private readonly options: ProtectionOptions;
  private readonly entries = new Map<ObjectKey, Entry>();

  constructor(options: ProtectionOptions) {
    this.options = options;
  }

  /** Takes a status of the cluster controller, and returns it with the parts that are decided here. */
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
            [protectedCondition(outcome.protection)],
            outcome.generation,
            this.options.clock.wallTimeMs(),
          );
    return {
      ...status,
      maintenance: status.maintenance === undefined ? undefined : { ...withHold(status.maintenance, hold), budget },
      message: withOutages(status.message, object.metadata.namespace, outcome?.protection ?? protection),
      protection: outcome?.protection ?? protection,
      internal: internalOf(status, outcome ?? object.status),
      conditions: [...(status.conditions ?? []), ...own],
    };
  };

  readonly reconcile = async (key: ObjectKey, signal: AbortSignal): Promise<ReconcileResult> => {
    if (key === LEFTOVERS) return await this.findLeftovers(signal);
    const { clusters, scanned, enqueue } = this.options;
    const [object, entry] = [clusters.get(key), this.entries.get(key)];
    const spec = parseClusterSpec(object);
    const isDuplicate = findCondition(entry?.status.conditions, 'Ready')?.reason === 'Duplicate';
    if (object === undefined || object.metadata.deletionTimestamp !== undefined || !spec.ok || isDuplicate)
      return await this.release(key, signal);
    // The cluster's first status enqueues it.
    if (entry === undefined || entry.uid !== object.metadata.uid) return { kind: 'Done' };
    const status = {
      ...entry.status,
      protection: entry.outcome?.protection ?? object.status?.protection,
      internal: internalOf(entry.status, entry.outcome ?? object.status),
    };
    const found = await entry.protection.reconcile({ ...object, status }, spec.value, scanned(key), signal);
    const before = entry.outcome;
    entry.outcome = { ...found, generation: object.metadata.generation };
    if (!semanticEqual(before, entry.outcome)) enqueue.status(key);
    return { kind: 'RequeueAfter', delayMs: found.isActive ? ACTIVE_INTERVAL_MS : IDLE_INTERVAL_MS };
  };

  private remember(object: SafekeeperCluster, status: SafekeeperClusterStatus): Entry {
    const { enqueue } = this.options;
    const [key, { uid }] = [keyOf(object), object.metadata];
    let entry = this.entries.get(key);
    if (entry === undefined || entry.uid !== uid) {
      const protection = new ClusterProtection({ ...this.options, requestReconcile: () => enqueue.protection(key) });
      entry = { uid, status, protection };
      this.entries.set(key, entry);
    }
    if (entry.outcome === undefined || !semanticEqual(inputsOf(entry.status), inputsOf(status)))
      enqueue.protection(key);
    entry.status = status;
    return entry;
  }

  private async release(key: ObjectKey, signal: AbortSignal): Promise<ReconcileResult> {
    const { client, webhook } = this.options;
    const { namespace = '', name } = nameOf(key);
    this.entries.delete(key);
    if (webhook !== undefined)
      await register(client, webhook, { namespace, name }, {}, signal).catch(unlessNotInstalled);
    await releasePods(client, { namespace, name }, [], signal).catch(unlessNotInstalled);
    return { kind: 'Done' };
  }

  private async findLeftovers(signal: AbortSignal): Promise<ReconcileResult> {
    const { client, webhook, namespace, enqueue } = this.options;
    const selection = { ...(namespace === undefined ? {} : { namespace }), labelSelector: podMarks.guarded };
    const guarded = await client.list(PODS, selection, undefined, signal).catch(unlessNotInstalled);
    const registered =
      webhook === undefined ? undefined : await registeredClusters(client, webhook, signal).catch(unlessNotInstalled);
    const owners = guarded?.items.map(({ metadata }) => ({
      ...metadata,
      name: metadata.labels?.[podMarks.guarded] ?? '',
    }));
    for (const cluster of [...(owners ?? []), ...(registered ?? [])])
      if (namespace === undefined || cluster.namespace === namespace) enqueue.protection(objectKey(cluster));
    return { kind: 'Done' };
  }
}

/** The status says yes only after the budget does. */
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

/** Whether the parts of a status that are decided here differ. */
export function hasProtectionChanged(before: SafekeeperClusterStatus, after: SafekeeperClusterStatus): boolean {
  const partsOf = ({ protection, internal, conditions }: SafekeeperClusterStatus) => [
    protection,
    ownInternal(internal),
    findCondition(conditions, PROTECTED),
  ];
  return !semanticEqual(partsOf(before), partsOf(after));
}

/** Without the permission or the object there is nothing to clean up. */
function unlessNotInstalled(error: unknown): undefined {
  if (isApiError(error, 'Forbidden') || isApiError(error, 'NotFound')) return undefined;
  throw error;
}
