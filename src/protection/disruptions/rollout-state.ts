import { type ClusterView, isLabelled } from '../pods/cluster-view.ts';
import { isReady, ordinalOf, type Pod, readinessChangedAtMs } from '../pods/pod.ts';
import type { Owners, Workload } from '../pods/workloads.ts';

export type RolloutState =
  | 'Current'
  /** The pod is up to date, but has not been ready for `minReadySeconds` yet. */
  | 'Unproven'
  | 'Outdated'
  /** The pod is outdated, but its StatefulSet has the update strategy `OnDelete`, so a person has to restart the pod. */
  | 'OnDelete'
  /** Kubernetes has not yet processed the last change of the pod's StatefulSet or Deployment. */
  | 'Pending'
  /** The pod is being removed because its workload was scaled down, or the pod has no StatefulSet or Deployment. */
  | 'Released'
  /**
   * The pod's Deployment may start a new pod while the old one still runs, so the operator does not guard its rollouts. `maxSurge: 0` does
   * not help: if our admission policy refused the old pod's deletion, the Deployment could start the new pod anyway.
   */
  | 'Surging'
  /**
   * The pod's StatefulSet has a broken pod that the operator cannot update: if deleted, it would come back with the old template (see
   * `comesBackOutdated`). A rollout by the operator would wait for that pod for ever. So the operator leaves this rollout to Kubernetes,
   * even if `guardRollouts` is on.
   */
  | 'Deadlocked';

export type RolloutStates = ReadonlyMap<Pod, RolloutState>;

/** A pod that is not ready counts as starting for this long, and as broken after that. */
export const STARTING_MS = 60_000;

export function rolloutStatesOf(pods: readonly Pod[], owners: Owners, nowMs: number): RolloutStates {
  const stateOf = (pod: Pod): RolloutState => {
    const { workload, replicaSet } = owners.get(pod) ?? {};
    const state = rolloutStateOf(pod, workload, replicaSet);
    const isYoung = Math.abs(nowMs - readinessChangedAtMs(pod)) < (workload?.spec.minReadySeconds ?? 0) * 1_000;
    return state === 'Current' && isYoung ? 'Unproven' : state;
  };
  const states = new Map(pods.map((pod) => [pod, stateOf(pod)]));
  const isDown = (pod: Pod) => !isReady(pod) && !(Math.abs(nowMs - readinessChangedAtMs(pod)) < STARTING_MS);
  const stuck = new Set(
    pods.filter((pod) => isDown(pod) && comesBackOutdated(pod, owners, states)).map((pod) => owners.get(pod)?.workload),
  );
  return new Map(
    [...states].map(([pod, state]) => [
      pod,
      state === 'Outdated' && stuck.has(owners.get(pod)?.workload) ? 'Deadlocked' : state,
    ]),
  );
}

/**
 * Whether the StatefulSet would create this pod again from the old template. That can happen if its `updateStrategy` has the type
 * `RollingUpdate` but no `rollingUpdate` block. Kubernetes then assumes that the outdated pods are those with the lowest ordinals. For
 * example, if sk-0, sk-1 and sk-2 are outdated and sk-0 is deleted, sk-0 comes back outdated.
 */
export function comesBackOutdated(pod: Pod, owners: Owners, states: RolloutStates): boolean {
  const workload = owners.get(pod)?.workload;
  const { type, rollingUpdate } = workload?.spec.updateStrategy ?? {};
  const isAbove = (other: Pod) => owners.get(other)?.workload === workload && ordinalOf(other) > ordinalOf(pod);
  return (
    type === 'RollingUpdate' &&
    rollingUpdate === undefined &&
    states.get(pod) === 'Outdated' &&
    [...states].some(([other, state]) => state === 'Outdated' && isAbove(other))
  );
}

// oxlint-disable-next-line complexity
export function rolloutStateOf(pod: Pod, workload: Workload | undefined, replicaSet?: Workload): RolloutState {
  if (workload === undefined || workload.metadata.deletionTimestamp !== undefined) return 'Released';
  const { replicas = 1, ordinals, updateStrategy, strategy } = workload.spec;
  const isPending = workload.status?.observedGeneration !== workload.metadata.generation;
  if (workload.kind === 'Deployment') {
    if (replicas === 0 || replicaSet === undefined) return 'Released';
    if (strategy?.type !== 'Recreate' || replicas > 1) return 'Surging';
    if (replicaSet.spec.replicas === 0) return 'Outdated';
    return isPending ? 'Pending' : 'Current';
  }
  const index = ordinalOf(pod) - (ordinals?.start ?? 0);
  if (index < 0 || index >= replicas) return 'Released';
  if (isPending) return 'Pending';
  const isUpdated = pod.metadata.labels?.['controller-revision-hash'] === workload.status?.updateRevision;
  if (isUpdated || index < (updateStrategy?.rollingUpdate?.partition ?? 0)) return 'Current';
  return updateStrategy?.type === 'OnDelete' ? 'OnDelete' : 'Outdated';
}

/**
 * Whether the pod gets the label `guarded`, which keeps the pod's StatefulSet or ReplicaSet from deleting it in a rollout. If
 * `guardRollouts` is turned off during a rollout, outdated pods keep the label, because their controllers would otherwise delete them all
 * at once.
 */
export function needsGuard(view: ClusterView, pod: Pod, state: RolloutState | undefined): boolean {
  if (state === undefined) return isLabelled(view, pod, 'guarded');
  if (state === 'Released' || state === 'Surging' || state === 'Deadlocked') return false;
  const isRolling = state === 'Outdated' || state === 'Pending';
  return view.spec.protection?.guardRollouts === true || (isLabelled(view, pod, 'guarded') && isRolling);
}
