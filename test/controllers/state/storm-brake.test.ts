import { expect, test } from 'vitest';
import { TIMELINE_RESOURCE } from '../../../src/api/names.ts';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { timelineId } from '../../simulation/neon/timeline.ts';
import { isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('losses on two safekeepers at once stop all recoveries until a person raises the limit', async () => {
  const world = await Stage.ready({ timelines: 4 }, { recovery: { gracePeriod: '60s' } });
  world.exchange(2, 1, undefined);
  world.exchange(3, 2, undefined);

  await world.untilCluster(
    'the brake, for what was lost',
    (skc) =>
      reasonsOf(skc) === 'StormBrake/-/StormBrake' && skc.status?.message?.includes('spec.recovery.maxLost') === true,
  );
  await world.untilTimeline(1, 'braked', (timeline) => reasonsOf(timeline) === 'ReplicaLost/-/StormBrake');
  await world.untilTimeline(2, 'braked', (timeline) => reasonsOf(timeline) === 'ReplicaLost/-/StormBrake');
  expect(world.pulls()).toEqual([]);
  await world.untilEvents('StormBrake');

  // Another operator has not seen the storm, and its grace period begins again.
  await world.stopOperator();
  world.startOperator();
  await world.pass(150);
  expect(world.pulls()).toEqual([]);
  await world.untilTimeline(1, 'still braked', (timeline) => reasonsOf(timeline) === 'ReplicaLost/-/StormBrake');
  world.patch('cluster', { spec: { recovery: { maxLost: '100%' } } });
  await world.untilTimelines('healed', 4, isReady);
  await world.untilCluster('Ready', isReady);
});

test('one safekeeper that loses everything is healed within the limits, with some timelines waiting', async () => {
  const world = await Stage.ready({ timelines: 4 }, { recovery: { maxConcurrent: 1 } });
  world.proxy(2).react = onRequest(/pull_timeline/, { kind: 'Stall' });
  world.wipe(2);
  const all = await world.untilTimelines('one pulls, the others wait', 4, (timeline) =>
    ['ReplicaLost/Pulling/-', 'ReplicaLost/Queued/-'].includes(reasonsOf(timeline)),
  );
  expect(all.filter((timeline) => reasonsOf(timeline).includes('Pulling'))).toHaveLength(1);
  await world.until('the pull is asked for', () => world.pulls().length > 0);
  await world.pass(15);
  expect(world.pulls()).toHaveLength(1);
  const pulling = all.find((timeline) => reasonsOf(timeline).includes('Pulling'))!;
  world.proxy(2).react = () => undefined;
  // The waiting timeline is removed; its ticket must not hold up the queue.
  const waiting = all.find((timeline) => timeline !== pulling)!;
  world.patch('cluster', { spec: { inventory: { timelines: 'None' } } });
  for (const { metadata } of [waiting, pulling]) world.kubernetes.delete(TIMELINE_RESOURCE.plural, metadata.name);
  await world.untilTimelines('the rest is healed', 2, isReady);
});

test('replicas that moved to another safekeeper are no losses', async () => {
  const world = await Stage.ready(
    { safekeepers: 4, timelines: 3, generations: 'Everywhere' },
    { recovery: { gracePeriod: '60s' } },
  );
  void world.simulated.storageController.move(world.truth(1), [1, 3, 4]);
  void world.simulated.storageController.move(world.truth(2), [1, 2, 4]);
  await world.untilTimelines('Ready with their new members', 3, (timeline) => {
    const hasMoved = timeline.spec.timelineId !== timelineId(3);
    return isReady(timeline) && timeline.status?.members?.includes(4) === hasMoved;
  });
  await world.untilCluster('Ready', isReady);
  world.wipe(1);
  await world.untilTimelines('healed', 3, (timeline) => isReady(timeline) && timeline.status?.history?.length === 1);
});
