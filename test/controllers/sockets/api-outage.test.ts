import { expect, test } from 'vitest';
import { isReady, stateOf } from '../../support/controllers/conditions.ts';
import { place, TestWorld } from '../../support/controllers/test-operator.ts';

test('an API server restarts, and is away while a disk is lost', async () => {
  await using world = await TestWorld.start(3, place(2), { ownApi: true });
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  await world.api.restart(async () => {
    await world.wipe(2);
    await world.pass(40);
  });
  const healed = await world.untilTimelines(
    'healed',
    2,
    (skt) => isReady(skt) && skt.status?.history?.[0] !== undefined,
  );
  for (const { status } of healed)
    expect(status?.history?.filter(({ outcome }) => outcome === 'Recovered')).toMatchObject([{ recipient: 2 }]);
});

test('broken watches and a lost history do no harm', async () => {
  await using world = await TestWorld.start(3, place(1), { ownApi: true });
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  await world.api.expire();
  world.api.door.dropWatches();
  await world.wipe(2);
  await world.patch('1', { spec: { recovery: { gracePeriod: '20s' } } });
  const healed = await world.untilTimeline('1', 'healed', ({ status }) => status?.history?.length === 1);
  expect(stateOf(healed, 2)).toBe('Present');
  expect(healed.status?.observedGeneration).toBe(2);
});
