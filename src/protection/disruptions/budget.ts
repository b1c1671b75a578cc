import { labels, MANAGED_BY } from '../../api/names.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import { matchesSelector, type PodSelector } from '../../api/pod-selection.ts';
import type { Pod } from '../pods/pod.ts';
import type { BudgetPlan } from './budget-plan.ts';

export interface PodDisruptionBudget extends KubeObject {
  readonly spec?: { readonly minAvailable?: number | string; readonly selector?: PodSelector };
}

export const DISRUPTION_BUDGETS: ResourceType<PodDisruptionBudget> = {
  group: 'policy',
  version: 'v1',
  plural: 'poddisruptionbudgets',
  kind: 'PodDisruptionBudget',
  namespaced: true,
};

/** Names of the cluster's own budget, or of another one that is in its way. */
export interface BudgetState {
  readonly own?: string;
  readonly foreign?: string;
}

/** On the budget: why it allows no eviction. `kubectl describe pdb` shows it. */
const HELD_BY = 'safekeeper.dev/held-by';
const FIELD_MANAGER = 'safekeeper-operator-budget';

export function selectsAny({ spec }: PodDisruptionBudget, pods: readonly Pod[]): boolean {
  return pods.some(({ metadata }) => matchesSelector(spec?.selector, metadata.labels ?? {}));
}

/** Changes the budget in place. Kubernetes evicts no pod that two budgets select, so ours gives way to another one. */
export async function applyBudget(
  client: Pick<KubeClient, 'apply' | 'delete' | 'list'>,
  { apiVersion, kind, metadata: { name: owner, namespace, uid = '' } }: SafekeeperCluster,
  plan: BudgetPlan | 'Keep' | 'Remove',
  pods: readonly Pod[],
  signal: AbortSignal,
): Promise<BudgetState> {
  const name = `${owner}-safekeepers`;
  const { items } = await client.list(DISRUPTION_BUDGETS, { namespace }, undefined, signal);
  const ours = items.find(
    ({ metadata }) => metadata.name === name && metadata.ownerReferences?.some((each) => each.uid === uid) === true,
  );
  const foreign = items.find((item) => item !== ours && (item.metadata.name === name || selectsAny(item, pods)));
  if (plan === 'Remove' || foreign !== undefined) {
    if (ours !== undefined) await client.delete(DISRUPTION_BUDGETS, ours.metadata, {}, signal);
    return foreign === undefined ? {} : { foreign: foreign.metadata.name };
  }
  if (plan === 'Keep') return ours === undefined ? {} : { own: name };
  const { spec, heldBy } = plan;
  if (semanticEqual(ours?.spec, spec) && ours?.metadata.annotations?.[HELD_BY] === heldBy) return { own: name };
  const metadata = {
    name,
    namespace,
    labels: { [labels.managedBy]: MANAGED_BY },
    ...(heldBy === undefined ? {} : { annotations: { [HELD_BY]: heldBy } }),
    ownerReferences: [{ apiVersion, kind, name: owner, uid, controller: true }],
  };
  await client.apply(DISRUPTION_BUDGETS, { metadata, spec }, { fieldManager: FIELD_MANAGER, force: true }, signal);
  return { own: name };
}
