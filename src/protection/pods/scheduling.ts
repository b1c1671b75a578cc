import type { V1NodeSelector, V1NodeSelectorRequirement, V1Taint } from '@kubernetes/client-node';
import { matchesSelector } from '../../api/pod-selection.ts';
import type { AsJson } from '../../base/json.ts';
import { type Node, stateOf } from './nodes.ts';
import { type Container, hasEnded, type Pod } from './pod.ts';

// Imitates the filters of Kubernetes' scheduler that usually matter for a safekeeper's pod. A pod that passes these filters may still be
// unschedulable, because this file ignores host ports, affinity to other pods, preemption and other schedulers.

export type NodeSelector = AsJson<V1NodeSelector>;

/** The nodes, and the pods that run on them, as far as they are known. The pod that is about to be replaced is left out. */
export interface Neighbourhood {
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
}

/** Why the scheduler would not put the pod on the node; the text completes "the node …". Undefined if no obstacle is known. */
export function whyNotOn(pod: Pod, node: Node, around: Neighbourhood): string | undefined {
  const { state } = stateOf(node);
  if (state !== 'Ready') return `is ${state === 'Cordoned' ? 'cordoned' : 'not ready'}`;
  const taint = node.spec?.taints?.find((each) => each.effect !== 'PreferNoSchedule' && !tolerates(pod, each));
  if (taint !== undefined) return `has the taint ${taint.key}`;
  if (!isSelected(pod, node)) return "does not match the pod's node selector or affinity";
  if (isRepelled(pod, node, around)) return "is excluded by the pod's anti-affinity";
  if (isSkewed(pod, node, around)) return "is excluded by the pod's topology spread constraints";
  const lacking = lackingResource(pod, node, around.pods);
  return lacking === undefined ? undefined : `has too little free ${lacking === 'pods' ? 'room for pods' : lacking}`;
}

/** An absent selector matches every node. */
export function matchesNode(selector: NodeSelector | undefined, { metadata }: Node): boolean {
  return (
    selector?.nodeSelectorTerms.some(
      ({ matchExpressions = [], matchFields = [] }) =>
        matchExpressions.length + matchFields.length > 0 &&
        matchExpressions.every((each) => meets(each, metadata.labels ?? {})) &&
        matchFields.every((each) => meets(each, { 'metadata.name': metadata.name })),
    ) ?? true
  );
}

function meets(requirement: AsJson<V1NodeSelectorRequirement>, labels: Readonly<Record<string, string>>): boolean {
  const [value, bound] = [Number(labels[requirement.key]), Number(requirement.values?.[0])];
  if (requirement.operator === 'Gt') return value > bound;
  if (requirement.operator === 'Lt') return value < bound;
  return matchesSelector({ matchExpressions: [requirement] }, labels);
}

function isSelected({ spec }: Pod, node: Node): boolean {
  return (
    [undefined, node.metadata.name].includes(spec.nodeName) &&
    matchesSelector({ matchLabels: spec.nodeSelector ?? {} }, node.metadata.labels ?? {}) &&
    matchesNode(spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution, node)
  );
}

function tolerates({ spec }: Pod, taint: AsJson<V1Taint>): boolean {
  return (spec.tolerations ?? []).some(
    ({ key = '', operator, value = '', effect = '' }) =>
      (effect === '' || effect === taint.effect) &&
      (key === '' || key === taint.key) &&
      (operator === 'Exists' || value === (taint.value ?? '')),
  );
}

/** The pods that run on the nodes whose label `key` has the value `value`. */
function podsIn(key: string, value: string | undefined, { nodes, pods }: Neighbourhood): Pod[] {
  const inside = nodes.filter(({ metadata }) => value !== undefined && metadata.labels?.[key] === value);
  const names = new Set(inside.map(({ metadata }) => metadata.name));
  return pods.filter((pod) => !hasEnded(pod) && names.has(pod.spec.nodeName ?? ''));
}

function isRepelled(pod: Pod, node: Node, around: Neighbourhood): boolean {
  return (pod.spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []).some(
    ({ topologyKey, labelSelector, namespaces = [pod.metadata.namespace], namespaceSelector }) =>
      podsIn(topologyKey, node.metadata.labels?.[topologyKey], around).some(
        ({ metadata }) =>
          (namespaceSelector !== undefined || namespaces.some((each) => each === metadata.namespace)) &&
          matchesSelector(labelSelector, metadata.labels ?? {}),
      ),
  );
}

/**
 * Whether a topology spread constraint keeps the pod off the node. Like the scheduler, this function includes dead nodes in the comparison.
 * So with `maxSkew: 1`, one dead node without pods keeps every healthy node from taking a second pod.
 */
function isSkewed(pod: Pod, node: Node, around: Neighbourhood): boolean {
  return (pod.spec.topologySpreadConstraints ?? []).some((constraint) => {
    const { topologyKey, labelSelector, maxSkew, whenUnsatisfiable, nodeAffinityPolicy, minDomains = 1 } = constraint;
    if (whenUnsatisfiable !== 'DoNotSchedule') return false;
    const own = node.metadata.labels?.[topologyKey];
    const countIn = (value: string) =>
      podsIn(topologyKey, value, around).filter(
        ({ metadata }) =>
          metadata.namespace === pod.metadata.namespace && matchesSelector(labelSelector, metadata.labels ?? {}),
      ).length;
    const eligible = around.nodes.filter((each) => nodeAffinityPolicy === 'Ignore' || isSelected(pod, each));
    const values = [...new Set(eligible.flatMap(({ metadata }) => metadata.labels?.[topologyKey] ?? []))];
    const fewest = values.length < minDomains ? 0 : Math.min(...values.map(countIn));
    return own === undefined || countIn(own) + 1 - fewest > maxSkew;
  });
}

function lackingResource(pod: Pod, node: Node, pods: readonly Pod[]): string | undefined {
  const all = [pod, ...pods.filter((each) => each.spec.nodeName === node.metadata.name && !hasEnded(each))];
  return ['cpu', 'memory', 'ephemeral-storage', 'pods'].find(
    (resource) =>
      usageOf(pod, resource) > 0 &&
      all.reduce((sum, each) => sum + usageOf(each, resource), 0) >
        amountOf(node.status?.allocatable?.[resource] ?? ''),
  );
}

/**
 * How much of `resource` the pod uses. `resource` is a name from a ResourceQuota, such as `requests.cpu`. If a container has no request,
 * its limit counts instead.
 */
export function usageOf({ spec }: Pod, resource: string): number {
  if (resource === 'pods' || resource === 'count/pods') return 1;
  const kind = resource.startsWith('limits.') ? 'limits' : 'requests';
  const name = resource.replace(/^(limits|requests)\./, '');
  const amount = ({ resources }: Container) => amountOf(resources?.[kind]?.[name] ?? resources?.limits?.[name] ?? '0');
  const { containers, initContainers = [], overhead } = spec;
  const running = [...containers, ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always')];
  const sum = running.reduce((all, each) => all + amount(each), 0);
  return Math.max(sum, ...initContainers.map(amount)) + amountOf(overhead?.[name] ?? '0');
}

/** The number in a Kubernetes quantity; NaN for an empty one. */
export function amountOf(quantity: string): number {
  const power = quantity.endsWith('m')
    ? -1
    : 'kMGTPE'.indexOf(/[kKMGTPE]/.exec(quantity)?.[0].replace('K', 'k') ?? '-') + 1;
  return Number.parseFloat(quantity) * (quantity.endsWith('i') ? 1024 : 1000) ** power;
}
