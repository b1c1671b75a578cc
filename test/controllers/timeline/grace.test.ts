import { expect, test } from 'vitest';
import { isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const inGrace = (timeline: Parameters<typeof reasonsOf>[0]) => reasonsOf(timeline) === 'ReplicaLost/GracePeriod/-';

test('a replica that returns within the grace period is not touched', async () => {
  const world = await Stage.ready();

  world.wipe(2);
  const lost = await world.untilTimeline(1, 'in grace', inGrace);
  expect(lost.status?.replicas?.find(({ state }) => state === 'Lost')?.lostSince).toBeDefined();
  world.exchange(2, 1, world.replica(1));
  const back = await world.untilTimeline(1, 'Ready again', isReady);
  await world.pass(25);
  expect(world.pulls()).toEqual([]);
  expect(back.status?.history ?? []).toEqual([]);
  expect(back.status?.replicas?.some(({ lostSince }) => lostSince !== undefined)).toBe(false);
});

test('a loss keeps its start when the timeline gets another object', async () => {
  const world = new Stage();
  world.createCluster({ inventory: { timelines: 'None' }, recovery: { gracePeriod: '1h' } });
  world.createTimeline(1);
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  world.wipe(2);
  const before = await world.untilTimeline(1, 'in grace', inGrace);
  await world.pass(5);
  world.deleteTimeline(1);
  world.createTimeline(1);
  const after = await world.untilTimeline(
    1,
    'in grace',
    (skt) => skt.metadata.uid !== before.metadata.uid && stateOf(skt, 2) === 'Lost',
  );
  expect(after.status?.replicas?.[1]?.lostSince).toBe(before.status?.replicas?.[1]?.lostSince);
});
