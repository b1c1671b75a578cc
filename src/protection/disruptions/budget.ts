import type { V1PodDisruptionBudget } from '@kubernetes/client-node';
import type { ClusterSpec } from '../../api/cluster-spec.ts';
import { labels, MANAGED_BY } from '../../api/names.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { describeError } from '../../base/failure.ts';
import { KubeApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { BuiltIn, KubeObject, ObjectName, OwnerReference, ResourceType } from '../../kube/object.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import { matchesSelector } from '../../api/pod-selection.ts';
import { unlessMissing } from '../api-calls.ts';
import type { Pod } from '../pods/pod.ts';
import type { BudgetPlan } from './budget-plan.ts';

export type PodDisruptionBudget = BuiltIn<V1PodDisruptionBudget>;

export const DISRUPTION_BUDGETS: ResourceType<PodDisruptionBudget> = {
  group: 'policy',
  version: 'v1',
  plural: 'poddisruptionbudgets',
  kind: 'PodDisruptionBudget',
  namespaced: true,
};

/**
 * The PodDisruptionBudgets that concern a cluster. `own` is the operator's budget. `foreign` lists the other budgets that conflict with it:
 * they select the same pods, or have the name that the operator's budget needs.
 */
export interface Budgets {
  readonly own: PodDisruptionBudget | undefined;
  readonly foreign: readonly PodDisruptionBudget[];
  /** The error message, if an admission policy forbids budgets that block all evictions. */
  readonly refusal?: string | undefined;
}

/** The annotation on the budget that says why it allows no eviction. `kubectl describe pdb` shows it. */
const HELD_BY = 'safekeeper.dev/held-by';
const NAME_SUFFIX = '-safekeepers';
const OURS = `${labels.managedBy}=${MANAGED_BY}`;
const FIELD_MANAGER = 'safekeeper-operator-budget';

export function budgetName(cluster: string): string {
  return cluster + NAME_SUFFIX;
}

/**
 * Whether the spec asks for a PodDisruptionBudget that the operator cannot provide. There are three possible causes:
 * - Somebody else's budget selects the pods.
 * - Somebody else's budget has the name that the operator's budget needs.
 * - An admission policy forbids budgets that block all evictions.
 */
export function isObstructed({ source }: ClusterSpec, budgets: Budgets | undefined): boolean {
  const isWanted = source.kind === 'pods' && source.disruptionBudget;
  return isWanted && budgets !== undefined && (budgets.foreign.length > 0 || budgets.refusal !== undefined);
}

export function selects({ spec }: PodDisruptionBudget, { metadata }: Pod): boolean {
  return matchesSelector(spec?.selector, metadata.labels ?? {});
}

function isOurs({ metadata }: PodDisruptionBudget): boolean {
  return metadata.labels?.[labels.managedBy] === MANAGED_BY;
}

export function sortBudgets(
  { metadata }: KubeObject,
  all: readonly PodDisruptionBudget[],
  pods: readonly Pod[],
): Budgets {
  const hasOurName = (budget: PodDisruptionBudget) => budget.metadata.name === budgetName(metadata.name);
  const own = all.find((budget) => hasOurName(budget) && isOurs(budget));
  const isInTheWay = (budget: PodDisruptionBudget) => hasOurName(budget) || pods.some((pod) => selects(budget, pod));
  return { own, foreign: all.filter((budget) => budget !== own && isInTheWay(budget)) };
}

/**
 * Creates, updates or removes the PodDisruptionBudget, and returns whether it has written anything. Kubernetes deletes the budget when
 * `owner` is deleted; the default owner is the SafekeeperCluster.
 */
export async function applyBudget(
  client: Pick<KubeClient, 'apply' | 'delete'>,
  cluster: SafekeeperCluster,
  own: PodDisruptionBudget | undefined,
  plan: BudgetPlan | 'Keep' | 'Remove',
  signal: AbortSignal,
  owner = clusterOwner(cluster),
): Promise<boolean> {
  if (plan === 'Remove' && own !== undefined) {
    await unlessMissing(client.delete(DISRUPTION_BUDGETS, own.metadata, {}, signal));
    return true;
  }
  if (plan === 'Remove' || plan === 'Keep') return false;
  const { spec, heldBy } = plan;
  const isOwned = own?.metadata.ownerReferences?.some(({ uid }) => uid === owner.uid) === true;
  if (isOwned && semanticEqual(own.spec, spec) && own.metadata.annotations?.[HELD_BY] === heldBy) return false;
  await write(client, cluster, owner, plan, signal);
  return true;
}

/** The clusters that have a budget, in one namespace or in all. */
export async function clustersWithBudget(
  client: Pick<KubeClient, 'list'>,
  namespace: string | undefined,
  signal: AbortSignal,
): Promise<Array<Required<ObjectName>>> {
  const selection = { ...(namespace === undefined ? {} : { namespace }), labelSelector: OURS };
  const { items } = await client.list(DISRUPTION_BUDGETS, selection, undefined, signal);
  return items.flatMap(({ metadata: { name, namespace: at = '' } }) =>
    name.endsWith(NAME_SUFFIX) ? { namespace: at, name: name.slice(0, -NAME_SUFFIX.length) } : [],
  );
}

/** Removes the budget of a cluster that is gone. */
export async function removeBudget(
  client: Pick<KubeClient, 'list' | 'delete'>,
  { namespace, name }: Required<ObjectName>,
  signal: AbortSignal,
): Promise<void> {
  if ((await clustersWithBudget(client, namespace, signal)).some((each) => each.name === name))
    await unlessMissing(client.delete(DISRUPTION_BUDGETS, { namespace, name: budgetName(name) }, {}, signal));
}

function clusterOwner({ apiVersion, kind, metadata: { name, uid = '' } }: SafekeeperCluster): OwnerReference {
  return { apiVersion, kind, name, uid, controller: true };
}

/**
 * Writes the PodDisruptionBudget in a dry run. Returns why the budget was refused, or undefined if it was accepted. Some platforms refuse a
 * budget that allows no eviction, because such a budget could block their node upgrades.
 */
export async function tryBudget(
  client: Pick<KubeClient, 'apply'>,
  cluster: SafekeeperCluster,
  plan: BudgetPlan,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const { spec } = await write(client, cluster, clusterOwner(cluster), plan, signal, 'All');
    return spec?.minAvailable === plan.spec.minAvailable ? undefined : "a webhook changes the budget's minAvailable";
  } catch (error) {
    return refusalIn(error);
  }
}

/** The message of a refusal by an admission policy. Any other error is thrown again. */
export function refusalIn(error: unknown): string {
  if (!(error instanceof KubeApiError && /denied (the )?request|failed calling webhook/.test(error.message)))
    throw error;
  return describeError(error).replace(/^PATCH \S+: /, '');
}

async function write(
  client: Pick<KubeClient, 'apply'>,
  { metadata: { name, namespace } }: SafekeeperCluster,
  owner: OwnerReference,
  { spec, heldBy }: BudgetPlan,
  signal: AbortSignal,
  dryRun?: 'All',
): Promise<PodDisruptionBudget> {
  const metadata = {
    name: budgetName(name),
    namespace,
    labels: { [labels.managedBy]: MANAGED_BY },
    ...(heldBy === undefined ? {} : { annotations: { [HELD_BY]: heldBy } }),
    ownerReferences: [owner],
  };
  return await client.apply(
    DISRUPTION_BUDGETS,
    { metadata, spec },
    { fieldManager: FIELD_MANAGER, force: true, dryRun },
    signal,
  );
}
