import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../src/api/resources.ts';
import { generation } from '../../src/domain/membership.ts';
import { HttpClient } from '../../src/http/client.ts';
import { placeTimeline, TENANT } from '../agent/test-agent.ts';
import { TestStorageController } from '../support/storage-controller.ts';
import { createPod, deletePod, LABELS, PodNetwork } from './pod-network.ts';
import { onRequest } from './proxy.ts';
import { isReady, type OperatorOptions, reasonsOf, stateOf, TestWorld, timelineId } from './test-operator.ts';

const REPLACE = { spec: { replace: [{ safekeeper: 3, by: 4 }] } };
const DRAIN = { spec: { drain: [{ safekeeper: 3, to: 4 }] } };
const DIGITS = ['1', '2', '3'];

/** Timelines with generation 1 on safekeepers 1, 2 and 3, an empty fourth one, and their storage controller. */
async function startWorld(
  safekeeperCount = 4,
): Promise<{ world: TestWorld; controller: TestStorageController } & AsyncDisposable> {
  const controller = await TestStorageController.start();
  const members = [1n, 2n, 3n].map((id) => ({ id: id as never, host: `sk-${id}`, pgPort: 5454 }));
  const membership = { generation: generation(1), members, newMembers: null };
  const world = await TestWorld.start(safekeeperCount, async (dataDirectory, id) => {
    for (const digit of id < 4 ? DIGITS : []) {
      const ids = { tenantId: TENANT, timelineId: timelineId(digit) };
      await placeTimeline(dataDirectory, {
        snapshot: 'resident_partial',
        ...ids,
        change: (file) => ({ ...file, membership }),
      });
    }
  });
  for (const digit of DIGITS) controller.add(TENANT, timelineId(digit), { generation: 1, members: [1, 2, 3] });
  for (const { id, proxy } of world.safekeepers) controller.migrations.safekeepers.set(id, proxy.url);
  await world.createCluster({ storageController: { url: controller.url }, recovery: { unknownTimeout: '15s' } });
  return {
    world,
    controller,
    async [Symbol.asyncDispose]() {
      await world[Symbol.asyncDispose]();
      await controller[Symbol.asyncDispose]();
    },
  };
}

/** All timelines are on 1, 2 and 4, and their computes know it. */
async function untilMoved({ world, controller }: Awaited<ReturnType<typeof startWorld>>): Promise<void> {
  const hasList = (skt: Parameters<typeof isReady>[0]) =>
    'replacement' in (skt.status ?? {}) && JSON.stringify(skt.status).includes('"computeHasList":true');
  const moved = await world.untilTimelines('moved', DIGITS.length, (skt) => isReady(skt) && hasList(skt));
  for (const { spec, status } of moved) {
    expect(status?.members).toEqual([1, 2, 4]);
    expect(status?.replacement).toMatchObject({ safekeepers: [3], hasMoved: true });
    expect(controller.migrations.told.get(spec.timelineId)).toEqual([1, 2, 4]);
  }
}

test('with a storage controller a replaced safekeeper leaves its timelines by migrations', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  world.startOperator();
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  await world.patch('cluster', REPLACE);
  await world.settles();
  // It still answers.
  expect(controller.asked(/migrate/)).toEqual([]);
  controller.migrations.obstacles.push('Collision', 'NoNotice');
  await world.safekeeper(3).stop();
  await untilMoved(run);
  expect(controller.asked(/migrate$/)).toHaveLength(DIGITS.length + 2);
  const progress = { safekeeper: 3, by: 4, timelines: 3, copied: 3, waiting: 0 };
  const cluster = await world.untilCluster(
    'safe',
    (skc) => isReady(skc) && skc.status?.replacements?.[0]?.waiting === 0,
  );
  expect(cluster.status?.replacements).toEqual([progress]);
});

