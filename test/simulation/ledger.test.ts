import { expect, test } from 'vitest';
import { configMapName } from '../../src/api/ledger.ts';
import { NAMED_TIMELINES_MAX } from '../../src/api/protection.ts';
import { json, type Server } from './machine/network.ts';
import { PLAIN_SETUP, type Setup } from './setup.ts';
import { World } from './world.ts';

async function protectedWorld(more: Partial<Setup>, script: (world: World) => Promise<void>): Promise<void> {
  const setup = { ...PLAIN_SETUP, isProtected: true, source: 'Pods', busy: 1, ...more } as const;
  const world = new World(setup, 1, process.env['TRACE'] ? console.log : undefined);
  const { resources } = world;
  resources.edit({ protection: { restartPods: true } });
  await world.time.run(async () => {
    try {
      world.operator.start();
      expect(await world.within(600, () => resources.condition('Protected') === 'True')).toBe(true);
      await script(world);
    } finally {
      world.shutDown();
    }
  });
  expect(world.bugs).toEqual([]);
}

test.each(['All', 'None'] as const)('a rollback shows after the operator was killed (inventory: %s)', (inventory) =>
  protectedWorld({ inventory }, async (world) => {
    const timeline = world.neon.timelines[0]!;
    await world.pass(100);
    world.backUp();
    await world.pass(90);
    timeline.compute = undefined;
    world.operator.kill();
    for (const each of world.inService) world.deletePod(each);
    world.operator.start();
    await world.pass(30);
    for (const each of world.inService) world.rollBack(each);
    await world.pass(120);
    expect([world.resources.saysSafe, world.neon.holdersOf(timeline)]).toEqual([false, []]);
  }),
);

test('old snapshots do not vote among more timelines than a roster names', () =>
  protectedWorld({ inventory: 'UnderReplicated', timelines: NAMED_TIMELINES_MAX + 1 }, async (world) => {
    const timeline = world.neon.timelines[0]!;
    world.backUp();
    await world.pass(220);
    for (const each of world.inService) world.deletePod(each);
    world.neon.startCompute(timeline);
    for (const each of world.inService.slice(0, 2)) {
      world.rollBack(each);
      expect(await world.within(120, () => each.isReachable)).toBe(true);
      expect(each.replica(timeline)).toBeUndefined();
    }
  }));

test('busy timelines cost three writes a minute, none of them to an object from Git, and idle ones none', () =>
  protectedWorld({ timelines: 10, busy: 10 }, async (world) => {
    const written: string[] = [];
    await world.pass(120);
    world.kubernetes.observers.add(({ object }) => written.push(object.metadata.name));
    await world.pass(180);
    expect(new Set(written)).toEqual(new Set([configMapName(0)]));
    expect(written.length).toBeLessThanOrEqual(9);
    for (const timeline of world.neon.timelines) timeline.compute = undefined;
    await world.pass(120);
    written.length = 0;
    await world.pass(180);
    expect(written).toEqual([]);
  }));

test('a ledger that somebody deletes comes back, and goes with its cluster', () =>
  protectedWorld({ busy: 0 }, async (world) => {
    const exists = () => world.kubernetes.list('configmaps').length > 0;
    await world.pass(60);
    expect(world.kubernetes.delete('configmaps', configMapName(0))).toBeDefined();
    expect(await world.within(70, exists)).toBe(true);
    world.kubernetes.delete('safekeeperclusters', 'main');
    expect(await world.within(10, () => !exists())).toBe(true);
  }));

/** Returns what gives the permission back. */
function forbidLedger({ kubernetes }: World): () => void {
  const { serve } = kubernetes;
  const refuse: Server = (request) =>
    request.path.includes('/configmaps/') ? json({ reason: 'Forbidden', message: 'no role' }, 403) : serve(request);
  Object.assign(kubernetes, { serve: refuse });
  return () => void Object.assign(kubernetes, { serve });
}

test('a ledger that is forbidden for a moment is not overwritten unread', () =>
  protectedWorld({}, async (world) => {
    const timeline = world.neon.timelines[0]!;
    await world.pass(100);
    world.backUp();
    await world.pass(150);
    timeline.compute = undefined;
    world.operator.kill();
    for (const each of world.inService) world.deletePod(each);
    const allow = forbidLedger(world);
    world.operator.start();
    await world.pass(3);
    allow();
    await world.pass(60);
    for (const each of world.inService) world.rollBack(each);
    await world.pass(120);
    expect([world.resources.saysSafe, world.neon.holdersOf(timeline).length]).toEqual([false, 0]);
  }));

test('an operator goes on without a ledger that stays forbidden', () =>
  protectedWorld({}, async (world) => {
    forbidLedger(world);
    world.operator.start();
    expect(await world.within(180, () => world.resources.condition('RecordsIncomplete') === 'True')).toBe(true);
  }));
