import { expect, test } from 'vitest';
import { withLastPlaces } from '../../../src/controllers/cluster/last-places.ts';

const DOWN = { id: 3, url: 'http://192.0.2.3:7676', reachable: false };
const BEFORE = [{ ...DOWN, pod: 'sk-3', node: 'node-3' }];

test.each([
  ['is gone', [], ['sk-3', 'node-3']],
  ['waits for a node', [{ name: 'sk-3' }], ['sk-3', 'node-3']],
  ['has moved', [{ name: 'sk-3', node: 'node-4' }], ['sk-3', 'node-4']],
  ['has a new name, and runs restore', [{ name: 'sk-x7', node: 'node-4', waitingId: 3 }], ['sk-x7', 'node-4']],
])('a safekeeper whose pod %s keeps a pod and a node', (_, pods, [pod, node]) => {
  expect(withLastPlaces([DOWN], BEFORE, pods)).toEqual([{ ...DOWN, pod, node }]);
});

test('a pod that has become another safekeeper is named only for that one', () => {
  const other = { ...DOWN, id: 4, reachable: true, pod: 'sk-3' };
  expect(withLastPlaces([DOWN, other], BEFORE, []).map(({ pod }) => pod)).toEqual([undefined, 'sk-3']);
});

test('a safekeeper waits while a restore without a roster responds in its pod', () => {
  const [entry] = withLastPlaces([DOWN], BEFORE, [], [{ pod: 'sk-3', problem: '', isRestoring: true }]);
  expect(entry?.waiting).toBe(true);
});
