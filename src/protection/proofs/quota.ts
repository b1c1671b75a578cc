import type { V1LimitRange, V1ResourceQuota } from '@kubernetes/client-node';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { BuiltIn, ResourceType } from '../../kube/object.ts';
import { listAll } from '../api-calls.ts';
import type { Container, Pod } from '../pods/pod.ts';
import { amountOf, usageOf } from '../pods/scheduling.ts';

type Quota = BuiltIn<V1ResourceQuota>;
type Amounts = Readonly<Record<string, string>>;
/** This type is written by hand, because the client library's type names the field `default` as `_default`. */
type LimitRange = Omit<BuiltIn<V1LimitRange>, 'spec'> & {
  readonly spec?: { readonly limits: ReadonlyArray<{ readonly default?: Amounts; readonly defaultRequest?: Amounts }> };
};

const CORE = { group: '', version: 'v1', namespaced: true };
const QUOTAS: ResourceType<Quota> = { ...CORE, plural: 'resourcequotas', kind: 'ResourceQuota' };
const LIMIT_RANGES: ResourceType<LimitRange> = { ...CORE, plural: 'limitranges', kind: 'LimitRange' };

/**
 * Finds a quota that the new pod `next` would exceed, even after one of the pods in `replaced` has made room. All quotas have to be
 * checked, because the API server's refusal names only the first quota that is full.
 */
export async function findFullQuota(
  client: Pick<KubeClient, 'list'>,
  next: Pod,
  replaced: readonly Pod[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const { namespace } = next.metadata;
  const quotas = await listAll(client, QUOTAS, namespace, signal);
  if (quotas.length < 2) return undefined;
  const sized = withDefaults(next, await listAll(client, LIMIT_RANGES, namespace, signal));
  return quotas.flatMap((quota) => replaced.flatMap((pod) => describeExcess(quota, sized, pod)))[0];
}

/** Describes each limit of the quota that `next` would exceed once `pod` is gone. The messages are worded like the API server's. */
function describeExcess(quota: Quota, next: Pod, pod: Pod): string[] {
  const { hard = {}, used = {} } = quota.status ?? {};
  const { priorityClassName = '' } = pod.spec;
  const share = (each: Pod, resource: string) => (counts(quota, each, priorityClassName) ? usageOf(each, resource) : 0);
  return Object.entries(hard).flatMap(([resource, limit]) => {
    const [requested, usage = '0'] = [share(next, resource), used[resource]];
    return requested === 0 || isWithin(amountOf(usage) - share(pod, resource) + requested, amountOf(limit))
      ? []
      : `exceeded quota: ${quota.metadata.name}, requested: ${resource}=${requested}, used: ${resource}=${usage}, limited: ${resource}=${limit}`;
  });
}

/**
 * Whether the ResourceQuota's scopes include the pod. The pod is assumed to have no `activeDeadlineSeconds`, and no affinity to pods in
 * other namespaces. A scope that is meant for PersistentVolumeClaims never includes a pod.
 */
function counts({ spec }: Quota, pod: Pod, priorityClass: string): boolean {
  const named = (spec?.scopes ?? []).map((scopeName) => ({ scopeName, operator: 'Exists', values: [] as string[] }));
  const isBestEffort = ['cpu', 'memory'].every((resource) => usageOf(pod, resource) === 0);
  return [...named, ...(spec?.scopeSelector?.matchExpressions ?? [])].every(({ scopeName, operator, values = [] }) => {
    if (scopeName !== 'PriorityClass')
      return ['NotTerminating', isBestEffort ? 'BestEffort' : 'NotBestEffort'].includes(scopeName);
    const isNamed = operator.endsWith('In') ? values.includes(priorityClass) : priorityClass !== '';
    return isNamed === (operator === 'In' || operator === 'Exists');
  });
}

/** Applies the defaults of LimitRanges. If a container has a limit but no request, its request is set to that limit. */
function withDefaults(pod: Pod, ranges: readonly LimitRange[]): Pod {
  const items = ranges.flatMap(({ spec }) => spec?.limits ?? []);
  const defaults = (field: 'default' | 'defaultRequest') =>
    Object.fromEntries(items.flatMap((item) => Object.entries(item[field] ?? {})));
  const fill = ({ resources: { limits, requests } = {}, ...container }: Container): Container => ({
    ...container,
    resources: {
      limits: { ...defaults('default'), ...limits },
      requests: { ...defaults('defaultRequest'), ...limits, ...requests },
    },
  });
  const { containers, initContainers = [] } = pod.spec;
  return { ...pod, spec: { ...pod.spec, containers: containers.map(fill), initContainers: initContainers.map(fill) } };
}

function isWithin(total: number, limit: number): boolean {
  return Math.round(1_000 * (total - limit)) <= 0;
}

/** Whether the new pod `next`, which a quota has refused, would fit once `pod` is gone. False if `refusal` is not from a quota. */
export function fitsInPlaceOf(refusal: string, next: Pod, pod: Pod): boolean {
  const [, ...lists] = /exceeded quota: \S+, requested: (\S+), used: (\S+), limited: (\S+)/.exec(refusal) ?? [];
  const [requested, used, limited] = lists.map(parseAmounts);
  if (requested === undefined || used === undefined || limited === undefined) return false;
  // If the new pod has another priority class, do not assume that removing the old pod makes room: the quota may count only pods of one
  // class.
  const { priorityClassName = pod.spec.priorityClassName } = next.spec;
  if (priorityClassName !== pod.spec.priorityClassName) return false;
  return [...limited].every(([resource, limit]) => {
    const total = (used.get(resource) ?? NaN) - usageOf(pod, resource) + (requested.get(resource) ?? NaN);
    return isWithin(total, limit);
  });
}

/** Parses a list such as `pods=1,requests.memory=1Gi`. */
function parseAmounts(list: string): Map<string, number> {
  const entries = list.split(',').map((each) => each.split('='));
  return new Map(entries.map(([resource = '', quantity = '']) => [resource, amountOf(quantity)]));
}
