import { expect, test } from 'vitest';
import { placeTimeline, TENANT } from '../agent/test-agent.ts';
import { onRequest } from './proxy.ts';
import { conditionOf, isReady, place, reasonsOf, stateOf, TestWorld, timelineId } from './test-operator.ts';

const NONE = { inventory: { timelines: 'None', verifyInterval: '10s' } };
/** Events of the cluster about this timeline. */
async function toldOf(world: TestWorld, digit: string): Promise<string[]> {
  const events = await world.events();
  const about = events.filter(({ message }) => message.startsWith(`Timeline ${TENANT}/${timelineId(digit)}: `));
  expect(new Set(about.map(({ involvedObject }) => involvedObject.kind))).toEqual(new Set(['SafekeeperCluster']));
  return about.map(({ reason }) => reason);
}

test('a lost disk is restored without any timeline object, and the cluster reports it', async () => {
  await using world = await TestWorld.start(3, place(4));
  await world.createCluster(NONE);
  world.startOperator();
  const before = await world.untilCluster('Ready', isReady);
  expect(before.status?.timelines).toMatchObject({ total: 4, redundant: 4, degraded: 0 });
  await world.wipe(3);
  await world.untilCluster(
    'it shows',
    (skc) => skc.status?.timelines?.degraded === 4 && conditionOf(skc, 'Ready')?.reason === 'ReplicaLost',
  );
  await world.untilCluster('healed', isReady);
  expect(world.pulls()).toHaveLength(4);
  // One fence for each timeline, though no object remembers it.
  expect([1, 2, 3].map((id) => world.askedFor(id, /term_bump/))).toEqual([4, 4, 0]);
  expect(await world.timelines()).toEqual([]);
  await world.untilEvents('RecoveryStarted', 'Recovered');
  for (const digit of ['1', '2', '3', '4']) {
    await expect.poll(() => toldOf(world, digit)).toEqual(expect.arrayContaining(['RecoveryStarted', 'Recovered']));
  }
});

test('an operator that was frozen past its lease starts no pull', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster(NONE);
  let isLeading = true;
  let asked = 0;
  world.startOperator({
    isLeading: () => {
      asked++;
      return isLeading;
    },
  });
  await world.untilCluster('Ready', isReady);
  isLeading = false;
  await world.wipe(3);
  await expect.poll(() => asked).toBeGreaterThan(0);
  // A pull would follow at once.
  await new Promise((wake) => setTimeout(wake, 200));
  expect(world.pulls()).toEqual([]);
  isLeading = true;
  await world.untilCluster('healed', isReady);
  expect(world.pulls()).toHaveLength(1);
});

test('a timeline that cannot be healed is reported by the cluster until it is', async () => {
  await using world = await TestWorld.start(3, place(2));
  await world.createCluster(NONE);
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  await world.safekeeper(2).stop();
  const hollow = { snapshot: 'compute_created_greeting_only', tenantId: TENANT, timelineId: timelineId('2') };
  await placeTimeline(world.safekeeper(2).dataDirectory, hollow);
  await world.safekeeper(2).start();
  const cluster = await world.untilCluster('it is told', (skc) => reasonsOf(skc) === 'ReplicaHollow/-/ReplicaHollow');
  expect(cluster.status?.timelines).toMatchObject({ total: 2, redundant: 1, degraded: 1, blocked: 1 });
  await expect.poll(() => toldOf(world, '2')).toContain('ReplicaHollow');
  expect(await world.timelines()).toEqual([]);
  await world.safekeeper(2).stop();
  await place(2)(world.safekeeper(2).dataDirectory);
  await world.safekeeper(2).start();
  await world.untilCluster('mended', isReady);
  expect(world.pulls()).toEqual([]);
});

test('an object by a person replaces the one in memory, and another mode creates objects', async () => {
  await using world = await TestWorld.start(3, place(2));
  await world.createCluster(NONE);
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  for (const { proxy } of world.safekeepers) {
    proxy.react = onRequest(/pull_timeline/, { kind: 'Answer', status: 500, body: { msg: 'not now' } });
  }
  await world.wipe(2);
  await world.untilCluster('both are lost', (skc) => skc.status?.timelines?.degraded === 2);
  await world.createTimeline('1');
  await world.untilTimeline('1', 'it is looked after', (skt) => stateOf(skt, 2) === 'Lost');
  await world.untilCluster('both are counted once', ({ status }) => {
    return status?.timelines?.total === 2 && status.timelines.degraded === 2;
  });
  await world.patch('cluster', { spec: { inventory: { timelines: 'UnderReplicated' } } });
  await world.untilTimelines('both have one', 2, (skt) => stateOf(skt, 2) === 'Lost');
  for (const { proxy } of world.safekeepers) proxy.react = () => undefined;
  await world.patch('2', { metadata: { annotations: { 'safekeeper.dev/reconcile-at': 'now' } } });
  await world.untilTimelines('healed', 2, isReady);
});

test('removing a cluster removes its timelines from memory', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster(NONE);
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  for (const { proxy } of world.safekeepers)
    proxy.react = onRequest(/pull_timeline/, { kind: 'Delay', delayMs: 60_000 });
  await world.wipe(2);
  await expect.poll(() => world.pulls().length).toBe(1);
  await world.deleteCluster();
  for (const { proxy } of world.safekeepers) proxy.react = () => undefined;
  await world.pass(60);
  expect(world.pulls()).toHaveLength(1);
});
