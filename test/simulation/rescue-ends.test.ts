import { expect, test } from 'vitest';
import { annotations } from '../../src/api/names.ts';
import { type Hour, hour, TYPICAL } from './hour.ts';
import { Proxy } from './machine/proxy.ts';
import { PAGESERVER_URL } from './neon/pageserver.ts';
import { snapshotOf } from './neon/safekeeper.ts';

// One decision is enough, and a rescue ends only where a compute can start.

const ONE = { ...TYPICAL, timelines: 1 } as const;
const ALL = [1, 2, 3];

const entryOf = (it: Hour) => it.entryOf(it.timelines[0]!);

async function untilPhase(it: Hour, ...phases: string[]): Promise<void> {
  for (let tries = 0; tries < 3_000 && !phases.includes(entryOf(it)?.phase ?? ''); tries++) await it.world.pass(0.2);
  expect(phases, it.describe()).toContain(entryOf(it)?.phase);
}

test.each([
  { order: [3, 2, 1], hasUploaded: false },
  { order: [1, 2, 3], hasUploaded: false },
  { order: [2], hasUploaded: false },
  { order: [1, 3, 2], hasUploaded: true },
])('a rescue keeps the newest of the snapshots under the seals: %j', ({ order, hasUploaded }) =>
  hour(ONE, async (it) => {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    pageserver.hasRemoteStorage = false;
    timeline.remoteEnd = 0;
    if (hasUploaded) pageserver.upload();
    for (const safekeeper of world.inService) world.backups.set(safekeeper, new Map());
    let newest = 0;
    for (const safekeeper of order.map((id) => world.neon.safekeeper(id))) {
      await world.pass(5);
      const snapshot = snapshotOf(safekeeper.disk);
      // The control file lags behind the WAL.
      snapshot.get(timeline)!.commit -= 2;
      world.backups.set(safekeeper, snapshot);
      newest = snapshot.get(timeline)!.log.end;
    }
    await world.pass(150);
    await it.stopComputes();
    it.strike(ALL, 'Snapshot', () => pageserver.crash());
    await it.untilPlanned();
    expect(world.neon.holdersOf(timeline)).toEqual([]);
    it.decide();
    await untilPhase(it, 'Done');
    expect(world.neon.holdersOf(timeline)).toEqual(ALL);
    await it.untilSafe();
    await it.expectToGoOn(new Map([[timeline, newest]]));
  }),
);

test('a rescue whose seeds are lost does not end, and asks again', () =>
  hour(ONE, async (it) => {
    const { world } = it;
    await it.stopComputes();
    it.strike(ALL);
    const left = it.whatIsLeft();
    await it.untilPlanned();
    it.decide();
    await untilPhase(it, 'Resuming');
    for (const safekeeper of world.inService.slice(1)) {
      safekeeper.lose(it.timelines[0]!);
      world.restartContainer(safekeeper);
    }
    await untilPhase(it, 'Done', 'Planned');
    expect(entryOf(it)?.phase).toBe('Planned');
    await it.decideUntilSafe();
    await it.expectToGoOn(left);
  }));

/** Its WAL gets past the pageserver's segment. Returns a plan that is a minute old. */
async function writeAnotherHistory(it: Hour) {
  await it.stopComputes();
  it.strike(ALL, 'Snapshot');
  await it.untilPlanned();
  await it.restartComputes(120);
  const plan = entryOf(it)!;
  await it.world.pass(70);
  expect(entryOf(it), it.describe()).toMatchObject({ id: plan.id, phase: 'Planned' });
  return plan;
}

test('a decision takes effect under a compute that writes another history, whose segments are not replayed', () =>
  hour({ ...ONE, isProtected: false }, async (it) => {
    // A snapshot within a term, so that the next compute's term shows the fork.
    it.world.backUp();
    await it.world.pass(70);
    const { decision, lsn, foreignTerm } = await writeAnotherHistory(it);
    expect(foreignTerm).toBeDefined();
    it.world.resources.annotate(it.timelines[0]!, annotations.rescue, decision!);
    await untilPhase(it, 'Done');
    expect(entryOf(it)?.lsn).toBe(lsn);
  }));

test('a repeated term is given up if the pageserver stands in the middle of its record', () =>
  hour({ ...ONE, isProtected: false }, async (it) => {
    const { refusal, walLostBytes } = await writeAnotherHistory(it);
    expect([refusal, walLostBytes > 0]).toEqual([undefined, true]);
    await it.decideUntilSafe();
    await it.expectToGoOn(new Map());
  }));

test('without that proof the refused plan keeps its id, and the timeline stays retired', () =>
  hour({ ...ONE, isProtected: false, oldSafekeepers: true, hidesBytes: true }, async (it) => {
    it.timelines[0]!.rowBytes = '\0'.repeat(8);
    const { id, refusal } = await writeAnotherHistory(it);
    expect(refusal).toBe('WalBehindGap');
    it.world.resources.annotate(it.timelines[0]!, annotations.rescue, `${id} retire`);
    await untilPhase(it, 'Retired');
    await it.world.pass(200);
    expect(it.world.resources.describe(it.timelines[0])).toContain('under its id (WalBehindGap)');
  }));

