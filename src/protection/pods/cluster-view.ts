import type { ClusterSpec } from '../../api/cluster-spec.ts';
import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { toSafekeeperId } from '../../api/fields.ts';
import type { OrderedDisk } from '../../api/outages.ts';
import { type Identity, podMarks, type Withheld } from '../../api/protection.ts';
import { remembered } from '../../base/remembered.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { identify } from './identities.ts';
import { findRestore, readsRoster } from './layout.ts';
import { isReady, isTerminating, isUnready, type Pod, restartsOf } from './pod.ts';

/** A cluster's spec, status and pods. All decisions about the pods are based on these facts. */
export interface ClusterView {
  readonly name: string;
  readonly namespace: string;
  /** The UID of the SafekeeperCluster. Absent for a cluster that `check` only proposes. */
  readonly uid?: string | undefined;
  readonly spec: ClusterSpec;
  readonly status: SafekeeperClusterStatus;
  readonly identities: readonly Identity[];
  readonly pods: readonly Pod[];
  /** The last decision for a new volume that a person has made with `repair --new-disk`, however old that decision is. */
  readonly orderedDisk?: OrderedDisk | undefined;
}

/**
 * The id that the pod's safekeeper has reported. If the safekeeper has not responded yet, the id is derived from the pod's command line,
 * claim or name. The result is cached, because each pod's roster needs the ids of all pods.
 */
export const idOf = remembered(
  (view: ClusterView, pod: Pod) => entryOf(view, pod)?.id ?? identify(pod, view.identities),
);

/** The status of the safekeeper that has responded from this pod. */
export function entryOf({ status }: ClusterView, { metadata }: Pod) {
  return status.safekeepers?.find(({ podUid }) => podUid !== undefined && podUid === metadata.uid);
}

export function isReplaced({ spec }: ClusterView, id: number | undefined): boolean {
  return id !== undefined && spec.replace.has(toSafekeeperId(id));
}

export function isWithheldFrom(withheld: Withheld | undefined, id: number | undefined): boolean {
  return withheld !== undefined && (withheld.safekeepers?.some((each) => each === id) ?? true);
}

/** Whether the operator needs the permission to change this cluster's pods. */
export function needsPermission({ spec: { protection }, pods }: ClusterView): boolean {
  return protection?.injectRestore === true || protection?.guardRollouts === true || pods.some(readsRoster);
}

/**
 * The ids of the safekeepers that timelines depend on. That is all safekeepers, except:
 * - One that does not respond, and that a person has replaced (`spec.replace`) or declared gone for good (`rescue --gone`).
 * - In a cluster of more than three safekeepers, one that has no replicas and has not lost any.
 */
export function neededIds(view: ClusterView): number[] {
  const { safekeepers = [] } = view.status;
  const hasSpares = safekeepers.length > USUAL_MEMBER_COUNT;
  const isNeeded = (id: number) => {
    const { reachable = false, timelines, lost = 0 } = safekeepers.find((each) => each.id === id) ?? {};
    const isGone = isReplaced(view, id) || view.status.maintenance?.gone?.includes(id) === true;
    return !(isGone && !reachable) && !(hasSpares && timelines === 0 && lost === 0);
  };
  // Also include the new safekeepers that `spec.replace` names as replacements. Until such a safekeeper first responds, it appears neither
  // in `identities` nor in `status.safekeepers`.
  const successors = [...view.spec.replace.values()].map(Number);
  return [...new Set([...[...view.identities, ...safekeepers].map(({ id }) => id), ...successors])].filter(isNeeded);
}

/** Whether the pod is ready and not terminating, and its current process has responded to the last scan. */
export function isServing(view: ClusterView, pod: Pod): boolean {
  const entry = entryOf(view, pod);
  return (
    entry?.reachable === true && (entry.podRestarts ?? 0) === restartsOf(pod) && !isUnready(pod) && !isTerminating(pod)
  );
}

/** Whether the pod is *verified*: its safekeeper has all its replicas now, and each compute streams to it. */
export function isVerified(view: ClusterView, pod: Pod): boolean {
  return isServing(view, pod) && entryOf(view, pod)?.verified === true;
}

/**
 * Whether the pod has the label `verified`, and has not restarted since it got that label. The label means that the safekeeper was seen
 * with all its replicas.
 */
export function wasVerified(view: ClusterView, pod: Pod): boolean {
  const restarts = Number(pod.metadata.annotations?.[podMarks.verifiedAfter] ?? 0);
  return isLabelled(view, pod, 'verified') && restarts === restartsOf(pod);
}

/**
 * Whether the pod is not ready, and no timeline depends on its safekeeper. The PodDisruptionBudget's `minAvailable` leaves such a pod out.
 * Otherwise this unneeded pod would use up the one disruption that the budget allows, and block all evictions.
 */
export function isUnreadySpare(view: ClusterView, pod: Pod): boolean {
  const id = idOf(view, pod);
  return id !== undefined && !isReady(pod) && !neededIds(view).includes(id);
}

export function isLabelled({ name }: ClusterView, pod: Pod, mark: 'verified' | 'guarded'): boolean {
  return pod.metadata.labels?.[podMarks[mark]] === name;
}

/** The new pod of safekeeper `id`, which has replaced the pod with the UID `uid`. Undefined if there is none yet. */
export function podAfter(view: ClusterView, id: number | undefined, uid: string | undefined): Pod | undefined {
  return view.pods.find(
    (pod) => id !== undefined && idOf(view, pod) === id && pod.metadata.uid !== uid && !isTerminating(pod),
  );
}

/**
 * Whether the cluster is new: nothing suggests that it ever had a timeline. One such hint is an unidentified pod without `restore`, because
 * that pod may have run, and had timelines, before the SafekeeperCluster was created.
 */
export function isNewCluster(view: ClusterView): boolean {
  const { status, identities, pods } = view;
  return (
    (status.timelines?.total ?? 0) + (status.missing?.count ?? 0) === 0 &&
    identities.every(({ hadTimelines }) => hadTimelines === false) &&
    pods.every((pod) => findRestore(pod) !== undefined || identities.some(({ id }) => id === idOf(view, pod)))
  );
}

/**
 * The distinct member lists, such as [1, 2, 3], of the timelines that have no membership configuration.
 *
 * If no such list is known, the result is a guess: the current safekeepers that have had timelines, provided that there are exactly three.
 */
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
