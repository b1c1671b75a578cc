import { expect, test } from 'vitest';
import { isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

/** Two timelines on safekeepers 1, 2 and 3, and an empty fourth one. */
async function startWorld(): Promise<Stage> {
  const world = new Stage({ safekeepers: 4, timelines: 2 });
  const safekeepers = world.addresses;
  world.createCluster({ safekeepers: safekeepers.slice(0, 3), recovery: { unknownTimeout: '30s' } });
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  world.patch('cluster', { spec: { safekeepers } });
  return world;
}

const REPLACE = { spec: { replace: [{ safekeeper: 3, by: 4 }] } };

test('a safekeeper that is gone for good gets a successor under another id, and must not return', async () => {
  const world = await startWorld();
  world.stop(3);
  world.patch('cluster', REPLACE);
  const moved = await world.untilTimelines('all have moved', 2, (skt) => isReady(skt) && stateOf(skt, 4) === 'Present');
  for (const { status } of moved) {
    expect(status?.members).toEqual([1, 2, 4]);
    expect(status?.replacement).toMatchObject({ safekeepers: [3], hasMoved: true, computeHasList: false });
    expect(status?.replacement?.neonSafekeepers.split(',')).toHaveLength(3);
    expect(status?.history).toMatchObject([{ recipient: 4, outcome: 'Recovered' }]);
  }
  const progress = { safekeeper: 3, by: 4, timelines: 2, copied: 2, waiting: 2 };
  const done = await world.untilCluster('it is safe without 3', (skc) => isReady(skc));
  expect(done.status?.replacements).toEqual([progress]);
  expect(done.status?.maintenance).toMatchObject({ allowed: true });

  world.start(3);
  const alarm = await world.untilTimeline(1, 'it is noticed', (skt) =>
    reasonsOf(skt).startsWith('ReplacedSafekeeperRuns/'),
  );
  expect(alarm.status?.message).toContain('Safekeeper 3 was replaced, but still responds');
  world.stop(3);
  await world.untilTimelines('it is stopped', 2, isReady);
});

test('a safekeeper that runs is not replaced, and its entry can be taken back', async () => {
  const world = await startWorld();
  world.patch('cluster', REPLACE);
  await world.settles();
  world.stop(3);
  await world.untilTimeline(1, 'it is missed', (skt) => stateOf(skt, 4) === 'Lost');
  world.start(3);
  await world.untilTimelines('it is back', 2, (skt) => isReady(skt) && stateOf(skt, 3) === 'Present');
  world.patch('cluster', { spec: { replace: null } });
  await world.settles();
  expect(world.timeline(1).status).toMatchObject({ members: [1, 2, 3] });
  expect(world.pulls()).toEqual([]);
});

test('one that was silent for long and answers right before the copy keeps its timelines', async () => {
  const world = await startWorld();
  const proxy = world.proxy(3);
  const isFenced = () => [1, 2].some((id) => world.askedFor(id, /term_bump$/) > 0);
  proxy.react = () => (isFenced() ? undefined : { kind: 'Delay', delayMs: 20_000 });
  world.patch('cluster', REPLACE);
  await world.until('fenced', isFenced);
  await world.untilTimelines('it is still a member', 2, (skt) => isReady(skt) && stateOf(skt, 3) === 'Present');
  expect(world.pulls()).toEqual([]);
});

test('timelines without an object get their successor, too, also from an operator that never saw the old one', async () => {
  const world = new Stage({ safekeepers: 4, timelines: 2 });
  world.stop(3);
  const inventory = { timelines: 'UnderReplicated' };
  world.createCluster({ ...REPLACE.spec, inventory, recovery: { unknownTimeout: '30s' } });
  world.startOperator();
  await world.untilTimelines('all have moved', 2, (skt) => isReady(skt) && stateOf(skt, 4) === 'Present');
  await world.untilCluster('it is safe', isReady);
  expect(world.pulls()).toHaveLength(2);
});

test('a successor that has a timeline keeps it when another one is named', async () => {
  const world = new Stage({ safekeepers: 5, timelines: 2 });
  const safekeepers = world.addresses;
  world.createCluster({ safekeepers: safekeepers.slice(0, 3), recovery: { unknownTimeout: '30s' } });
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  world.patch(1, { spec: { members: [1, 2, 3] } });
  world.patch('cluster', { spec: { safekeepers } });
  world.stop(3);
  world.patch('cluster', REPLACE);
  await world.untilTimelines('all have moved', 2, (skt) => isReady(skt) && stateOf(skt, 4) === 'Present');

  world.patch('cluster', { spec: { replace: [{ safekeeper: 3, by: 5 }] } });
  const unsure = await world.untilTimeline(1, 'a person is asked', (skt) =>
    reasonsOf(skt).startsWith('MembersUnknown/'),
  );
  expect(unsure.status?.message).toContain('Set spec.members to [1, 2, 4]');
  await world.settles();
  world.patch('cluster', { spec: { replace: null } });
  world.wipe(3);
  await world.settles();
  expect(reasonsOf(world.timeline(1))).toMatch(/^MembersUnknown/);
  world.patch(1, { spec: { members: [1, 2, 4] } });
  await world.untilTimeline(1, 'it is safe', (skt) => isReady(skt) && skt.spec.members?.includes(4) === true);
  const timelines = world.timelines();
  expect(timelines.map(({ status }) => status?.members)).toEqual([
    [1, 2, 4],
    [1, 2, 4],
  ]);
  expect(world.pulls()).toHaveLength(2);
});
