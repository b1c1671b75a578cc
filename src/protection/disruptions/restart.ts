import type { Pod } from '../pods/pod.ts';
import { blockersOf, type GateView, type Purpose } from './gate.ts';

/** A pod that the operator wants to evict or delete. */
export interface Restart {
  /**
   * Normally the operator evicts the pod. The PodDisruptionBudget or our webhook can then stop a node drain from evicting a second pod at
   * the same time. `Delete` bypasses the budget. It is used, for example, for a pod whose safekeeper is down anyway.
   */
  readonly kind: 'Evict' | 'Delete';
  /** Why the pod is restarted: `Rollout`, `AddRestore`, `ProveRestore`, `RemoveRestore`, or the cause of a repair. */
  readonly cause: string;
  readonly purpose: Purpose;
  readonly pod: Pod;
  /** Why the restart has to wait; undefined if it need not. */
  readonly heldBy?: string | undefined;
}

/**
 * Checks whether the pod may be removed now. If something forbids that, the returned restart has the first such reason in `heldBy`, and
 * must wait. Otherwise `heldBy` is unchanged.
 */
export function gated(view: GateView, restart: Restart): Restart {
  return { ...restart, heldBy: blockersOf(view, restart.pod, restart.purpose)[0]?.message ?? restart.heldBy };
}

/** Sorts pods from the highest ordinal down, the order in which a StatefulSet restarts them. */
export function inOrderOfRestart(pods: readonly Pod[]): Pod[] {
  return pods.toSorted((a, b) => b.metadata.name.localeCompare(a.metadata.name, 'en', { numeric: true }));
}
