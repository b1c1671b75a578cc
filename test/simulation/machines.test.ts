import { expect, test } from 'vitest';
import { hour, TYPICAL } from './hour.ts';
import { Postgres } from './neon/postgres.ts';
import { snapshotOf } from './neon/safekeeper.ts';
import { scenario } from './play.ts';
import { leaveTail } from './steps/machines.ts';

// Machines die with their computes, and volumes come back from snapshots. The referee watches each of these.

const ONE = { ...TYPICAL, timelines: 1 } as const;

test.each([2, 100])('a survivor that is %i s behind is not copied for a compute that is dead', async (lagS) => {
  await scenario({ ...ONE, busy: 1, gossips: true }, async (world, referee) => {
    const { neon, resources } = world;
    const timeline = neon.timelines[0]!;
    timeline.compute!.delayedTo = [1];
    await world.pass(lagS);
    neon.killComputeSilently(timeline);
    for (const id of [2, 3]) world.wipe(neon.safekeeper(id));
    await world.pass(120);
    expect([referee.counts.copies, neon.safekeeper(2).seals.size, neon.safekeeper(3).seals.size]).toEqual([0, 1, 1]);
    expect(resources.objectOf(timeline)?.status).toMatchObject({ state: 'QuorumLost', rescue: { phase: 'Planned' } });
  });
});

test('a compute that was frozen for a minute heals two sealed replicas when it goes on', async () => {
  await scenario({ ...ONE, busy: 1, gossips: true }, async (world) => {
    const { neon, resources } = world;
    const timeline = neon.timelines[0]!;
    timeline.compute!.delayedTo = [1];
    for (const id of [2, 3]) world.wipe(neon.safekeeper(id));
    await world.pass(60);
    expect(neon.safekeeper(2).seals.size).toBe(1);
    timeline.compute!.delayedTo = [];
    expect(await world.within(240, () => resources.saysSafe), resources.describe(timeline)).toBe(true);
  });
});

test.each(['a person', 'autoRescue'])(
  'a rescue by %s does not copy a log that a later term has replaced',
  async (who) => {
    await hour(ONE, async (it) => {
      const { world, pageserver } = it;
      const [timeline, first] = [it.timelines[0]!, world.neon.safekeeper(1)];
      world.resources.edit({ pageservers: { autoRescue: who === 'autoRescue' } });
      await leaveTail(world, timeline, first);
      await it.restartComputes(10);
      await it.stopComputes();
      world.restart(first);
      await world.pass(90);
      expect(world.resources.saysSafe, it.describe()).toBe(true);
      expect(first.replica(timeline)!.log.end).toBeGreaterThan(pageserver.of(timeline).memory);
      it.strike([2, 3]);
      const left = it.whatIsLeft();
      if (who === 'a person') {
        await it.untilPlanned();
        expect(it.entryOf(timeline)).toMatchObject({ walLostBytes: 0 });
        it.decide();
      }
      await world.pass(10);
      await it.untilSafe(400);
      expect(it.entryOf(timeline)?.survivor).toBeUndefined();
      await it.expectToGoOn(left);
    });
  },
);

test.each([[[1, 2]], [[1, 2, 3]]])(
  'snapshots of %j that start in order are sealed by what the operator has read',
  async (ids) => {
    await scenario({ ...ONE, busy: 1 }, async (world) => {
      const { neon } = world;
      const timeline = neon.timelines[0]!;
      world.backUp();
      await world.pass(130);
      for (const each of world.inService) world.deletePod(each);
      neon.startCompute(timeline);
      for (const each of world.inService) {
        if (ids.includes(each.id)) world.rollBack(each);
        else world.restart(each);
        await world.within(60, () => each.isReachable);
      }
      await world.pass(60);
      expect(world.inService.filter(({ seals }) => seals.has(timeline)).map(({ id }) => id)).toEqual(ids);
      expect(timeline.hasLostCommits).toBe(false);
    });
  },
);

test('sealed snapshots that have more than a pageserver after its crash come back in the rescue', async () => {
  await hour(ONE, async (it) => {
    const { world, pageserver } = it;
    pageserver.hasRemoteStorage = false;
    world.backUp();
    await world.pass(130);
    await it.stopComputes();
    it.strike([1, 2, 3], 'Snapshot', () => pageserver.crash());
    const left = it.whatIsLeft();
    await it.untilPlanned();
    expect(world.inService.map(({ seals }) => seals.size)).toEqual([1, 1, 1]);
    await it.decideUntilSafe();
    await it.expectToGoOn(left);
  });
});

test.each([true, false])(
  'a disk from before a rescue never votes, also for the next operator (protected: %s)',
  async (isProtected) => {
    await hour({ ...ONE, isProtected, gossips: true }, async (it) => {
      const { world, pageserver } = it;
      const [timeline, third] = [it.timelines[0]!, world.neon.safekeeper(3)];
      await world.pass(20);
      pageserver.upload();
      pageserver.hasRemoteStorage = false;
      await world.pass(20);
      await it.stopComputes();
      const old = snapshotOf(third.disk);
      it.strike([1, 2, 3], 'Empty', () => pageserver.crash());
      await it.untilPlanned();
      await it.decideUntilSafe();
      await it.restartComputes(3);
      await it.stopComputes();
      world.operator.start();
      await world.pass(40);
      world.restart(third, old);
      await world.pass(25);
      const { replicas } = world.resources.objectOf(timeline)!.status!;
      expect(replicas!.map(({ state }) => state)).toEqual(['Present', 'Present', isProtected ? 'Present' : 'Hollow']);
      expect(third.replica(timeline)!.start === undefined).toBe(!isProtected);
    });
  },
);

test('a known loss stays when a new compute has written past it, also for the next operator', async () => {
  await hour({ ...ONE, isProtected: false }, async (it) => {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    pageserver.hasRemoteStorage = false;
    pageserver.upload();
    world.backUp();
    await world.pass(130);
    await it.stopComputes();
    const { uploaded } = pageserver.of(timeline);
    const [old] = world.inService.map((each) => world.backups.get(each)!.get(timeline)!.log.end).sort((a, b) => b - a);
    it.strike([1, 2, 3], 'Snapshot', () => pageserver.crash());
    await it.untilPlanned();
    const lost = it.entryOf(timeline)!.walLostBytes;
    expect([lost > 0, old! >= uploaded]).toEqual([true, true]);
    timeline.compute = new Postgres(world.neon, timeline);
    await world.pass(400);
    world.operator.start();
    await world.pass(60);
    expect(pageserver.of(timeline).memory).toBeGreaterThan(old! + lost / 2 ** 16);
    expect(it.entryOf(timeline), it.describe()).toMatchObject({ phase: 'Planned', survivor: expect.any(Number) });
    expect(it.entryOf(timeline)!.walLostBytes).toBeGreaterThanOrEqual(lost);
  });
});
