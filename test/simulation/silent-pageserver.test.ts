import { expect, test } from 'vitest';
import { hour, TYPICAL } from './hour.ts';

// `restore` asks the storage controller whether a timeline was deleted, and the controller asks the tenant's pageserver.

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
      await world.within(60, () => safekeeper.process !== undefined);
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
    expect(await world.within(20, () => safekeeper.process !== undefined)).toBe(true);
  }));
