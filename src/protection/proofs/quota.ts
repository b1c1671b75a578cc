import type { Container, Pod } from '../pods/pod.ts';
import { amountOf } from '../pods/scheduling.ts';

/** Whether the quota that has refused `next` beside `pod` would admit it in place of `pod`. A refusal in another form says no. */
export function fitsInPlaceOf(refusal: string, next: Pod, pod: Pod): boolean {
  const [, ...lists] = /exceeded quota: \S+, requested: (\S+), used: (\S+), limited: (\S+)/.exec(refusal) ?? [];
  const [requested, used, limited] = lists.map(parseAmounts);
  if (requested === undefined || used === undefined || limited === undefined) return false;
  // A quota may count only pods of one priority class.
  const { priorityClassName = pod.spec.priorityClassName } = next.spec;
  if (priorityClassName !== pod.spec.priorityClassName) return false;
  return [...limited].every(([resource, limit]) => {
    const total = (used.get(resource) ?? NaN) - usageOf(pod, resource) + (requested.get(resource) ?? NaN);
    return Math.round(1_000 * (total - limit)) <= 0;
  });
}

/** `pods=1,requests.memory=1Gi` */
function parseAmounts(list: string): Map<string, number> {
  const entries = list.split(',').map((each) => each.split('='));
  return new Map(entries.map(([resource = '', quantity = '']) => [resource, amountOf(quantity)]));
}

function usageOf({ spec }: Pod, resource: string): number {
  if (resource === 'pods' || resource === 'count/pods') return 1;
  const kind = resource.startsWith('limits.') ? 'limits' : 'requests';
  const name = resource.replace(/^(limits|requests)\./, '');
  const amount = ({ resources }: Container) => amountOf(resources?.[kind]?.[name] ?? '0');
  const { containers, initContainers = [], overhead } = spec;
  const running = [...containers, ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always')];
  const sum = running.reduce((all, each) => all + amount(each), 0);
  return Math.max(sum, ...initContainers.map(amount)) + amountOf(overhead?.[name] ?? '0');
}
