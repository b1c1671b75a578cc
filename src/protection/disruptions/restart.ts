import type { Pod } from '../pods/pod.ts';
import { blockersOf, type GateView, type Purpose } from './gate.ts';

/** A pod that the operator wants to take away. */
export interface Restart {
  /** An eviction passes the budget or the webhook, which lock it against drains. A pod that serves no quorum is deleted. */
  readonly kind: 'Evict' | 'Delete';
  /** `Rollout`, `AddRestore`, `ProveRestore`, `RemoveRestore`, or that of a repair. */
  readonly cause: string;
  readonly purpose: Purpose;
  readonly pod: Pod;
  /** Why it has to wait, if so. */
  readonly heldBy?: string | undefined;
}

/** The restart, held by its first blocker, or else by what its plan waits for. */
export function gated(view: GateView, restart: Restart): Restart {
  return { ...restart, heldBy: blockersOf(view, restart.pod, restart.purpose)[0]?.message ?? restart.heldBy };
}

/** From the highest ordinal down, as a StatefulSet does. */
export function inOrderOfRestart(pods: readonly Pod[]): Pod[] {
  return pods.toSorted((a, b) => b.metadata.name.localeCompare(a.metadata.name, 'en', { numeric: true }));
}