test('the operator fills a new member that the storage controller cannot fill', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  controller.migrations.obstacles.push(...Array.from({ length: 30 }, () => 'SlowPull' as const));
  await world.safekeeper(3).stop();
  await world.patch('cluster', REPLACE);
  world.startOperator();
  await untilMoved(run);
  for (const { status } of await world.timelines()) {
    expect(status?.history).toMatchObject([{ recipient: 4, outcome: 'Recovered' }]);
  }
  // Never while the new member was empty: the storage controller would fill it without a fence.
  expect(controller.asked(/migrate$/)).toHaveLength(2 * DIGITS.length);
});

test('a migration waits for the end of a pause, and a restarted operator finishes what computes do not know', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  await world.safekeeper(3).stop();
  await world.patch('cluster', { spec: { ...REPLACE.spec, paused: true } });
  const first = world.startOperator();
  await world.untilTimelines('missed', DIGITS.length, (skt) => stateOf(skt, 3) === 'Unreachable');
  await world.pass(30);
  expect(controller.asked(/migrate/)).toEqual([]);
  controller.migrations.obstacles.push(...DIGITS.map(() => 'NoNotice' as const));
  await world.patch('cluster', { spec: { paused: false } });
  await expect
    .poll(() => controller.asked(/migrate/).length, { timeout: 60_000 })
    .toBeGreaterThanOrEqual(DIGITS.length);
  await first.stop();
  world.startOperator();
  await untilMoved(run);
});

test('a replacement is taken back as long as the new members are not committed', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  controller.migrations.obstacles.push(...Array.from({ length: 30 }, () => 'SlowPull' as const));
  await world.safekeeper(3).stop();
  await world.patch('cluster', { spec: { ...REPLACE.spec, recovery: { mode: 'Propose' } } });
  world.startOperator();
  await world.untilTimelines('half-way', DIGITS.length, ({ status }) => status?.replacement?.problem !== undefined);
  await world.patch('cluster', { spec: { replace: null, recovery: { mode: 'Automatic' } } });
  await world.safekeeper(3).start();
  await world.untilTimelines('as before', DIGITS.length, (skt) => isReady(skt) && stateOf(skt, 3) === 'Present');
  for (const digit of DIGITS)
    expect(controller.managed.get(timelineId(digit))).toEqual({ generation: 3, members: [1, 2, 3] });
  const [timeline] = await world.timelines();
  expect(reasonsOf(timeline!)).toBe('AllReplicasPresent/-/-');
  expect(controller.asked(/abort/)).toHaveLength(DIGITS.length);
});

test('a migration goes on that was broken off before every old member knew of it', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  world.startOperator();
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  controller.migrations.obstacles.push(...DIGITS.map(() => 'HalfTold' as const));
  await world.patch('cluster', DRAIN);
  await untilMoved(run);
});

test('what a broken migration left on the drained safekeeper is gone before the storage controller returns', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  world.startOperator();
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  const { obstacles } = controller.migrations;
  obstacles.push(
    ...DIGITS.map(() => 'NotExcluded' as const),
    ...Array.from({ length: 100 }, () => 'Collision' as const),
  );
  await world.patch('cluster', DRAIN);
  const answer = async (digit: string) => {
    const path = `/v1/tenant/${TENANT}/timeline/${timelineId(digit)}`;
    return await (await fetch(`${world.safekeeper(3).proxy.url}${path}`)).text();
  };
  for (const digit of DIGITS) await expect.poll(() => answer(digit), { timeout: 60_000 }).toContain('deleted');
  obstacles.length = 0;
  await untilMoved(run);
});

/** Drains safekeeper 3 until its timelines are on 4, too, but not further, and stops the operator. */
async function drainHalfWay(
  { world, controller }: Awaited<ReturnType<typeof startWorld>>,
  options: OperatorOptions = {},
): Promise<void> {
  const { obstacles } = controller.migrations;
  obstacles.push(...Array.from({ length: 100 }, () => 'NotLevel' as const));
  const operator = world.startOperator(options);
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  await world.patch('cluster', DRAIN);
  await world.untilTimelines('half-way', DIGITS.length, (skt) => stateOf(skt, 4) === 'Present');
  await operator.stop();
  obstacles.length = 0;
}

