import type { V1LabelSelector } from '@kubernetes/client-node';
import type { PodDiscovery } from './discovery.ts';
import { assertNever } from '../base/assert.ts';
import type { AsJson } from '../base/json.ts';

// Applies `spec.discovery.pods` to a pod: whether the pod is selected, and at which URL it is reached.

export type PodSelector = PodDiscovery['selector'];
/** A label selector as Kubernetes' own objects have it. Every {@link PodSelector} is also a valid `LabelSelector`. */
export type LabelSelector = AsJson<V1LabelSelector>;

/** Formats a selector in the syntax of `kubectl --selector`. */
export function formatSelector({ matchLabels = {}, matchExpressions = [] }: PodSelector): string {
  const labels = Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`);
  const expressions = matchExpressions.map(({ key, operator, values = [] }) => {
    switch (operator) {
      case 'In':
        return `${key} in (${values.join(',')})`;
      case 'NotIn':
        return `${key} notin (${values.join(',')})`;
      case 'Exists':
        return key;
      case 'DoesNotExist':
        return `!${key}`;
      default:
        return assertNever(operator);
    }
  });
  return [...labels, ...expressions].join(',');
}

/** An empty selector matches everything, and an absent one nothing. */
export function matchesSelector(
  selector: PodSelector | LabelSelector | undefined,
  labels: Readonly<Record<string, string>>,
): boolean {
  if (selector === undefined) return false;
  const { matchLabels = {}, matchExpressions = [] } = selector;
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values = [] }) => {
      const value = labels[key];
      switch (operator) {
        case 'In':
          return value !== undefined && values.includes(value);
        case 'NotIn':
          return value === undefined || !values.includes(value);
        case 'Exists':
          return value !== undefined;
        case 'DoesNotExist':
          return value === undefined;
        default:
          return false;
      }
    })
  );
}

/** The URL of the pod's HTTP API; undefined while the pod has no IP address. */
export function urlOf(
  { metadata, status }: { readonly metadata: { readonly name: string }; readonly status?: { readonly podIP?: string } },
  namespace: string,
  { scheme, port, host }: PodDiscovery,
): string | undefined {
  const ip = status?.podIP ?? '';
  if (ip === '') return undefined;
  const named = host?.replaceAll('{pod}', metadata.name).replaceAll('{namespace}', namespace);
  return `${scheme.toLowerCase()}://${named ?? (ip.includes(':') ? `[${ip}]` : ip)}:${port}`;
}
