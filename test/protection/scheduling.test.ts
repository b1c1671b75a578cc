import { expect, test } from 'vitest';
import { nodeOfVolume, ZONE } from '../../src/protection/pods/nodes.ts';
import type { Pod } from '../../src/protection/pods/pod.ts';
import { whyNotOn } from '../../src/protection/pods/scheduling.ts';
import { HOSTNAME, nodeNamed, volumeOn } from '../support/protection/nodes.ts';

const labelSelector = { matchLabels: { app: 'sk' } };
const podWith = (spec: Partial<Pod['spec']>, cpu = '100m'): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'sk', namespace: 'neon', labels: labelSelector.matchLabels },
  spec: { containers: [{ name: 'main', resources: { requests: { cpu } } }], ...spec },
});
const nodes = [
  nodeNamed('taken', { zone: 'a' }),
  nodeNamed('beside', { zone: 'a' }),
  nodeNamed('free', { zone: 'b' }),
  nodeNamed('tainted', { zone: 'b', spec: { taints: [{ key: 'gpu', value: 'yes', effect: 'NoSchedule' }] } }),
  nodeNamed('cordoned', { zone: 'b', spec: { unschedulable: true } }),
  nodeNamed('down', { zone: 'b', downSince: '2026-01-01T00:00:00Z' }),
];
const repelledBy = (topologyKey: string) => ({
  affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey, labelSelector }] } },
});
const notOn = (name: string) => {
  const nodeSelectorTerms = [{ matchFields: [{ key: 'metadata.name', operator: 'NotIn', values: [name] }] }];
  return { affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } } };
};
const sidecar = { name: 'mesh', restartPolicy: 'Always', resources: { limits: { cpu: '300m' } } };
const spread = { topologyKey: ZONE, labelSelector, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' };

test.each([
  ['no wishes', podWith({}), 'taken beside free'],
  ['a toleration', podWith({ tolerations: [{ key: 'gpu', operator: 'Exists' }] }), 'taken beside free tainted'],
  ['a toleration of another value', podWith({ tolerations: [{ key: 'gpu', value: 'no' }] }), 'taken beside free'],
  ['a node selector', podWith({ nodeSelector: { [ZONE]: 'b' } }), 'free'],
  ['a node affinity', podWith(notOn('free')), 'taken beside'],
  ['an anti-affinity by node', podWith(repelledBy(HOSTNAME)), 'beside free'],
  ['an anti-affinity by zone', podWith(repelledBy(ZONE)), 'free'],
  ['a spread over zones', podWith({ topologySpreadConstraints: [spread] }), 'free'],
  ['a node in its template', podWith({ nodeName: 'down' }), ''],
  ['a sidecar', podWith({ initContainers: [sidecar] }, '300m'), 'beside free'],
  ['a large request', podWith({}, '1'), 'beside free'],
])('a pod with %s', (_, pod, expected) => {
  const around = { nodes, pods: [podWith({ nodeName: 'taken' }, '1500m')] };
  const fitting = nodes.filter((node) => whyNotOn(pod, node, around) === undefined);
  expect(fitting.map(({ metadata }) => metadata.name).join(' ')).toBe(expected);
});

test.each([
  [HOSTNAME, 'free', 'free'],
  [HOSTNAME, 'deleted', 'deleted'],
  ['topology.topolvm.io/node', 'deleted', 'deleted'],
  [ZONE, 'c', undefined],
])('a volume with an affinity to %s=%s belongs to node %s', (key, value, node) => {
  expect(nodeOfVolume(volumeOn('disk', value, key), nodes)).toBe(node);
});

test.each([
  ['pods', '1'],
  ['ephemeral-storage', '3Gi'],
])('a node may run out of %s', (resource, amount) => {
  const node = nodeNamed('small');
  const small = { ...node, status: { ...node.status, allocatable: { [resource]: amount } } };
  const containers = [{ name: 'main', resources: { requests: { 'ephemeral-storage': '2Gi' } } }];
  const whyNotBeside = (...pods: Pod[]) => whyNotOn(podWith({ containers }), small, { nodes: [small], pods });
  expect(whyNotBeside()).toBeUndefined();
  expect(whyNotBeside(podWith({ containers, nodeName: 'small' }))).toContain(resource);
});
