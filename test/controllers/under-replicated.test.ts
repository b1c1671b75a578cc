import { expect, test } from 'vitest';
import { TENANT } from '../agent/test-agent.ts';
import { isReady, place, stateOf, TestWorld, timelineId } from './test-operator.ts';
import { placeTimeline } from '../agent/test-agent.ts';

test('UnderReplicated: finds trouble that no list shows; other timelines get no object', async () => {
  await using world = await TestWorld.start(3, place(4));
  await world.createCluster({ inventory: { timelines: 'UnderReplicated', verifyInterval: '10s' } });
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  await world.pass(30);
  expect(await world.timelines()).toEqual([]);
  await world.safekeeper(2).stop();
  await placeTimeline(world.safekeeper(2).dataDirectory, {
    snapshot: 'compute_created_greeting_only',
    tenantId: TENANT,
    timelineId: timelineId('3'),
  });
  await world.safekeeper(2).start();
  await world.untilTimeline('3', 'hollow', (skt) => stateOf(skt, 2) === 'Hollow');
  expect(await world.timelines()).toHaveLength(1);
});

test('UnderReplicated: a lost disk is restored with objects created for that', async () => {
  await using world = await TestWorld.start(3, place(4));
  await world.createCluster({ inventory: { timelines: 'UnderReplicated' } });
  world.startOperator();
  const before = await world.untilCluster('Ready', isReady);
  expect(before.status).toMatchObject({ message: 'Safe: 4 of 4 timelines have all their replicas.' });
  await world.wipe(3);
  await world.untilTimelines('healed', 4, ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  expect(world.pulls()).toHaveLength(4);
});
