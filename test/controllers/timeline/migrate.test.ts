import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../../src/api/resources.ts';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { type Obstacle, STORAGE_CONTROLLER_URL } from '../../simulation/neon/storage-controller.ts';
import { isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { createPod, createPods, deletePod, DISCOVERY } from '../../support/controllers/pods.ts';
import { Stage } from '../../support/controllers/stage.ts';

const REPLACE = { spec: { replace: [{ safekeeper: 3, by: 4 }] } };
const DRAIN = { spec: { drain: [{ safekeeper: 3, to: 4 }] } };
const NUMBERS = [1, 2, 3];

/** Timelines with generation 1 on safekeepers 1, 2 and 3, an empty fourth one, and their storage controller. */
function startWorld(safekeepers = 4): Stage {
  const world = new Stage({
    safekeepers,
    timelines: NUMBERS.length,
    generations: 'Everywhere',
    storageController: true,
  });
  world.createCluster({ storageController: { url: STORAGE_CONTROLLER_URL }, recovery: { unknownTimeout: '15s' } });
  return world;
}

/** The next migrations break off at these obstacles, and no later one. */
function obstruct(world: Stage, ...obstacles: Obstacle[]): void {
  world.simulated.storageController.obstacles = obstacles;
}

const always = (obstacle: Obstacle) => Array.from({ length: 100 }, () => obstacle);
const onceEach = (obstacle: Obstacle) => NUMBERS.map(() => obstacle);
const migrationsOf = (world: Stage) => world.controller.asked(/migrate$/);
const computeLists = (world: Stage) => world.neon.timelines.map(({ computeList }) => computeList.join());
const MOVED = NUMBERS.map(() => '1,2,4');

/** All timelines are on 1, 2 and 4, and their computes know it. */
async function untilMoved(world: Stage): Promise<void> {
  const hasList = (skt: Parameters<typeof isReady>[0]) =>
    'replacement' in (skt.status ?? {}) && JSON.stringify(skt.status).includes('"computeHasList":true');
  const moved = await world.untilTimelines('moved', NUMBERS.length, (skt) => isReady(skt) && hasList(skt));
  for (const { status } of moved) {
    expect(status?.members).toEqual([1, 2, 4]);
    expect(status?.replacement).toMatchObject({ safekeepers: [3], hasMoved: true });
  }
  expect(computeLists(world)).toEqual(MOVED);
}

test('with a storage controller a replaced safekeeper leaves its timelines by migrations', async () => {
  const world = startWorld();
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  world.patch('cluster', REPLACE);
  await world.settles();
  // It still answers.
  expect(world.controller.asked(/migrate/)).toEqual([]);
  obstruct(world, 'Collision', 'NoNotice');
  world.stop(3);
  await untilMoved(world);
  expect(migrationsOf(world)).toHaveLength(NUMBERS.length + 2);
  const progress = { safekeeper: 3, by: 4, timelines: 3, copied: 3, waiting: 0 };
  const cluster = await world.untilCluster(
    'safe',
    (skc) => isReady(skc) && skc.status?.replacements?.[0]?.waiting === 0,
  );
  expect(cluster.status?.replacements).toEqual([progress]);
});

test('the operator fills a new member that the storage controller cannot fill', async () => {
  const world = startWorld();
  obstruct(world, ...always('SlowPull'));
  world.stop(3);
  world.patch('cluster', REPLACE);
  world.startOperator();
  await untilMoved(world);
  for (const { status } of world.timelines()) {
    expect(status?.history).toMatchObject([{ recipient: 4, outcome: 'Recovered' }]);
  }
  // Never while the new member was empty: the storage controller would fill it without a fence.
  expect(migrationsOf(world)).toHaveLength(2 * NUMBERS.length);
});

test('a migration waits for the end of a pause, and a restarted operator finishes what computes do not know', async () => {
  const world = startWorld();
  world.stop(3);
  world.patch('cluster', { spec: { ...REPLACE.spec, paused: true } });
  world.startOperator();
  await world.untilTimelines('missed', NUMBERS.length, (skt) => stateOf(skt, 3) === 'Unreachable');
  await world.pass(30);
  expect(world.controller.asked(/migrate/)).toEqual([]);
  obstruct(world, ...onceEach('NoNotice'));
  world.patch('cluster', { spec: { paused: false } });
  await world.until('all have other members', () => world.neon.timelines.every(({ members }) => members.includes(4)));
  await world.stopOperator();
  world.startOperator();
  await untilMoved(world);
});

test('a replacement is taken back as long as the new members are not committed', async () => {
  const world = startWorld();
  obstruct(world, ...always('SlowPull'));
  world.stop(3);
  world.patch('cluster', { spec: { ...REPLACE.spec, recovery: { mode: 'Propose' } } });
  world.startOperator();
  await world.untilTimelines('half-way', NUMBERS.length, ({ status }) => status?.replacement?.problem !== undefined);
  world.patch('cluster', { spec: { replace: null, recovery: { mode: 'Automatic' } } });
  world.start(3);
  await world.untilTimelines('as before', NUMBERS.length, (skt) => isReady(skt) && stateOf(skt, 3) === 'Present');
  for (const { membership } of world.neon.timelines) expect(membership).toEqual({ generation: 3, members: [1, 2, 3] });
  const [timeline] = world.timelines();
  expect(reasonsOf(timeline!)).toBe('AllReplicasPresent/-/-');
  expect(world.controller.asked(/abort/)).toHaveLength(NUMBERS.length);
});

test('a migration goes on that was broken off before every old member knew of it', async () => {
  const world = startWorld();
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  obstruct(world, ...onceEach('HalfTold'));
  world.patch('cluster', DRAIN);
  await untilMoved(world);
});

test('what a broken migration left on the drained safekeeper is gone before the storage controller returns', async () => {
  const world = startWorld();
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  obstruct(world, ...onceEach('NotExcluded'), ...always('Collision'));
  world.patch('cluster', DRAIN);
  await world.until('they are deleted', () =>
    world.neon.timelines.every((timeline) => world.neon.safekeeper(3).hasTombstone(timeline)),
  );
  obstruct(world);
  await untilMoved(world);
});

/** Drains safekeeper 3 until its timelines are on 4, too, but not further, and stops the operator. */
async function drainHalfWay(world: Stage): Promise<void> {
  obstruct(world, ...always('NotLevel'));
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  world.patch('cluster', DRAIN);
  await world.untilTimelines('half-way', NUMBERS.length, (skt) => stateOf(skt, 4) === 'Present');
  await world.stopOperator();
  obstruct(world);
}

test('a safekeeper that is only drained is waited for', async () => {
  const world = startWorld();
  await drainHalfWay(world);
  world.stop(3);
  const before = migrationsOf(world).length;
  world.startOperator();
  await world.untilTimelines('away', NUMBERS.length, (skt) => stateOf(skt, 3) === 'Unreachable');
  await world.pass(60);
  // The storage controller could not exclude it, and would delete its replicas with all uploaded WAL when it returns.
  expect(migrationsOf(world)).toHaveLength(before);
  world.start(3);
  await untilMoved(world);
});

test('another safekeeper at the address of a drained one does not count as it', async () => {
  const world = startWorld();
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  world.simulated.storageController.isHeld = true;
  world.patch('cluster', DRAIN);
  await world.until('all have begun', () => migrationsOf(world).length === NUMBERS.length);
  world.proxy(3).react = onRequest(/\/v1\/status$/, { kind: 'Answer', status: 200, body: { id: 9 } });
  await world.untilTimelines(
    'interrupted',
    NUMBERS.length,
    ({ status }) => status?.replacement?.problem?.includes('is unreachable') === true,
  );
  world.proxy(3).react = () => undefined;
  world.simulated.storageController.isHeld = false;
  await untilMoved(world);
});

/** Has the operator find the safekeepers by pods, at 10.0.0.1 and following. */
function discoverPods(world: Stage): void {
  createPods(world);
  world.patch('cluster', { spec: { safekeepers: null, discovery: DISCOVERY } });
}

test('a drained safekeeper is waited for, too, when no pod shows that it exists', async () => {
  const world = startWorld();
  discoverPods(world);
  await drainHalfWay(world);
  world.stop(3);
  deletePod(world, 'sk-3');
  // The status of another spec does not name it to the next operator.
  world.patch('cluster', { spec: { inventory: { interval: '4s' } } });
  const before = migrationsOf(world).length;
  world.startOperator();
  await world.untilTimelines('away', NUMBERS.length, (skt) => stateOf(skt, 3) === 'Unreachable');
  await world.pass(60);
  expect(migrationsOf(world)).toHaveLength(before);
  createPod(world, 'sk-3', '10.0.0.3');
  world.start(3);
  await untilMoved(world);
});

test('a safekeeper that does not start is replaced, too, after its cluster has got other names for pods', async () => {
  const world = startWorld();
  discoverPods(world);
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  world.stop(3);
  await world.untilTimelines('away', NUMBERS.length, (skt) => stateOf(skt, 3) === 'Unreachable');
  for (const { id } of world.addresses) world.route(`sk-${id}.safekeepers`, id);
  world.patch('cluster', { spec: { discovery: { pods: { host: '{pod}.safekeepers' } } } });
  await world.untilCluster('named', ({ status }) => status?.safekeepers?.[0]?.url === 'http://sk-1.safekeepers:7676');
  world.patch('cluster', REPLACE);
  await untilMoved(world);
});

test('nothing begins while the new safekeeper cannot take a timeline', async () => {
  const world = startWorld();
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  world.stop(4);
  world.patch('cluster', DRAIN);
  const says = (problem: string) => (skt: SafekeeperTimeline) =>
    isReady(skt) && skt.status?.replacement?.problem?.includes(problem) === true;
  await world.untilTimelines('postponed', NUMBERS.length, says('safekeeper 4 is unreachable'));
  await world.untilCluster('it says why', ({ status }) => status?.replacements?.[0]?.problem !== undefined);
  const full = { capacity_bytes: 1_000_000_000, usage_bytes: 950_000_000, data_dir: '/data' };
  world.proxy(4).react = onRequest(/filesystem_usage/, { kind: 'Answer', status: 200, body: full });
  world.start(4);
  // The storage controller may still have to delete there what was moved away before.
  await world.untilTimelines('back', NUMBERS.length, says('has only just started'));
  await world.untilTimelines('still postponed', NUMBERS.length, says('has no space'));
  expect(world.controller.asked(/migrate/)).toEqual([]);
  world.proxy(4).react = () => undefined;
  await untilMoved(world);
});

test('without objects, too, a restarted operator has the storage controller tell computes', async () => {
  const world = startWorld();
  world.patch('cluster', { spec: { inventory: { timelines: 'None', verifyInterval: '10s' } } });
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  obstruct(world, ...always('ComputeNotTold'));
  world.patch('cluster', DRAIN);
  await world.until('only computes do not know', () => world.neon.safekeeper(3).disk.size === 0);
  await world.stopOperator();
  expect(computeLists(world)).not.toContain('1,2,4');
  obstruct(world);
  world.startOperator();
  await world.until('computes are told', () => isDeepStrictEqual(computeLists(world), MOVED));
  // Once is enough.
  const asked = migrationsOf(world).length;
  await world.pass(60);
  expect(migrationsOf(world)).toHaveLength(asked);
  expect(world.timelines()).toEqual([]);
});

test('without objects, too, no safekeeper may be stopped during a migration', async () => {
  const world = startWorld();
  world.patch('cluster', { spec: { inventory: { timelines: 'None' } } });
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  world.simulated.storageController.isHeld = true;
  world.patch('cluster', DRAIN);
  const mayStop = ({ status }: SafekeeperCluster) => status?.maintenance?.allowed;
  await world.untilCluster('held', (skc) => mayStop(skc) === false);
  for (let seconds = 0; seconds < 60; seconds++) {
    await world.pass(1);
    expect(mayStop(world.cluster())).toBe(false);
  }
  world.simulated.storageController.isHeld = false;
  await world.untilCluster('over', (skc) => mayStop(skc) === true);
  expect(computeLists(world)).toEqual(MOVED);
});

test('a change is taken back for a while when another member loses its disk before the new one has the timeline', async () => {
  const world = startWorld();
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  obstruct(world, ...always('SlowPull'));
  world.patch('cluster', DRAIN);
  await world.untilTimelines('half-way', NUMBERS.length, ({ status }) => status?.members?.length === 4);
  world.wipe(2);
  await world.until('all are taken back', () => world.controller.asked(/abort$/).length === NUMBERS.length);
  obstruct(world);
  await untilMoved(world);
});

test('timelines go further when the safekeeper that gets them is gone for good itself', async () => {
  const world = startWorld(5);
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  obstruct(world, ...always('SlowPull'));
  world.patch('cluster', DRAIN);
  await world.untilTimelines('half-way', NUMBERS.length, ({ status }) => status?.members?.length === 4);
  world.stop(4);
  obstruct(world);
  world.patch('cluster', { spec: { replace: [{ safekeeper: 4, by: 5 }] } });
  await world.untilTimelines('moved', NUMBERS.length, (skt) => isReady(skt) && skt.status?.members?.join() === '1,2,5');
});

test('a change that only the storage controller knows is taken back as well', async () => {
  const world = startWorld();
  obstruct(world, ...always('NotTold'));
  world.startOperator();
  await world.untilTimelines('Ready', NUMBERS.length, isReady);
  world.patch('cluster', DRAIN);
  await world.untilTimelines('stuck', NUMBERS.length, ({ status }) => status?.replacement?.problem !== undefined);
  world.patch('cluster', { spec: { drain: null } });
  await world.untilTimelines(
    'as before',
    NUMBERS.length,
    (skt) => isReady(skt) && skt.status?.replacement === undefined,
  );
  for (const { membership } of world.neon.timelines) expect(membership).toEqual({ generation: 3, members: [1, 2, 3] });
});

test('a change is not finished while a new member lacks its own history', async () => {
  const world = startWorld();
  await drainHalfWay(world);
  // As if an older disk had been put back.
  for (const number of NUMBERS) {
    const { status } = world.timeline(number);
    const replicas = status?.replicas?.map((replica) =>
      replica.safekeeperId === 4 ? { ...replica, term: String(2n ** 60n) } : replica,
    );
    world.patch(number, { status: { replicas } });
  }
  const before = migrationsOf(world).length;
  world.startOperator();
  await world.untilTimelines('hollow', NUMBERS.length, (skt) => reasonsOf(skt) === 'ReplicaHollow/-/ReplicaHollow');
  await world.pass(60);
  expect(migrationsOf(world)).toHaveLength(before);
});

test('what has not begun to move counts as not copied', async () => {
  const world = startWorld();
  world.patch('cluster', { spec: { inventory: { timelines: 'UnderReplicated' } } });
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  // Nothing moves during a pause.
  world.patch('cluster', { spec: { ...DRAIN.spec, paused: true } });
  const hasSpec = ({ metadata, status }: SafekeeperCluster) => status?.observedGeneration === metadata.generation;
  const seen: unknown[] = [];
  await world.untilCluster('begun', (skc) => {
    if (hasSpec(skc)) seen.push(skc.status?.replacements?.[0]?.timelines);
    return hasSpec(skc) && skc.status?.replacements?.[0]?.waiting === NUMBERS.length;
  });
  expect(new Set(seen)).toEqual(new Set([NUMBERS.length]));
});

test.each(['All', 'UnderReplicated'])(
  'with timelines: %s a safekeeper that runs is drained safely',
  async (timelines) => {
    const world = startWorld();
    world.patch('cluster', { spec: { inventory: { timelines } } });
    world.startOperator();
    await world.untilCluster('Ready', isReady);
    world.patch('cluster', DRAIN);
    await untilMoved(world);
    const done = { safekeeper: 3, by: 4, timelines: 3, copied: 3, waiting: 0 };
    await world.untilCluster('done', ({ status }) => isDeepStrictEqual(status?.replacements, [done]));
    expect(migrationsOf(world)).toHaveLength(NUMBERS.length);
    // The old member has given up its replicas, and nothing asks for them.
    await world.settles();
    await world.untilTimelines('still Ready', NUMBERS.length, isReady);
    expect(world.eventReasons()).not.toContain('ReplicaLost');
  },
);
