import { expect, test } from 'vitest';
import { isReady } from '../../support/controllers/conditions.ts';
import { place, TestWorld } from '../../support/controllers/test-operator.ts';

const HELD = { metadata: { finalizers: ['example.com/backup'] } };
const FREE = { metadata: { finalizers: [] } };

test('an object whose deletion is held up by a finalizer does not go on claiming safety', async () => {
  await using world = await TestWorld.start(3, place(2));
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  await world.patch('1', HELD);
  await world.deleteTimeline('1');
  const timeline = await world.untilTimeline('1', 'it says so', ({ status }) => status?.state === 'BeingDeleted');
  expect(timeline.status?.message).toContain('finalizer example.com/backup');
  await world.wipe(2);
  await expect.poll(() => world.pulls().length).toBe(2);
  await world.patch('1', FREE);
  await world.untilTimelines('it has a new object', 2, isReady);

  await world.patch('cluster', HELD);
  await world.deleteCluster();
  await world.untilCluster('it says so', ({ status }) => status?.state === 'BeingDeleted');
  await world.untilTimelines('so do its timelines', 2, ({ status }) => status?.state === 'BeingDeleted');
});