test('a safekeeper that is only drained is waited for', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  await drainHalfWay(run);
  await world.safekeeper(3).stop();
  const before = controller.asked(/migrate$/).length;
  world.startOperator();
  await world.untilTimelines('away', DIGITS.length, (skt) => stateOf(skt, 3) === 'Unreachable');
  await world.pass(60);
  // The storage controller could not exclude it, and would delete its replicas with all uploaded WAL when it returns.
  expect(controller.asked(/migrate$/)).toHaveLength(before);
  await world.safekeeper(3).start();
  await untilMoved(run);
});

test('another safekeeper at the address of a drained one does not count as it', async () => {
  await using run = await startWorld();
  const { world } = run;
  world.startOperator();
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  let release = () => {};
  const until = new Promise<void>((resolve) => (release = resolve));
  world.safekeeper(1).proxy.react = onRequest(/^PUT .*membership/, { kind: 'Hold', until });
  await world.patch('cluster', DRAIN);
  await expect.poll(() => world.askedFor(1, /^PUT .*membership/)).toBe(DIGITS.length);
  world.safekeeper(3).proxy.react = onRequest(/\/v1\/status$/, { kind: 'Answer', status: 200, body: { id: 9 } });
  await world.untilTimelines(
    'interrupted',
    DIGITS.length,
    ({ status }) => status?.replacement?.problem?.includes('does not answer') === true,
  );
  world.safekeeper(3).proxy.react = () => undefined;
  release();
  await untilMoved(run);
});

/** Has the operator find the safekeepers by pods, at 10.0.0.1 and following. */
async function discoverPods(world: TestWorld): Promise<PodNetwork & { readonly options: OperatorOptions }> {
  const network = new PodNetwork();
  for (const { id, proxy } of world.safekeepers) {
    network.route(`10.0.0.${id}`, proxy.url);
    await createPod(world, `sk-${id}`, `10.0.0.${id}`);
  }
  await world.patch('cluster', {
    spec: { safekeepers: null, discovery: { pods: { selector: { matchLabels: LABELS } } } },
  });
  // The storage controller has no pod.
  const openHttp: OperatorOptions['openHttp'] = (http) =>
    http.lookup === undefined ? new HttpClient(http) : network.openHttp(http);
  return Object.assign(network, { options: { openHttp } });
}

test('a drained safekeeper is waited for, too, when no pod shows that it exists', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  const { options } = await discoverPods(world);
  await drainHalfWay(run, options);
  await world.safekeeper(3).stop();
  await deletePod(world, 'sk-3');
  // The status of another spec does not name it to the next operator.
  await world.patch('cluster', { spec: { inventory: { interval: '4s' } } });
  const before = controller.asked(/migrate$/).length;
  world.startOperator(options);
  await world.untilTimelines('away', DIGITS.length, (skt) => stateOf(skt, 3) === 'Unreachable');
  await world.pass(60);
  expect(controller.asked(/migrate$/)).toHaveLength(before);
  await createPod(world, 'sk-3', '10.0.0.3');
  await world.safekeeper(3).start();
  await untilMoved(run);
});

test('a safekeeper that does not start is replaced, too, after its cluster has got other names for pods', async () => {
  await using run = await startWorld();
  const { world } = run;
  const network = await discoverPods(world);
  world.startOperator(network.options);
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  await world.safekeeper(3).stop();
  await world.untilTimelines('away', DIGITS.length, (skt) => stateOf(skt, 3) === 'Unreachable');
  for (const { id, proxy } of world.safekeepers) network.route(`sk-${id}.safekeepers`, proxy.url);
  await world.patch('cluster', { spec: { discovery: { pods: { host: '{pod}.safekeepers' } } } });
  await world.untilCluster('named', ({ status }) => status?.safekeepers?.[0]?.url === 'http://sk-1.safekeepers:7676');
  await world.patch('cluster', REPLACE);
  await untilMoved(run);
});

