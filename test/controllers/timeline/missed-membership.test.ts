import { expect, test } from 'vitest';
import { isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

/** Safekeeper 2 was away when the last membership change ended: the others have generation 5, it has 4. */
function withMissedChange(): Stage {
  const world = new Stage({ generations: 'Everywhere' });
  for (const id of [1, 2, 3]) world.replica(id).membership = { generation: id === 2 ? 4 : 5, members: [1, 2, 3] };
  return world;
}

test('a member that missed a finished membership change gets the configuration, and recovery goes on', async () => {
  const world = withMissedChange();
  world.createCluster();
  world.startOperator();
  const ready = await world.untilTimeline(1, 'level', isReady);
  expect(ready.status?.replicas?.map(({ generation }) => generation)).toEqual(['5', '5', '5']);
  world.wipe(3);
  await world.untilTimeline(1, 'restored', ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  expect(world.pulls()).toMatchObject([{ mconf: { generation: 5 } }]);
});

test('a timeline without an object gets one for it', async () => {
  const world = withMissedChange();
  world.createCluster({ inventory: { timelines: 'UnderReplicated', verifyInterval: '10s' } });
  world.startOperator();
  await world.untilTimeline(1, 'level', isReady);
  expect(world.askedFor(2, /^PUT .*\/membership$/)).toBe(1);
});

test('nothing is delivered while recovery is paused', async () => {
  const world = withMissedChange();
  world.createCluster({ paused: true });
  world.startOperator();
  await world.untilTimeline(1, 'seen', (timeline) => reasonsOf(timeline).startsWith('ReplicaUnreachable'));
  await world.pass(60);
  expect(world.askedFor(2, /PUT/)).toBe(0);
});
