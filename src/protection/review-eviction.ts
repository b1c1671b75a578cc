import type { KubeClient } from '../kube/kube-client.ts';
import { planBudget } from './disruptions/budget-plan.ts';
import { rivalOf, takeTurn } from './disruptions/turn.ts';
import type { ClusterView } from './pods/cluster-view.ts';
import { isReady, isTerminating, type Pod } from './pods/pod.ts';

export interface EvictionRequest {
  readonly pod: string;
  readonly isDryRun: boolean;
  readonly nowMs: number;
}

/** Answers as the operator's own budget would: why the pod has to stay, or undefined. It then counts as going. */
export async function reviewEviction(
  client: Pick<KubeClient, 'mergePatch'>,
  view: ClusterView,
  { pod: name, isDryRun, nowMs }: EvictionRequest,
  signal: AbortSignal,
): Promise<string | undefined> {
  const pod = view.pods.find(({ metadata }) => metadata.name === name);
  // These pass every budget.
  if (pod === undefined || isTerminating(pod) || pod.status?.phase === 'Pending') return undefined;
  const budget = planBudget(view, true);
  if (budget === 'Remove') return undefined;
  const objection =
    (budget === 'Keep' ? describe(view.pods.find(isAway), 'is not ready') : budget.heldBy) ??
    describe(rivalOf(view.pods, pod, nowMs), 'is about to go');
  if (objection !== undefined || isDryRun) return objection;
  return (await takeTurn(client, view.pods, pod, nowMs, signal)) === undefined
    ? 'the pods have just changed'
    : undefined;
}

function isAway(pod: Pod): boolean {
  return !isReady(pod) || isTerminating(pod);
}

function describe(pod: Pod | undefined, what: string): string | undefined {
  return pod === undefined ? undefined : `pod ${pod.metadata.name} ${what}`;
}