test('a rescue gives up a new term that the pageserver rejects, although the record is older than the disks', () =>
  hour(ONE, async (it) => {
    const { world } = it;
    world.operator.kill();
    await world.pass(5);
    world.backUp();
    await world.pass(20);
    await it.stopComputes();
    it.strike(ALL, 'Snapshot');
    const kept = it.pageserver.of(it.timelines[0]!).memory;
    world.operator.start();
    await it.untilPlanned();
    await it.restartComputes(120);
    expect(entryOf(it)?.foreignTerm, it.describe()).toBeDefined();
    it.decide();
    await untilPhase(it, 'Done');
    await it.expectToGoOn(new Map([[it.timelines[0]!, kept]]));
  }));

test('a seal that no pod reports is named when it is in the way of an exclusion', () =>
  hour({ timelines: 1 }, async (it) => {
    const { seals } = it.world.neon.safekeeper(2);
    await it.stopComputes();
    it.strike([1, 3], 'Snapshot', () => {
      it.world.neon.safekeeper(2).lose(it.timelines[0]!);
      seals.add(it.timelines[0]!);
    });
    await it.untilPlanned();
    it.decide();
    await it.world.pass(60);
    expect(entryOf(it)?.command, it.describe()).toContain(' mv ');
    seals.clear();
    await untilPhase(it, 'Done');
  }));

/** The rescue sends three exclusions, and then two requests for each seed. Returns what was left before the rescue. */
async function deleteObjectAfter(it: Hour, requests: number) {
  const { world } = it;
  it.strike(ALL);
  await it.untilPlanned();
  const left = it.whatIsLeft();
  let sent = 0;
  world.network.observers.add(({ method, url }) => {
    const counts = sent === 0 ? url.endsWith('/exclude') : method !== 'GET' && url.includes(':7676/');
    if (counts && ++sent === requests) world.resources.deleteObject(it.timelines[0]!);
  });
  it.decide();
  expect(await world.within(240, () => sent >= requests)).toBe(true);
  await world.pass(10);
  world.operator.kill();
  world.operator.start();
  await world.pass(60);
  return left;
}

test.each([
  { after: 'the first exclusion', requests: 1 },
  { after: 'the first seed', requests: 5 },
])('a rescue is planned again if its object is deleted after $after', ({ requests }) =>
  hour({ ...ONE, isProtected: false }, async (it) => {
    const left = await deleteObjectAfter(it, requests);
    expect(entryOf(it)?.phase, it.describe()).toBe('Planned');
    await it.decideUntilSafe();
    await it.expectToGoOn(left);
  }),
);

test('if the object is deleted after the second seed, the third member is copied once it has restarted', () =>
  hour({ ...ONE, isProtected: false }, async (it) => {
    const { resources, neon } = it.world;
    const left = await deleteObjectAfter(it, 7);
    expect(it.describe()).toContain('Safekeeper 3 accepts no copy until you restart it');
    expect(resources.objectOf(it.timelines[0]!)?.status).toMatchObject({ isHalfSeeded: true, history: [] });
    await it.stopComputes();
    it.world.restartContainer(neon.safekeeper(3));
    await it.untilSafe();
    expect(resources.objectOf(it.timelines[0]!)?.status?.isHalfSeeded).toBeUndefined();
    await it.expectToGoOn(left);
  }));

test('the refill of a hollow replica does not wait for ever for an election to end', () =>
  hour({ ...ONE, isProtected: false }, async (it) => {
    await deleteObjectAfter(it, 7);
    const stuckAt = it.timelines[0]!.acknowledged.end;
    it.world.restartContainer(it.world.neon.safekeeper(3));
    await it.world.pass(120);
    expect(it.timelines[0]!.acknowledged.end).toBeGreaterThan(stuckAt);
    expect(it.describe()).toContain('run restore --repair');
  }));

test('a new operator never calls seeds safe if a deleted rescue has not written the record that Postgres needs', () =>
  hour({ ...ONE, isProtected: false, forgetsPrevious: true }, async (it) => {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    // No commit is lost, so that nothing but the missing record is wrong with the seeds.
    await it.stopComputes();
    await world.pass(150);
    pageserver.upload();
    pageserver.of(timeline).lacksPrevious = true;
    it.strike(ALL, 'Empty', () => pageserver.crash());
    await it.untilPlanned();
    const left = it.whatIsLeft();
    it.decide();
    for (let tries = 0; tries < 20_000 && world.neon.holdersOf(timeline).length < 3; tries++) await world.pass(0.01);
    world.resources.deleteObject(timeline);
    await world.pass(90);
    world.operator.kill();
    world.resources.deleteObject(timeline);
    expect([world.neon.holdersOf(timeline), pageserver.isStartable(timeline)]).toEqual([ALL, false]);

    // The safekeepers respond before the pageserver does.
    const slow = new Proxy(world.time);
    slow.react = () => ({ kind: 'Delay', delayMs: 500 });
    world.network.proxyOf = (origin) => (origin === PAGESERVER_URL ? slow : undefined);
    world.operator.start();
    for (let tries = 0; tries < 600; tries++) {
      await world.pass(0.1);
      expect(world.resources.saysSafe, it.describe()).toBe(false);
    }
    expect(it.describe()).toContain('An earlier rescue was interrupted');
    await it.decideUntilSafe();
    await it.expectToGoOn(left);
  }));
