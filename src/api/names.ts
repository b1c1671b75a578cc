import { assert } from '../base/assert.ts';
import type { TenantTimelineId } from '../domain/ids.ts';

export const API_GROUP = 'safekeeper.dev';
export const API_VERSION_NAME = 'v1alpha1';
/** Value of `apiVersion`. */
export const API_VERSION = `${API_GROUP}/${API_VERSION_NAME}`;

/** The names of a custom resource kind, as used in URLs, in objects and by kubectl. */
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

/**
 * Annotations that control the operator. People set them, and the operator never changes them. The exception is
 * `retry`, which the operator sets itself.
 */
export const annotations = {
  /** On a timeline: approves the proposed recovery whose id is the annotation's value. */
  approve: 'safekeeper.dev/approve',
  /** On a timeline: allows the proposed recovery with this id, although it may lose WAL ("A lost quorum" in docs/internals/recovery.md). */
  forceDonor: 'safekeeper.dev/force-donor',
  /** On a timeline: a person's decision to carry out the rescue that is planned in the timeline's `status.rescue`. */
  rescue: 'safekeeper.dev/rescue',
  /** On a timeline: any new value starts a reconcile at once. */
  reconcileAt: 'safekeeper.dev/reconcile-at',
  /**
   * On a cluster: the decision of `repair --new-disk` to replace a volume. The webhook reads the decision, and so does a second run of that
   * command.
   */
  newDisk: 'safekeeper.dev/new-disk',
  /** On a StatefulSet or ReplicaSet: any new value makes its controller try at once to create missing pods. */
  retry: 'safekeeper.dev/retry',
  /** On a cluster or a timeline: the RFC 3339 time until which the operator changes nothing. */
  pausedUntil: 'safekeeper.dev/paused-until',
} as const;

/** Labels of the SafekeeperTimelines that the operator creates for the timelines that it finds (see `spec.inventory`). */
export const labels = {
  managedBy: 'app.kubernetes.io/managed-by',
  cluster: 'safekeeper.dev/cluster',
  tenant: 'safekeeper.dev/tenant',
  timeline: 'safekeeper.dev/timeline',
} as const;

/** Value of {@link labels.managedBy}. The operator removes a SafekeeperTimeline only if it has this label. */
export const MANAGED_BY = 'safekeeper-operator';

/** A cluster's name is used as a label value on its SafekeeperTimelines, and label values have at most 63 characters. */
export const CLUSTER_NAME_LENGTH_MAX = 63;

/** The labels of a SafekeeperTimeline that the operator creates for the cluster `clusterName`. */
export function inventoryLabels(clusterName: string, id: TenantTimelineId): Record<string, string> {
  return {
    [labels.managedBy]: MANAGED_BY,
    [labels.cluster]: clusterName,
    [labels.tenant]: id.tenantId,
    [labels.timeline]: id.timelineId,
  };
}

/** Whether these labels show that the operator, and not a person, has created the SafekeeperTimeline. */
export function isMadeByInventory(objectLabels: Readonly<Record<string, string>> | undefined): boolean {
  return objectLabels?.[labels.managedBy] === MANAGED_BY && objectLabels[labels.cluster] !== undefined;
}

/**
 * The name of the SafekeeperTimeline that the operator creates for a timeline: `<cluster>-<first 8 digits of tenant>-<timeline>`, at most
 * 105 characters. A timeline always gets the same name, so two scans or two operators cannot create two objects for it. But two timelines
 * get the same name if they have the same id and their tenants' ids begin with the same 8 digits. So only the object's spec identifies the
 * timeline.
 */
export function timelineObjectName(clusterName: string, id: Readonly<Record<keyof TenantTimelineId, string>>): string {
  assert(clusterName.length <= CLUSTER_NAME_LENGTH_MAX, 'a cluster name fits a label value');
  return `${clusterName}-${id.tenantId.slice(0, 8)}-${id.timelineId}`;
}

function resource({ kind, plural }: ResourceNames) {
  return { group: API_GROUP, version: API_VERSION_NAME, plural, kind, namespaced: true };
}
