import type { PodEvent } from '../../api/protection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { type ClusterView, idOf, isNewCluster, isReplaced } from '../pods/cluster-view.ts';
import { findRestore } from '../pods/layout.ts';
import { isTerminating, type Pod } from '../pods/pod.ts';
import { hasReachedPeers } from '../proofs/reached-peers.ts';
import { blockersOf } from './gate.ts';
import { gated, inOrderOfRestart, type Restart } from './restart.ts';
import { refusingBudget, type RolloutView, whyNoTurn } from './rollout-plan.ts';

// Plans *adoption*: restarts of existing pods, so that they get the `restore` container.

const RETRY_MS = 10 * 60_000;
const PROOF_RETRY_MS = 24 * 60 * 60_000;

export function planAdoption(view: RolloutView): Restart | undefined {
  const { protection } = view.spec;
  if (protection?.injectRestore !== true) return undefined;
  if (view.pods.every((pod) => findRestore(pod) !== undefined) && !needsProof(view)) return undefined;
  const pods = inOrderOfRestart(
    view.pods.filter(
      (pod) => !isTerminating(pod) && !isReplaced(view, idOf(view, pod)) && whyNotAdopted(view, pod) === undefined,
    ),
  );
  const lacking = pods.filter((pod) => findRestore(pod) === undefined);
  // Delete a pod that lacks `restore` and is not scheduled yet. Such a pod was created while the webhook was down. It may be waiting for a
  // volume that is gone, and would later start its safekeeper on an empty volume.
  const unstarted = lacking.find(({ spec }) => spec.nodeName === undefined);
  if (unstarted !== undefined)
    return gated(view, {
      kind: 'Delete',
      cause: 'AddRestore',
      purpose: 'Adopt',
      pod: unstarted,
      heldBy: whyNotAgain(view),
    });
  if (protection.restartPods !== true) return undefined;
  const wanted = lacking.length > 0 || !needsProof(view) ? lacking : pods;
  const pod = wanted.find((each) => blockersOf(view, each, 'Adopt').every(({ isPassing }) => isPassing)) ?? wanted[0];
  if (pod === undefined) return undefined;
  const isRolling = [...view.rolloutStates.values()].some((state) =>
    ['Outdated', 'Pending', 'Deadlocked'].includes(state),
  );
  const budget = refusingBudget(view, pod);
  const heldBy =
    whyNotAgain(view) ??
    (isRolling ? 'a rollout is under way' : whyNoTurn(view)) ??
    (budget === undefined ? undefined : `PodDisruptionBudget ${budget} allows no eviction`);
  const cause = lacking.length > 0 ? 'AddRestore' : 'ProveRestore';
  return gated(view, { kind: 'Evict', cause, purpose: 'Adopt', pod, heldBy });
}

/** Why the operator leaves the restart of this pod to a person. */
export function whyNotAdopted(view: RolloutView, pod: Pod): string | undefined {
  return blockersOf(view, pod, 'Adopt').find(({ reason }) => reason === 'Unmanaged' || reason === 'WouldUpdate')
    ?.message;
}

/**
 * Whether the operator should restart a pod just to test that `restore` can reach the other safekeepers. The test is needed until some
 * `restore` container reports that it has reached one; containers of earlier releases never send that report. A new cluster is not tested,
 * because without timelines `restore` contacts nobody.
 */
export function needsProof(view: ClusterView & Pick<RolloutView, 'nowMs'>): boolean {
  const isRecent = Math.abs(view.nowMs - Date.parse(lastOf(view, 'ProveRestore')?.at ?? '')) < PROOF_RETRY_MS;
  return !isRecent && view.pods.length > 1 && !hasReachedPeers(view) && !isNewCluster(view);
}

function whyNotAgain(view: RolloutView): string | undefined {
  const attempts = view.status.protection?.history?.filter(({ cause }) => cause === 'AddRestore') ?? [];
  const failures = attempts.filter(({ result }) => result === 'Unchanged').length;
  const [last] = attempts;
  if (last?.result !== 'Unchanged') return undefined;
  const untilMs = Date.parse(last.at) + Math.min(PROOF_RETRY_MS, RETRY_MS * 4 ** (failures - 1));
  return view.nowMs < untilMs
    ? `pod ${last.pod} came back without the restore container, so the next attempt is at ${formatTimestamp(untilMs)}`
    : undefined;
}

function lastOf({ status }: Pick<RolloutView, 'status'>, cause: string): PodEvent | undefined {
  return status.protection?.history?.find((event) => event.cause === cause);
}
