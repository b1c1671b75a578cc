import { expect, test } from 'vitest';
import { type Hour, hour, TYPICAL } from './hour.ts';
import { commonLength } from './neon/log.ts';
import { Postgres } from './neon/postgres.ts';
import { copiesOf, snapshotOf } from './neon/safekeeper.ts';

// A new compute waits during a rescue, and is elected as soon as a majority has any replicas.

const ONE = { ...TYPICAL, timelines: 1 } as const;

/** After one decision the pageserver has the old history up to `kept`, and every commit of the new compute. */
async function expectRescue(it: Hour, kept: number): Promise<void> {
  const timeline = it.timelines[0]!;
  await it.restartComputes(1);
  await it.untilPlanned();
  it.decide();
  await it.untilSafe(200);
  await it.world.pass(10);
  const acknowledged = timeline.acknowledged.end;
  await it.world.pass(2);
  const { log, memory } = it.pageserver.of(timeline);
  expect(timeline.replaced).toEqual([]);
  expect(memory).toBeGreaterThanOrEqual(acknowledged);
  expect(timeline.heldIn(log)).toBeGreaterThanOrEqual(memory);
  await it.expectToGoOn(new Map([[timeline, kept]]));
}

test.each([
  { order: [1, 2, 3], isOfLastTerm: true },
  { order: [2], isOfLastTerm: false },
  { order: [3], isOfLastTerm: false },
])('snapshots that are put back elect no compute: %j', ({ order, isOfLastTerm }) =>
  hour(ONE, async (it) => {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    pageserver.hasRemoteStorage = false;
    timeline.remoteEnd = 0;
    pageserver.upload();
    for (const safekeeper of world.inService) world.backups.set(safekeeper, new Map());
    let newest = 0;
    for (const safekeeper of order.map((id) => world.neon.safekeeper(id))) {
      await world.pass(5);
      world.backups.set(safekeeper, snapshotOf(safekeeper.disk));
      newest = safekeeper.replica(timeline)!.commit;
    }
    await world.pass(5);
    if (!isOfLastTerm) await it.restartComputes(1);
    await world.pass(150);
    await it.stopComputes();
    it.strike([1, 2, 3], 'Snapshot', () => pageserver.crash());
    await expectRescue(it, newest);
    expect(it.entryOf(timeline)!.walLostBytes).toBeGreaterThan(0);
  }),
);

test('the first seed makes no majority with a replica that lags', () =>
  hour(ONE, async (it) => {
    const timeline = it.timelines[0]!;
    timeline.compute!.delayedTo = [3];
    await it.world.pass(5);
    await it.stopComputes();
    it.strike([1, 2]);
    await expectRescue(it, it.pageserver.of(timeline).memory);
  }));

/** Safekeeper 3 lags, and 2 returns with a snapshot that has more. Returns the end of that snapshot. */
async function loseBesideLaggard(it: Hour, isOfLastTerm: boolean): Promise<number> {
  const { world, pageserver } = it;
  const timeline = it.timelines[0]!;
  const [first, second] = world.inService;
  pageserver.hasRemoteStorage = false;
  timeline.remoteEnd = 0;
  timeline.compute!.cutOffFrom = [3];
  await world.pass(2);
  pageserver.upload();
  await world.pass(5);
  world.backups.set(first!, new Map()).set(second!, snapshotOf(second!.disk));
  const kept = second!.replica(timeline)!.commit;
  await world.pass(2);
  if (!isOfLastTerm) (timeline.compute = new Postgres(world.neon, timeline)).cutOffFrom = [3];
  await world.pass(60);
  await it.stopComputes();
  it.strike([1, 2], 'Snapshot', () => pageserver.crash());
  return kept;
}

test('a snapshot of the last term beside a lagging replica is kept', () =>
  hour(ONE, async (it) => expectRescue(it, await loseBesideLaggard(it, true))));

// The first seed names a later term than the snapshot has, and so wins an election against it.
test('an older snapshot is kept if the operator reads it before the compute does', () =>
  hour(ONE, async (it) => {
    const timeline = it.timelines[0]!;
    const kept = await loseBesideLaggard(it, false);
    it.world.time.every(100, () => {
      const isFed = it.pageserver.of(timeline).memory >= kept;
      if (timeline.compute) timeline.compute.cutOffFrom = isFed ? [] : [2];
    });
    await expectRescue(it, kept);
  }));

test('no compute truncates an older snapshot that was put back', () =>
  hour(ONE, async (it) => {
    const [timeline, second] = [it.timelines[0]!, it.world.neon.safekeeper(2)];
    const kept = await loseBesideLaggard(it, false);
    const old = timeline.acknowledged;
    await it.restartComputes(1);
    await it.untilPlanned();
    await it.decideUntilSafe();
    const copies = [second.replica(timeline)!, ...copiesOf(second.disk, timeline)];
    expect(Math.max(...copies.map(({ log }) => commonLength(log, old)))).toBeGreaterThanOrEqual(kept);
  }));
