import type { ClusterSpec } from '../../api/cluster-spec.ts';
import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { toSafekeeperId } from '../../api/fields.ts';
import type { Identity } from '../../api/protection.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { identify } from './identities.ts';
import { findRestore } from './layout.ts';
import type { Pod } from './pod.ts';

/** What all decisions about a cluster's pods are based on. */
export interface ClusterView {
  readonly name: string;
  readonly namespace: string;
  readonly spec: ClusterSpec;
  readonly status: SafekeeperClusterStatus;
  readonly identities: readonly Identity[];
  readonly pods: readonly Pod[];
}

const knownIds = new WeakMap<ClusterView, Map<Pod, number | undefined>>();

/** The id with which the pod has responded, or will. */
export function idOf(view: ClusterView, pod: Pod): number | undefined {
  // Each roster names all pods.
  const ids = knownIds.get(view) ?? new Map<Pod, number | undefined>();
  knownIds.set(view, ids);
  if (!ids.has(pod)) ids.set(pod, entryOf(view, pod)?.id ?? identify(pod, view.identities));
  return ids.get(pod);
}

/** The status of the safekeeper that has responded from this pod. */
export function entryOf({ status }: ClusterView, { metadata }: Pod) {
  return status.safekeepers?.find(({ podUid }) => podUid !== undefined && podUid === metadata.uid);
}

export function isReplaced({ spec }: ClusterView, id: number | undefined): boolean {
  return id !== undefined && spec.replace.has(toSafekeeperId(id));
}

/** Whether nothing suggests that there ever was a timeline. A pod without `restore` may be older than the cluster object. */
export function isNewCluster(view: ClusterView): boolean {
  const { status, identities, pods } = view;
  return (
    (status.timelines?.total ?? 0) + (status.missing?.count ?? 0) === 0 &&
    identities.every(({ hadTimelines }) => hadTimelines === false) &&
    pods.every((pod) => findRestore(pod) !== undefined || identities.some(({ id }) => id === idOf(view, pod)))
  );
}

/** The sets of safekeepers that keep timelines without a membership configuration, as far as they are known. */
export function memberSetsOf(view: ClusterView): number[][] {
  const seen = (view.status.records?.groups ?? []).flatMap(({ isConfigured, members = [], membersWhenWhole = [] }) =>
    isConfigured === true || members.length === 0 || membersWhenWhole.length === 0
      ? []
      : [[members.join(), members] as const],
  );
  if (seen.length > 0) return [...new Map(seen).values()].sort((a, b) => a.join().localeCompare(b.join()));
  const holders = view.identities.filter(({ id, hadTimelines }) => hadTimelines === true && !isReplaced(view, id));
  return holders.length === USUAL_MEMBER_COUNT ? [holders.map(({ id }) => id)] : [];
}
