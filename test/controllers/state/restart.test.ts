import { expect, test } from 'vitest';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const isPulling = (timeline: Parameters<typeof reasonsOf>[0]) => reasonsOf(timeline) === 'ReplicaLost/Pulling/-';

const isCancelled = (world: Stage) => world.proxy(2).asked(/pull_timeline/)[0]!.isAbandoned;

/** The first pull to safekeeper 2 has begun, and does not end by itself. */
async function pulling(): Promise<Stage> {
  const world = await Stage.ready({}, { recovery: { stallTimeout: '1h', pullTimeout: '2h' } });
  world.proxy(2).react = onRequest(/pull_timeline/, { kind: 'Stall' }, 1);
  world.wipe(2);
  await world.untilTimeline(1, 'pulling', isPulling);
  await world.until('the pull is sent', () => world.pulls().length > 0);
  return world;
}

test('an operator that stops in the middle of a pull cancels it, and the next one heals once', async () => {
  const world = await pulling();
  await world.stopOperator();
  expect(isCancelled(world)).toBe(true);
  world.startOperator();
  const healed = await world.untilTimeline(1, 'healed', isReady);
  expect(world.pulls()).toHaveLength(2);
  expect(healed.status?.history).toMatchObject([{ outcome: 'Recovered' }]);
  expect(healed.status?.recovery).toBeUndefined();
});

test('deleting an object cancels its pull, and never deletes the timeline', async () => {
  const world = await pulling();
  world.patch('cluster', { spec: { inventory: { timelines: 'None' } } });
  // A reconcile with the old spec would create the object again.
  await world.untilCluster('visited', ({ metadata, status }) => status?.observedGeneration === metadata.generation);
  world.deleteTimeline(1);
  await world.until('the pull is cancelled', () => isCancelled(world));
  expect(world.timelines()).toEqual([]);
  expect([1, 2, 3].map((id) => world.askedFor(id, /^DELETE/))).toEqual([0, 0, 0]);
  // Its slot is free for the next one.
  world.createTimeline(1);
  await world.untilTimeline(1, 'healed', isReady);
});

test('the pull to a safekeeper that is no longer a member is cancelled', async () => {
  const world = await pulling();
  world.patch(1, { spec: { members: [1] } });
  const cancelled = await world.untilTimeline(1, 'cancelled', ({ status }) => status?.history?.length === 1);
  const message = 'safekeeper 2 is no longer a member';
  expect(cancelled.status?.history?.[0]).toMatchObject({ recipient: 2, outcome: 'Cancelled', message });
  await world.until('the pull is cancelled', () => isCancelled(world));
  const ready = await world.untilTimeline(1, 'Ready', isReady);
  expect(ready.status).toMatchObject({ redundancy: '1/1', members: [1] });
  expect(world.pulls()).toHaveLength(1);
});

test('new addresses of safekeepers cancel a pull', async () => {
  const world = await pulling();
  const moved = [1, 2, 3].map((id) => ({ id, url: world.route(`moved-${id}`, id) }));
  world.patch('cluster', { spec: { safekeepers: moved } });
  await world.until('the pull is cancelled', () => isCancelled(world));
  await world.untilTimeline(1, 'healed', isReady);
});

test.each([
  ['no member', 4],
  ['a member that has no part in it', 3],
])('moving %s to another address leaves a pull alone', async (_who, id) => {
  const world = new Stage({ safekeepers: 4 });
  world.createTimeline(1, { members: [1, 2, 3] });
  world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  world.proxy(2).react = onRequest(/pull_timeline/, { kind: 'Delay', delayMs: 40_000 });
  world.wipe(2);
  await world.until('the pull is sent', () => world.pulls().length > 0);
  const safekeepers = world.addresses.with(id - 1, { id, url: world.route('moved', id) });
  world.patch('cluster', { spec: { safekeepers } });
  const healed = await world.untilTimeline(1, 'healed', ({ status }) => status?.history?.length === 1);
  expect(healed.status?.history).toMatchObject([{ recipient: 2, donor: 1, outcome: 'Recovered' }]);
  expect(world.pulls()).toHaveLength(1);
});

test('a new operator that sees timelines before their cluster reports nothing wrong', async () => {
  const world = new Stage();
  world.createCluster();
  world.startOperator();
  const [before] = await world.untilTimelines('Ready', 1, isReady);
  await world.stopOperator();
  world.api.react = onRequest(/^GET .*safekeeperclusters$/, { kind: 'Delay', delayMs: 7_500 }, 1);
  world.startOperator();
  await world.pass(20);
  expect(world.timeline(1).metadata.resourceVersion).toBe(before?.metadata.resourceVersion);
});

test('a restarted operator goes on with the grace period of its predecessor, unless the safekeeper was restarted, too', async () => {
  const world = await Stage.ready({}, { recovery: { gracePeriod: '1h' } });
  world.wipe(2);
  const lost = await world.untilTimeline(1, 'lost', (skt) => stateOf(skt, 2) === 'Lost');
  await world.stopOperator();
  const longAgo = new Date(Date.parse(lost.status?.replicas?.[1]?.lostSince ?? '') - 2 * 60 * 60_000).toISOString();
  const replicas = (process: string | undefined) =>
    lost.status?.replicas?.map((replica) =>
      replica.state === 'Lost' ? { ...replica, lostSince: longAgo, processStartedAt: process } : replica,
    );

  world.patch(1, { status: { replicas: replicas('2020-01-01T00:00:00Z') } });
  world.startOperator();
  await world.pass(60);
  expect(world.pulls()).toEqual([]);
  await world.stopOperator();

  world.patch(1, { status: { replicas: replicas(lost.status?.replicas?.[1]?.processStartedAt) } });
  world.startOperator();
  await world.untilTimeline(1, 'restored', isReady);
  expect(world.pulls()).toHaveLength(1);
});
