import { assert } from '../base/assert.ts';
import type { TenantTimelineId } from '../domain/ids.ts';

export const API_GROUP = 'safekeeper.dev';
export const API_VERSION_NAME = 'v1alpha1';
/** Value of `apiVersion`. */
export const API_VERSION = `${API_GROUP}/${API_VERSION_NAME}`;

/** Names of a kind in URLs, objects and for kubectl. */
export interface ResourceNames {
  readonly kind: string;
  readonly listKind: string;
  readonly plural: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
}

export const CLUSTER_NAMES = {
  kind: 'SafekeeperCluster',
  listKind: 'SafekeeperClusterList',
  plural: 'safekeeperclusters',
  singular: 'safekeepercluster',
  shortNames: ['skc'],
  categories: ['safekeepers'],
} as const satisfies ResourceNames;

export const TIMELINE_NAMES = {
  kind: 'SafekeeperTimeline',
  listKind: 'SafekeeperTimelineList',
  plural: 'safekeepertimelines',
  singular: 'safekeepertimeline',
  shortNames: ['skt'],
  categories: ['safekeepers'],
} as const satisfies ResourceNames;

/** API paths of the objects of each kind. */
export const CLUSTER_RESOURCE = resource(CLUSTER_NAMES);
export const TIMELINE_RESOURCE = resource(TIMELINE_NAMES);

/** Annotations by which people control the operator. It never changes them. */
export const annotations = {
  /** On a timeline: id of the proposal to run. */
  approve: 'safekeeper.dev/approve',
  /** On a timeline: id of a proposal to run although WAL may be lost ("A lost quorum" in docs/internals/recovery.md). */
  forceDonor: 'safekeeper.dev/force-donor',
  /** On a timeline: the decision to carry out the plan in its `status.rescue`. */
  rescue: 'safekeeper.dev/rescue',
  /** On a timeline: any new value starts a reconcile at once. */
  reconcileAt: 'safekeeper.dev/reconcile-at',
  /** On a cluster: what `repair --new-disk` has decided, for the webhook and for a second run. */
  newDisk: 'safekeeper.dev/new-disk',
  /** On a StatefulSet or ReplicaSet: any new value makes its controller try at once to create missing pods. */
  retry: 'safekeeper.dev/retry',
  /** On either kind: RFC 3339 time until which the operator changes nothing. */
  pausedUntil: 'safekeeper.dev/paused-until',
} as const;

/** Labels of timelines that the inventory creates. */
export const labels = {
  managedBy: 'app.kubernetes.io/managed-by',
  cluster: 'safekeeper.dev/cluster',
  tenant: 'safekeeper.dev/tenant',
  timeline: 'safekeeper.dev/timeline',
} as const;

/** Value of {@link labels.managedBy}. The inventory may prune only objects with this label. */
export const MANAGED_BY = 'safekeeper-operator';

/** A cluster's name is a label value of its timelines, and label values have at most 63 characters. */
export const CLUSTER_NAME_LENGTH_MAX = 63;

/** Labels of an object that the inventory of the cluster `clusterName` creates. */
export function inventoryLabels(clusterName: string, id: TenantTimelineId): Record<string, string> {
  return {
    [labels.managedBy]: MANAGED_BY,
    [labels.cluster]: clusterName,
    [labels.tenant]: id.tenantId,
    [labels.timeline]: id.timelineId,
  };
}

/** Whether the inventory created an object with these labels. */
export function isMadeByInventory(objectLabels: Readonly<Record<string, string>> | undefined): boolean {
  return objectLabels?.[labels.managedBy] === MANAGED_BY && objectLabels[labels.cluster] !== undefined;
}

/**
 * Name of the object that the inventory creates for a timeline: `<cluster>-<first 8 of tenant>-<timeline>`, at most 105
 * characters. It is stable, so that two scans or two operators create one object. Two tenants with the same first 8
 * digits and the same timeline id share it, so only the object's spec identifies the timeline.
 */
export function timelineObjectName(clusterName: string, id: Readonly<Record<keyof TenantTimelineId, string>>): string {
  assert(clusterName.length <= CLUSTER_NAME_LENGTH_MAX, 'a cluster name fits a label value');
  return `${clusterName}-${id.tenantId.slice(0, 8)}-${id.timelineId}`;
}

function resource({ kind, plural }: ResourceNames) {
  return { group: API_GROUP, version: API_VERSION_NAME, plural, kind, namespaced: true };
}
