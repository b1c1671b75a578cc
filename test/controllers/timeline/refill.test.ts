import { expect, test } from 'vitest';
import { prefixOf } from '../../simulation/neon/log.ts';
import { emptyReplica } from '../../simulation/neon/safekeeper.ts';
import { isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('a replica that a compute created again without a generation gets it behind a fence', async () => {
  const world = await Stage.ready({ generations: 'OnSafekeepers' });
  const compute = await world.startCompute(1);
  // It has greeted the new replica, and gets no further.
  compute.cutOffFrom = [3];
  world.exchange(3, 1, emptyReplica());
  const generationOf = (id: number) => world.replica(id).membership.generation;
  const hollow = await world.untilTimeline(1, 'hollow', (timeline) => stateOf(timeline, 3) === 'Hollow');
  expect(hollow.status?.message).toContain('has no vote');
  expect([generationOf(3), compute.elections]).toEqual([0, 1]);

  await world.until('it has the configuration', () => generationOf(3) === generationOf(1));
  const refilled = await world.untilTimeline(1, 'refilled', ({ status }) =>
    status?.message?.includes('its missing WAL. '),
  );
  expect(reasonsOf(refilled)).toBe('ReplicaHollow/-/ReplicaHollow');
  await world.pass(60);
  expect([compute.elections, world.pulls()]).toEqual([2, []]);
});

test('a replica that is being refilled stays hollow when its safekeeper was away for a moment', async () => {
  const world = new Stage();
  const log = prefixOf(world.replica(1).log, 30);
  for (const id of [1, 2]) Object.assign(world.replica(id), { log, commit: log.end });
  const fillTo = (end: number) => Object.assign(world.replica(3), { log: prefixOf(log, end), commit: end });
  world.exchange(3, 1, { ...emptyReplica(), term: 1 });
  world.createCluster();
  world.startOperator();
  await world.untilTimeline(1, 'created again', (timeline) => stateOf(timeline, 3) === 'Hollow');
  // More than its peers know that it had, and less than they have committed.
  fillTo(10);
  world.stop(3);
  await world.untilTimeline(1, 'away', (timeline) => stateOf(timeline, 3) === 'Unreachable');
  world.start(3);
  const back = await world.untilTimeline(1, 'back', (timeline) => stateOf(timeline, 3) !== 'Unreachable');
  expect(stateOf(back, 3)).toBe('Hollow');
  fillTo(log.end);
  await world.untilTimeline(1, 'refilled', isReady);
});
