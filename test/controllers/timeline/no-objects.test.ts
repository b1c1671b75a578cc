import { expect, test } from 'vitest';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { emptyReplica } from '../../simulation/neon/safekeeper.ts';
import { TENANT_ID, timelineId } from '../../simulation/neon/timeline.ts';
import { conditionOf, isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const NONE = { inventory: { timelines: 'None', verifyInterval: '10s' } };
/** Events of the cluster about this timeline. */
function toldOf(world: Stage, number: number): string[] {
  const events = world.events();
  const about = events.filter(({ message }) => message.startsWith(`Timeline ${TENANT_ID}/${timelineId(number)}: `));
  expect(new Set(about.map(({ involvedObject }) => involvedObject.kind))).toEqual(new Set(['SafekeeperCluster']));
  return about.map(({ reason }) => reason);
}

test('a lost disk is restored without any timeline object, and the cluster reports it', async () => {
  const world = new Stage({ timelines: 4 });
  world.createCluster(NONE);
  world.startOperator();
  const before = await world.untilCluster('Ready', isReady);
  expect(before.status?.timelines).toMatchObject({ total: 4, redundant: 4, degraded: 0 });
  world.wipe(3);
  await world.untilCluster(
    'it shows',
    (skc) => skc.status?.timelines?.degraded === 4 && conditionOf(skc, 'Ready')?.reason === 'ReplicaLost',
  );
  await world.untilCluster('healed', isReady);
  expect(world.pulls()).toHaveLength(4);
  // One fence for each timeline, though no object remembers it.
  expect([1, 2, 3].map((id) => world.askedFor(id, /term_bump/))).toEqual([4, 4, 0]);
  expect(world.timelines()).toEqual([]);
  await world.pass(10);
  for (const number of [1, 2, 3, 4])
    expect(toldOf(world, number)).toEqual(expect.arrayContaining(['RecoveryStarted', 'Recovered']));
});

test('an operator that was frozen past its lease starts no pull', async () => {
  const world = await Stage.ready({}, NONE);
  world.operator.isLeading = false;
  world.wipe(3);
  await world.pass(120);
  expect(world.pulls()).toEqual([]);
  world.operator.isLeading = true;
  await world.until('it pulls', () => world.pulls().length > 0);
  await world.untilCluster('healed', isReady);
  expect(world.pulls()).toHaveLength(1);
});

test('a timeline that cannot be healed is reported by the cluster until it is', async () => {
  const world = await Stage.ready({ timelines: 2 }, NONE);
  const whole = world.exchange(2, 2, emptyReplica());
  const cluster = await world.untilCluster('it is told', (skc) => reasonsOf(skc) === 'ReplicaHollow/-/ReplicaHollow');
  expect(cluster.status?.timelines).toMatchObject({ total: 2, redundant: 1, degraded: 1, blocked: 1 });
  await world.untilEvents('ReplicaHollow');
  expect(toldOf(world, 2)).toContain('ReplicaHollow');
  expect(world.timelines()).toEqual([]);
  world.exchange(2, 2, whole);
  await world.untilCluster('mended', isReady);
  expect(world.pulls()).toEqual([]);
});

test('an object by a person replaces the one in memory, and another mode creates objects', async () => {
  const world = await Stage.ready({ timelines: 2 }, NONE);
  for (const proxy of world.proxies) {
    proxy.react = onRequest(/pull_timeline/, { kind: 'Answer', status: 500, body: { msg: 'not now' } });
  }
  world.wipe(2);
  await world.untilCluster('both are lost', (skc) => skc.status?.timelines?.degraded === 2);
  world.createTimeline(1);
  await world.untilTimeline(1, 'it is looked after', (skt) => stateOf(skt, 2) === 'Lost');
  await world.untilCluster('both are counted once', ({ status }) => {
    return status?.timelines?.total === 2 && status.timelines.degraded === 2;
  });
  world.patch('cluster', { spec: { inventory: { timelines: 'UnderReplicated' } } });
  await world.untilTimelines('both have one', 2, (skt) => stateOf(skt, 2) === 'Lost');
  for (const proxy of world.proxies) proxy.react = () => undefined;
  world.patch(2, { metadata: { annotations: { 'safekeeper.dev/reconcile-at': 'now' } } });
  await world.untilTimelines('healed', 2, isReady);
});

test('removing a cluster removes its timelines from memory', async () => {
  const world = await Stage.ready({}, NONE);
  for (const proxy of world.proxies) proxy.react = onRequest(/pull_timeline/, { kind: 'Stall' });
  world.wipe(2);
  await world.until('it pulls', () => world.pulls().length > 0);
  world.deleteCluster();
  for (const proxy of world.proxies) proxy.react = () => undefined;
  await world.pass(180);
  expect(world.pulls()).toHaveLength(1);
});
