import {
  type ClusterView,
  idOf,
  isLabelled,
  isReplaced,
  isVerified,
  neededIds,
  wasVerified,
} from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { isPersistent, restoreState } from '../pods/layout.ts';
import { isReady, isTerminating, isUnreported, type Pod, readinessChangedAtMs, workloadOf } from '../pods/pod.ts';
import type { Owners } from '../pods/workloads.ts';
import { type Budgets, selects } from './budget.ts';
import type { GateView } from './gate.ts';
import { absentIds, objectionToAny } from './may-go.ts';
import { gated, inOrderOfRestart, type Restart } from './restart.ts';
import { comesBackOutdated, type RolloutStates, STARTING_MS } from './rollout-state.ts';

export interface RolloutView extends GateView {
  readonly owners: Owners;
  readonly rolloutStates: RolloutStates;
  readonly budgets: Budgets | undefined;
}

/** The outdated pod that is to be restarted next, if any. */
export function planRollout(view: RolloutView): Restart | undefined {
  const { rolloutStates, owners } = view;
  const pods = podsInUse(view);
  const outdated = inOrderOfRestart(
    pods.filter(
      (pod) => rolloutStates.get(pod) === 'Outdated' && isLabelled(view, pod, 'guarded') && !isTerminating(pod),
    ),
  );
  const isUpdated = (pod: Pod) => ['Current', 'Unproven'].includes(rolloutStates.get(pod) ?? '');
  const isUpdateFailing = (pod: Pod) =>
    pods.some((other) => !isReady(other) && isUpdated(other) && workloadOf(other)?.name === workloadOf(pod)?.name);
  // Start the rollout with a broken pod, because the new template may fix it. The StatefulSet or ReplicaSet would never reach that pod by
  // itself. It deletes pods in a fixed order, and gets stuck at the first healthy pod, whose deletion our admission policy refuses.
  const broken = outdated.find(
    (pod) => isBroken(view, pod) && !isUpdateFailing(pod) && !comesBackOutdated(pod, owners, rolloutStates),
  );
  if (broken !== undefined && !pods.some(isTerminating))
    return gated(view, {
      kind: 'Delete',
      cause: 'Rollout',
      pod: broken,
      // `purpose` selects the safety checks before the deletion (gate.ts): `Rollout` checks that the new pod can start, and `Revive` does
      // not. A ready pod needs that check, because it may still serve computes. It counts as broken only because the operator's scans have
      // not seen it with all its replicas.
      purpose: isReady(broken) ? 'Rollout' : 'Revive',
    });
  const pod = outdated.find(isReady);
  if (pod === undefined) return undefined;
  // If somebody else's PodDisruptionBudget would refuse the eviction, delete the pod instead. In a rollout without the operator, the
  // workload's controller would ignore that budget too.
  const kind = refusingBudget(view, pod) === undefined ? 'Evict' : 'Delete';
  return gated(view, { kind, cause: 'Rollout', purpose: 'Rollout', pod, heldBy: whyNoTurn(view) });
}

/**
 * The name of somebody else's PodDisruptionBudget that would refuse the pod's eviction. If two budgets select the pod, Kubernetes always
 * refuses the eviction.
 */
export function refusingBudget({ budgets }: RolloutView, pod: Pod): string | undefined {
  const [budget, second] = budgets?.foreign.filter((each) => selects(each, pod)) ?? [];
  return second === undefined && (budget?.status?.disruptionsAllowed ?? 0) > 0 ? undefined : budget?.metadata.name;
}

/**
 * Why a rollout may not replace a healthy pod now. A rollout has to meet the same conditions as a drain. In addition, the most recently
 * replaced pod must be healthy again.
 */
export function whyNoTurn(view: RolloutView): string | undefined {
  const pods = podsInUse(view);
  const about = (fits: (pod: Pod) => boolean, what: string) => {
    const pod = pods.find(fits);
    return pod === undefined ? undefined : `pod ${pod.metadata.name} ${what}`;
  };
  const isNeeded = (pod: Pod) => neededIds(view).some((id) => id === idOf(view, pod));
  return (
    objectionToAny(view) ??
    about(isTerminating, 'is terminating') ??
    about((pod) => idOf(view, pod) === undefined, 'has not responded to the operator') ??
    about((pod) => !isReady(pod) && view.rolloutStates.get(pod) !== 'Outdated', 'is not ready') ??
    about(
      (pod) => isNeeded(pod) && !isVerified(view, pod),
      'lacks a replica, or is not yet receiving WAL from a running compute',
    ) ??
    about((pod) => view.rolloutStates.get(pod) === 'Unproven', 'has not been ready for minReadySeconds')
  );
}

/**
 * The pods that a rollout has to consider. A pod that is not ready is left out if its safekeeper has a successor (`spec.replace`), because
 * `restore` never lets that safekeeper start again.
 */
function podsInUse(view: ClusterView): Pod[] {
  return view.pods.filter((pod) => isReady(pod) || !isReplaced(view, idOf(view, pod)));
}

function isBroken(view: RolloutView, pod: Pod): boolean {
  if (Math.abs(view.nowMs - startedAtMs(pod)) < STARTING_MS) return false;
  const keepsDisk = isPersistent(layoutOf(pod, view.identities));
  // A pod may be marked as not ready merely because its node has stopped reporting. Such a pod does not count as broken, because its
  // safekeeper may still be serving computes. Deleting the pod would stop that safekeeper at an unforeseeable time: whenever the node
  // reports again.
  if (!isReady(pod)) return !isUnreported(pod) && restoreState(pod)?.running === undefined && !isRestarting(view, pod);
  const others = podsInUse(view).filter((other) => other !== pod);
  const areOthersHealthy =
    absentIds(view, idOf(view, pod)).length === 0 && others.some((other) => isVerified(view, other));
  return keepsDisk && !isVerified(view, pod) && !wasVerified(view, pod) && areOthersHealthy;
}

/**
 * Whether the pod stopped being ready less than `STARTING_MS` ago. Its container may merely have restarted, and the safekeeper may be
 * serving again before the next readiness probe notices.
 */
function isRestarting({ nowMs }: RolloutView, pod: Pod): boolean {
  return Math.abs(nowMs - readinessChangedAtMs(pod)) < STARTING_MS;
}

function startedAtMs(pod: Pod): number {
  const { exitCode, finishedAt } = restoreState(pod)?.terminated ?? {};
  return Date.parse((exitCode === 0 ? finishedAt : undefined) ?? pod.metadata.creationTimestamp ?? '');
}
