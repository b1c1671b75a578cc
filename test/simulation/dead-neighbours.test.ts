import { expect, test } from 'vitest';
import { type Hour, hour, TYPICAL } from './hour.ts';
import { snapshotOf } from './neon/safekeeper.ts';

// A dead machine drops requests, and `restore` must not wait for it once for each timeline. It asks its peers, and it asks the storage
// controller whether a timeline was deleted. The controller passes that question on to the tenant's pageserver.

const MANY_TENANTS = {
  ...TYPICAL,
  timelines: 24,
  hasOwnTenants: true,
  busy: 1,
  storageController: true,
  asksPageserver: 'Dropped',
} as const;

test.each(['pageserver', 'storage controller'])(
  'a safekeeper with an empty disk starts although the %s drops all packets, and is refilled afterwards',
  (silent) =>
    hour(MANY_TENANTS, async (it) => {
      const { world, pageserver } = it;
      const safekeeper = world.neon.safekeeper(2);
      if (silent === 'pageserver') pageserver.isDown = true;
      else world.storageController.isUp = false;
      world.wipe(safekeeper);
      await world.within(75, () => safekeeper.process !== undefined);
      expect([safekeeper.process !== undefined, safekeeper.seals.size]).toEqual([true, 24]);
      pageserver.isDown = false;
      world.storageController.isUp = true;
      await it.untilSafe(400);
    }),
);

test('a safekeeper that lacks one timeline starts soon although the pageserver drops all packets', () =>
  hour({ ...MANY_TENANTS, timelines: 2 }, async ({ world, pageserver, timelines }) => {
    const safekeeper = world.neon.safekeeper(2);
    pageserver.isDown = true;
    world.deletePod(safekeeper);
    safekeeper.disk.delete(timelines[1]!);
    world.restart(safekeeper);
    expect(await world.within(25, () => safekeeper.process !== undefined)).toBe(true);
  }));

async function killPeerDuringRefill({ world }: Hour) {
  const [safekeeper, peer] = [world.neon.safekeeper(2), world.neon.safekeeper(3)];
  world.wipe(safekeeper);
  await world.within(30, () => safekeeper.disk.size > 0);
  peer.partition = 'All';
  return { safekeeper, peer };
}

test('a safekeeper starts with the timelines that it has got when a peer dies during the refill', () =>
  hour({ ...MANY_TENANTS, storageController: false }, async (it) => {
    const { safekeeper } = await killPeerDuringRefill(it);
    expect(await it.world.within(40, () => safekeeper.process !== undefined)).toBe(true);
    expect(safekeeper.seals.size).toBeGreaterThan(0);
    expect(safekeeper.disk.size + safekeeper.seals.size).toBe(24);
  }));

test('a refill goes on when a peer is back after dropping packets for a while', () =>
  hour({ ...MANY_TENANTS, storageController: false }, async (it) => {
    const { safekeeper, peer } = await killPeerDuringRefill(it);
    await it.world.pass(12);
    peer.partition = 'None';
    expect(await it.world.within(90, () => safekeeper.process !== undefined)).toBe(true);
    expect([safekeeper.disk.size, safekeeper.seals.size]).toEqual([24, 0]);
  }));

test('a replica that has gone back does not vote, although the peers that show it start only after restore has begun', () =>
  hour({ ...TYPICAL, failurePolicy: 'Fail', hasPolicies: true, busy: 2 }, async (it) => {
    const { world, timelines } = it;
    const [late, other, safekeeper] = world.inService;
    const [missing, shortened] = timelines;
    world.operator.kill();
    const disk = snapshotOf(safekeeper.disk);
    await world.pass(5);
    await it.stopComputes();
    await world.pass(10);
    const { end } = shortened.acknowledged;
    for (const each of [late, other]) each.partition = 'All';
    disk.delete(missing);
    world.startPod(safekeeper, disk);
    await world.pass(12);
    for (const each of [late, other]) each.partition = 'None';
    expect(await world.within(60, () => safekeeper.process !== undefined)).toBe(true);
    expect(safekeeper.replica(shortened)?.log.end).toBeGreaterThanOrEqual(end);
  }));
