import { expect, test } from 'vitest';
import { emptyReplica } from '../../simulation/neon/safekeeper.ts';
import { isReady, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('UnderReplicated: finds trouble that no list shows; other timelines get no object', async () => {
  const world = await Stage.ready(
    { timelines: 4 },
    { inventory: { timelines: 'UnderReplicated', verifyInterval: '10s' } },
  );
  await world.pass(30);
  expect(world.timelines()).toEqual([]);
  world.exchange(2, 3, emptyReplica());
  await world.untilTimeline(3, 'hollow', (skt) => stateOf(skt, 2) === 'Hollow');
  expect(world.timelines()).toHaveLength(1);
});

test('UnderReplicated: a lost disk is restored with objects created for that', async () => {
  const world = new Stage({ timelines: 4 });
  world.createCluster({ inventory: { timelines: 'UnderReplicated' } });
  world.startOperator();
  const before = await world.untilCluster('Ready', isReady);
  expect(before.status).toMatchObject({ message: 'Safe: 4 of 4 timelines have all their replicas.' });
  world.wipe(3);
  await world.untilTimelines('healed', 4, ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  expect(world.pulls()).toHaveLength(4);
});