test('nothing begins while the new safekeeper cannot take a timeline', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  world.startOperator();
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  await world.safekeeper(4).stop();
  await world.patch('cluster', DRAIN);
  const says = (problem: string) => (skt: SafekeeperTimeline) =>
    isReady(skt) && skt.status?.replacement?.problem?.includes(problem) === true;
  await world.untilTimelines('postponed', DIGITS.length, says('safekeeper 4 does not answer'));
  await world.untilCluster('it says why', ({ status }) => status?.replacements?.[0]?.problem !== undefined);
  const full = { capacity_bytes: 1_000_000_000, usage_bytes: 950_000_000, data_dir: '/data' };
  world.safekeeper(4).proxy.react = onRequest(/filesystem_usage/, { kind: 'Answer', status: 200, body: full });
  await world.safekeeper(4).start();
  // The storage controller may still have to delete there what was moved away before.
  await world.untilTimelines('back', DIGITS.length, says('has only just started'));
  await world.untilTimelines('still postponed', DIGITS.length, says('has no space'));
  expect(controller.asked(/migrate/)).toEqual([]);
  world.safekeeper(4).proxy.react = () => undefined;
  await untilMoved(run);
});

test('without objects, too, a restarted operator has the storage controller tell computes', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  const { obstacles, told } = controller.migrations;
  await world.patch('cluster', { spec: { inventory: { timelines: 'None', verifyInterval: '10s' } } });
  const first = world.startOperator();
  await world.untilCluster('Ready', isReady);
  obstacles.push(...Array.from({ length: 100 }, () => 'ComputeNotTold' as const));
  await world.patch('cluster', DRAIN);
  const members = () => DIGITS.map((digit) => controller.managed.get(timelineId(digit))?.members);
  const moved = DIGITS.map(() => [1, 2, 4]);
  await expect.poll(members).toEqual(moved);
  await first.stop();
  expect(told.size).toBe(0);
  obstacles.length = 0;
  world.startOperator();
  await expect.poll(() => DIGITS.map((digit) => told.get(timelineId(digit)))).toEqual(moved);
  // Once is enough.
  const asked = controller.asked(/migrate$/).length;
  await world.pass(60);
  expect(controller.asked(/migrate$/)).toHaveLength(asked);
  expect(await world.timelines()).toEqual([]);
});

test('without objects, too, no safekeeper may be stopped during a migration', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  await world.patch('cluster', { spec: { inventory: { timelines: 'None' } } });
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  let release = () => {};
  const until = new Promise<void>((resolve) => (release = resolve));
  world.safekeeper(1).proxy.react = onRequest(/^PUT .*membership/, { kind: 'Hold', until });
  await world.patch('cluster', DRAIN);
  const mayStop = ({ status }: SafekeeperCluster) => status?.maintenance?.allowed;
  await world.untilCluster('held', (skc) => mayStop(skc) === false);
  for (let seconds = 0; seconds < 60; seconds++) {
    await world.pass(1);
    expect(mayStop(await world.cluster())).toBe(false);
  }
  release();
  await world.untilCluster('over', (skc) => mayStop(skc) === true);
  expect(controller.migrations.told.size).toBe(DIGITS.length);
});

test('a change is taken back for a while when another member loses its disk before the new one has the timeline', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  const { obstacles } = controller.migrations;
  world.startOperator();
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  obstacles.push(...Array.from({ length: 100 }, () => 'SlowPull' as const));
  await world.patch('cluster', DRAIN);
  await world.untilTimelines('half-way', DIGITS.length, ({ status }) => status?.members?.length === 4);
  await world.wipe(2);
  await expect.poll(() => controller.asked(/abort$/).length, { timeout: 60_000 }).toBe(DIGITS.length);
  obstacles.length = 0;
  await untilMoved(run);
});

