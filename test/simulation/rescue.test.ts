import { expect, test } from 'vitest';
import { annotations } from '../../src/api/names.ts';
import { hour, TYPICAL } from './hour.ts';
import { PAGESERVER_URL } from './neon/pageserver.ts';
import type { Timeline } from './neon/timeline.ts';

test('replicas behind the pageserver are never safe, also when a person forgets the loss', async () => {
  await hour({ ...TYPICAL, isProtected: false }, async (it) => {
    const { world, timelines } = it;
    await it.stopComputes();
    it.strike([1, 2, 3], 'Snapshot');
    await it.untilPlanned();
    for (const timeline of timelines) world.resources.deleteObject(timeline);
    expect(await world.within(60, () => world.resources.saysSafe)).toBe(false);
    world.operator.start();
    expect(await world.within(60, () => world.resources.saysSafe)).toBe(false);
    expect(world.resources.objectOf(timelines[0]!)?.status).toMatchObject({ state: 'QuorumLost', remedy: 'Rescue' });
  });
});

test('replicas that a new compute fills past the pageserver are not safe, also for the next operator', async () => {
  await hour({ ...TYPICAL, isProtected: false, timelines: 1 }, async (it) => {
    const { world, pageserver } = it;
    const [timeline] = it.timelines;
    await it.stopComputes();
    it.strike([1, 2, 3], 'Snapshot');
    await it.untilPlanned();
    // As for a branch whose commits no periodic read has seen.
    world.resources.deleteObject(timeline!);
    await world.pass(15);
    await it.untilPlanned();
    world.operator.kill();
    await it.restartComputes(150);
    expect(it.computes.get(timeline!)!.end).toBeGreaterThan(pageserver.of(timeline!).memory);
    world.operator.start();
    expect(await world.within(120, () => world.resources.saysSafe), it.describe()).toBe(false);
    expect(it.entryOf(timeline!)?.survivor).toBeUndefined();
  });
});

test.each([
  ['have its last commit', false],
  ['give it WAL, if their bytes cannot be read', true],
])('replicas that the old compute fills again fit the pageserver once they %s', async (_when, hidesBytes) => {
  await hour({ ...TYPICAL, isProtected: false, timelines: 1, hidesBytes }, async (it) => {
    const { world, pageserver } = it;
    const { compute } = it.timelines[0]!;
    world.backUp();
    await world.pass(70);
    compute!.cutOffFrom = [1, 2, 3];
    it.strike([1, 2, 3], 'Snapshot');
    await it.untilPlanned();
    pageserver.takesNoWal = true;
    compute!.cutOffFrom = [];
    expect(await world.within(120, () => world.resources.saysSafe), it.describe()).toBe(!hidesBytes);
    pageserver.takesNoWal = false;
    await it.untilSafe();
  });
});

test('a survivor behind the pageserver is no donor', async () => {
  await hour({ timelines: 1 }, async (it) => {
    const [timeline] = it.timelines as [Timeline];
    timeline.compute!.cutOffFrom = [1];
    await it.world.pass(10);
    await it.stopComputes();
    it.strike([2, 3]);
    await it.untilPlanned();
    const { proposal, rescue } = it.world.resources.objectOf(timeline)!.status!;
    expect([proposal, rescue?.survivor, rescue?.deletes]).toEqual([undefined, undefined, [1]]);
  });
});

test('a decision counts only for its plan, with all that it gives up, and once', async () => {
  await hour(TYPICAL, async (it) => {
    const { world, timelines } = it;
    const [first, second] = timelines as [Timeline, Timeline];
    await it.stopComputes();
    world.deletePod(world.neon.safekeeper(3));
    world.wipe(world.neon.safekeeper(2));
    await it.untilPlanned();
    const { id, decision } = it.entryOf(first)!;
    expect(decision).toMatch(new RegExp(`^${id} timeline=${first.id} keep=\\S+ gone=3$`));
    world.resources.annotate(first, annotations.rescue, id);
    world.resources.annotate(second, annotations.rescue, '0123456789ab gone=3');
    await world.pass(60);
    expect(timelines.map((each) => it.entryOf(each)?.phase)).toEqual(['Planned', 'Planned']);
    it.decide([first]);
    expect(await world.within(120, () => it.entryOf(first)?.phase === 'Done'), it.describe()).toBe(true);
    expect(world.neon.holdersOf(second)).not.toContain(2);
    await world.pass(5);
    world.wipe(world.neon.safekeeper(2));
    await world.pass(120);
    expect(it.entryOf(first)).toMatchObject({ phase: 'Planned' });
  });
});

test.each([[[1, 2, 3]], [[2, 3]]])(
  'in the mode Propose a decision restarts the pods that have lost %j',
  async (ids) => {
    await hour(TYPICAL, async (it) => {
      it.world.resources.edit({ recovery: { mode: 'Propose' } });
      await it.stopComputes();
      it.strike(ids);
      const left = it.whatIsLeft();
      await it.untilPlanned();
      it.decide();
      await it.untilSafe();
      await it.expectToGoOn(left);
    });
  },
);

test('autoRescue goes on only where nothing that is known is given up', async () => {
  await hour(TYPICAL, async (it) => {
    const { world, pageserver } = it;
    const [level, behind] = it.timelines as [Timeline, Timeline];
    world.resources.edit({ pageservers: { autoRescue: true } });
    await it.stopComputes();
    await world.pass(70);
    it.strike([1, 2, 3], 'Empty', () => (pageserver.of(behind).memory -= 1));
    expect(await world.within(240, () => it.entryOf(level)?.phase === 'Done'), it.describe()).toBe(true);
    expect(it.entryOf(behind)).toMatchObject({ phase: 'Planned', walLostBytes: 2 ** 16 });
  });
});

test('a pageserver that does not respond delays no recovery, and is reported', async () => {
  await hour({ timelines: 3 }, async (it) => {
    const { world, pageserver } = it;
    await it.stopComputes();
    pageserver.isDown = true;
    world.wipe(world.neon.safekeeper(2));
    await world.pass(15);
    await it.untilSafe(45);
    expect(await world.within(120, () => world.resources.condition('PageserverSilent') === 'True')).toBe(true);
  });
});

test('a pageserver that takes no WAL is reported until it does, but not one that has nothing to take', async () => {
  await hour({ ...TYPICAL, timelines: 1 }, async (it) => {
    const { world, pageserver } = it;
    const isReported = () => world.resources.condition('PageserverStuck') === 'True';
    pageserver.takesNoWal = true;
    expect(await world.within(240, isReported)).toBe(false);
    expect(await world.within(480, isReported)).toBe(true);
    expect([world.resources.saysSafe, world.resources.condition('Stalled')]).toEqual([false, 'True']);
    world.operator.start();
    expect(await world.within(300, () => !isReported() || world.resources.saysSafe), 'after a restart').toBe(false);
    expect(it.entryOf(it.timelines[0]!)).toBeUndefined();
    pageserver.takesNoWal = false;
    await it.stopComputes();
    expect(await world.within(60, () => !isReported() && world.resources.saysSafe)).toBe(true);
    expect(await world.within(630, isReported)).toBe(false);
  });
});

test('a healthy cluster costs the pageserver three requests in five minutes', async () => {
  await hour({ timelines: 3 }, async ({ world }) => {
    const methods: string[] = [];
    world.network.observers.add(({ url, method }) => url.startsWith(PAGESERVER_URL) && methods.push(method));
    await world.pass(1_500);
    expect(methods).toEqual(Array.from({ length: 15 }, () => 'GET'));
  });
});
