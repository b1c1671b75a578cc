import { cpSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isReady, place, reasonsOf, stateOf, TestWorld } from './test-operator.ts';

const inGrace = (timeline: Parameters<typeof reasonsOf>[0]) => reasonsOf(timeline) === 'ReplicaLost/GracePeriod/-';

test('a replica that returns within the grace period is not touched', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  const victim = world.safekeeper(2);
  await world.wipe(2);
  const lost = await world.untilTimeline('1', 'in grace', inGrace);
  expect(lost.status?.replicas?.find(({ state }) => state === 'Lost')?.lostSince).toBeDefined();
  await victim.stop();
  cpSync(world.safekeeper(1).dataDirectory, victim.dataDirectory, {
    recursive: true,
    filter: (source) => !/safekeeper\.(id|pid)$/.test(source),
  });
  await victim.start();
  const back = await world.untilTimeline('1', 'Ready again', isReady);
  await world.pass(25);
  expect(world.pulls()).toEqual([]);
  expect(back.status?.history ?? []).toEqual([]);
  expect(back.status?.replicas?.some(({ lostSince }) => lostSince !== undefined)).toBe(false);
});

test('a loss keeps its start when the timeline gets another object', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster({ inventory: { timelines: 'None' }, recovery: { gracePeriod: '1h' } });
  await world.createTimeline('1');
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  await world.wipe(2);
  const before = await world.untilTimeline('1', 'in grace', inGrace);
  await world.pass(5);
  {
    // Prevents a reconcile in between.
    using _frozen = world.api.door.freezeWatches();
    await world.deleteTimeline('1');
    await world.createTimeline('1');
  }
  const after = await world.untilTimeline(
    '1',
    'in grace',
    (skt) => skt.metadata.uid !== before.metadata.uid && stateOf(skt, 2) === 'Lost',
  );
  expect(after.status?.replicas?.[1]?.lostSince).toBe(before.status?.replicas?.[1]?.lostSince);
});