test('timelines go further when the safekeeper that gets them is gone for good itself', async () => {
  await using run = await startWorld(5);
  const { world, controller } = run;
  const { obstacles } = controller.migrations;
  world.startOperator();
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  obstacles.push(...Array.from({ length: 100 }, () => 'SlowPull' as const));
  await world.patch('cluster', DRAIN);
  await world.untilTimelines('half-way', DIGITS.length, ({ status }) => status?.members?.length === 4);
  await world.safekeeper(4).stop();
  obstacles.length = 0;
  await world.patch('cluster', { spec: { replace: [{ safekeeper: 4, by: 5 }] } });
  await world.untilTimelines('moved', DIGITS.length, (skt) => isReady(skt) && skt.status?.members?.join() === '1,2,5');
});

test('a change that only the storage controller knows is taken back as well', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  controller.migrations.obstacles.push(...Array.from({ length: 100 }, () => 'NotTold' as const));
  world.startOperator();
  await world.untilTimelines('Ready', DIGITS.length, isReady);
  await world.patch('cluster', DRAIN);
  await world.untilTimelines('stuck', DIGITS.length, ({ status }) => status?.replacement?.problem !== undefined);
  await world.patch('cluster', { spec: { drain: null } });
  await world.untilTimelines(
    'as before',
    DIGITS.length,
    (skt) => isReady(skt) && skt.status?.replacement === undefined,
  );
  for (const digit of DIGITS)
    expect(controller.managed.get(timelineId(digit))).toEqual({ generation: 3, members: [1, 2, 3] });
});

test('a change is not finished while a new member lacks its own history', async () => {
  await using run = await startWorld();
  const { world, controller } = run;
  await drainHalfWay(run);
  // As if an older disk had been put back.
  for (const digit of DIGITS) {
    const { status } = await world.timeline(digit);
    const replicas = status?.replicas?.map((replica) =>
      replica.safekeeperId === 4 ? { ...replica, term: String(2n ** 60n) } : replica,
    );
    await world.writeStatus(digit, { replicas });
  }
  const before = controller.asked(/migrate$/).length;
  world.startOperator();
  await world.untilTimelines('hollow', DIGITS.length, (skt) => reasonsOf(skt) === 'ReplicaHollow/-/ReplicaHollow');
  await world.pass(60);
  expect(controller.asked(/migrate$/)).toHaveLength(before);
});

test('what has not begun to move counts as not copied', async () => {
  await using run = await startWorld();
  const { world } = run;
  await world.patch('cluster', { spec: { inventory: { timelines: 'UnderReplicated' } } });
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  // Nothing moves during a pause.
  await world.patch('cluster', { spec: { ...DRAIN.spec, paused: true } });
  const hasSpec = ({ metadata, status }: SafekeeperCluster) => status?.observedGeneration === metadata.generation;
  const seen: unknown[] = [];
  await world.untilCluster('begun', (skc) => {
    if (hasSpec(skc)) seen.push(skc.status?.replacements?.[0]?.timelines);
    return hasSpec(skc) && skc.status?.replacements?.[0]?.waiting === DIGITS.length;
  });
  expect(new Set(seen)).toEqual(new Set([DIGITS.length]));
});

test.each(['All', 'UnderReplicated'])(
  'with timelines: %s a safekeeper that runs is drained safely',
  async (timelines) => {
    await using run = await startWorld();
    const { world, controller } = run;
    await world.patch('cluster', { spec: { inventory: { timelines } } });
    world.startOperator();
    await world.untilCluster('Ready', isReady);
    await world.patch('cluster', DRAIN);
    await untilMoved(run);
    const done = { safekeeper: 3, by: 4, timelines: 3, copied: 3, waiting: 0 };
    await world.untilCluster('done', ({ status }) => isDeepStrictEqual(status?.replacements, [done]));
    expect(controller.asked(/migrate$/)).toHaveLength(DIGITS.length);
    // The old member has given up its replicas, and nothing asks for them.
    await world.settles();
    await world.untilTimelines('still Ready', DIGITS.length, isReady);
    expect(await world.eventReasons()).not.toContain('ReplicaLost');
  },
);
