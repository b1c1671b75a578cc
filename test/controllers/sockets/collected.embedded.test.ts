import { expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { isReady } from '../../support/controllers/conditions.ts';
import { place, TestWorld } from '../../support/controllers/test-operator.ts';

test('timelines that go with their cluster raise no alarm', async () => {
  await using world = await TestWorld.start(3, place(2));
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  await world.deleteCluster();
  await eventually('all are collected', async () => (await world.timelines()).length === 0);
  await world.pass(20);
  expect(await world.eventReasons()).toEqual([]);
});
