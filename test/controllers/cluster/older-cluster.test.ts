import { expect, test } from 'vitest';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../../src/api/resources.ts';
import { findOlderCluster } from '../../../src/controllers/cluster/older-cluster.ts';
import { NAMESPACE } from '../../simulation/machine/kubernetes.ts';
import { conditionOf, isReady, stateOf } from '../../support/controllers/conditions.ts';
import { createPod, deletePod, DISCOVERY, LABELS } from '../../support/controllers/pods.ts';
import { Stage } from '../../support/controllers/stage.ts';

const POD_NAME_LABEL = 'statefulset.kubernetes.io/pod-name';

test('a cluster with the safekeepers of an older one waits until that is deleted, so a pause of it holds', async () => {
  const world = new Stage();
  // The referee knows only the cluster that is deleted.
  world.waive('a copy ignores a pause or the mode');
  world.createCluster({ paused: true });
  world.createCluster({}, 'renamed');
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  world.wipe(2);
  await world.untilTimelines('lost', 1, (timeline) => stateOf(timeline, 2) === 'Lost');
  await world.pass(30);
  expect(world.pulls()).toEqual([]);
  const waiting = world.cluster('renamed');
  expect(conditionOf(waiting, 'Ready')).toMatchObject({ status: 'False', reason: 'Duplicate' });
  expect(waiting.status?.message).toContain('SafekeeperCluster main already manages');

  world.deleteCluster();
  const isRestored = (timeline: SafekeeperTimeline) => timeline.spec.clusterRef.name === 'renamed' && isReady(timeline);
  await world.until('taken over and restored', () => world.timelines().some(isRestored));
  expect(world.pulls()).toHaveLength(1);
});

const LISTED = [1, 2, 3].map((id) => ({ id, url: `http://sk-${id}.safekeepers.${NAMESPACE}.svc:7676` }));
const BY_NAME = {
  pods: { selector: { matchLabels: LABELS }, host: '{pod}.safekeepers.{namespace}.svc.cluster.local' },
};

test.each([
  ['found by address', 'found by name', { discovery: DISCOVERY }, { discovery: BY_NAME }],
  ['found by address', 'listed', { discovery: DISCOVERY }, { safekeepers: LISTED }],
  ['listed', 'found by address', { safekeepers: LISTED }, { discovery: DISCOVERY }],
  ['listed', 'found by name', { safekeepers: LISTED }, { discovery: BY_NAME }],
])('safekeepers that an older cluster has %s are the same when they are %s', async (_, _other, older, newer) => {
  const world = new Stage();
  for (const { id } of world.addresses) {
    const host = `sk-${id}.safekeepers.${NAMESPACE}.svc`;
    for (const address of [`10.0.0.${id}`, host, `${host}.cluster.local`]) world.route(address, id);
    createPod(world, `sk-${id}`, `10.0.0.${id}`, { [POD_NAME_LABEL]: `sk-${id}` });
  }
  world.createCluster(older);
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  world.createCluster(newer, 'newer');
  const judged = await world.until('judged', () => conditionOf(world.cluster('newer'), 'Ready'));
  expect(judged.reason).toBe('Duplicate');
  expect(isReady(world.cluster())).toBe(true);
});

test('an address that another cluster had before makes no duplicate, whichever of them is older', async () => {
  const world = new Stage({ safekeepers: 2 });

  const discover = (app: string) => ({ pods: { selector: { matchLabels: { app } } } });
  const move = (pod: string, ip: string, id: number) => {
    world.route(ip, id);
    createPod(world, pod, ip, { app: pod });
  };
  move('older', '10.0.0.1', 1);
  world.createCluster({ discovery: discover('older') });
  world.startOperator();
  await world.untilCluster('found', ({ status }) => status?.safekeepers?.[0]?.reachable === true);

  // The pod of the older cluster is gone, and one of the newer cluster gets its address.
  deletePod(world, 'older');
  world.route('10.0.0.1', undefined);
  await world.untilCluster('gone', ({ status }) => status?.safekeepers?.[0]?.reachable === false);
  move('newer', '10.0.0.1', 2);
  world.createCluster({ discovery: discover('newer') }, 'newer');
  const isReachable = (expected: boolean) => world.cluster('newer').status?.safekeepers?.[0]?.reachable === expected;
  await world.until('the newer one is used', () => isReachable(true));

  // And the other way round.
  deletePod(world, 'newer');
  world.route('10.0.0.1', undefined);
  await world.until('gone', () => isReachable(false));
  move('older', '10.0.0.1', 1);
  await world.untilCluster('back', ({ status }) => status?.safekeepers?.[0]?.reachable === true);
  await world.pass(20);
  expect(conditionOf(world.cluster('newer'), 'Ready')?.reason).not.toBe('Duplicate');
});

test('only a cluster that is older, in the same namespace and not being deleted counts', () => {
  const cluster = (name: string, changes: object = {}, rest: object = {}) =>
    ({
      metadata: { name, namespace: 'neon', creationTimestamp: '2026-01-02T00:00:00Z', ...changes },
      spec: { safekeepers: [{ id: 1, url: 'http://SK-1:7676/' }] },
      ...rest,
    }) as unknown as SafekeeperCluster;
  const find = (other: SafekeeperCluster) =>
    findOlderCluster(cluster('b'), [{ url: 'http://sk-1:7676' }], [other])?.name;
  const older = { creationTimestamp: '2026-01-01T00:00:00Z' };
  expect(find(cluster('c', older))).toBe('c');
  expect(find(cluster('a'))).toBe('a');
  expect(find(cluster('c'))).toBeUndefined();
  expect(find(cluster('b', older))).toBeUndefined();
  expect(find(cluster('a', { namespace: 'other' }))).toBeUndefined();
  expect(find(cluster('a', { deletionTimestamp: '2026-01-03T00:00:00Z' }))).toBeUndefined();
  expect(find(cluster('a', {}, { spec: { safekeepers: [{ id: 1, url: 'http://sk-2:7676' }] } }))).toBeUndefined();
  const found = {
    spec: { discovery: {} },
    status: { safekeepers: [{ id: 1, url: 'http://sk-1:7676', reachable: true }] },
  };
  expect(find(cluster('a', {}, found))).toBe('a');
  const gone = {
    spec: { discovery: {} },
    status: { safekeepers: [{ id: 1, url: 'http://sk-1:7676', reachable: false }] },
  };
  expect(find(cluster('a', {}, gone))).toBeUndefined();
});
