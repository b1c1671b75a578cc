import { expect, test } from 'vitest';
import { rescueOf } from './checks/truth.ts';
import { snapshotOf } from './neon/safekeeper.ts';
import { scenario } from './play.ts';
import type { Setup } from './setup.ts';

// A timeline moves from safekeeper 3 to 4, and then loses its quorum. Whatever names the old members, the person gets it back on the new ones.

const MIGRATING = {
  safekeepers: 4,
  busy: 1,
  storageController: true,
  generations: 'Everywhere',
  pageserver: true,
} as const;
const PODS = { isProtected: true, source: 'Pods' } as const;

test.each<[string, Partial<Setup>, { isMissed: boolean; oldDisk?: number; isAway?: boolean }]>([
  ['the operator has missed the migration', {}, { isMissed: true }],
  ['a member has a disk from before the migration', {}, { isMissed: false, oldDisk: 1 }],
  ['the former member has its old disk', {}, { isMissed: false, oldDisk: 3 }],
  ['the former member has its old disk, in a pod with restore', PODS, { isMissed: false, oldDisk: 3 }],
  ['the former member has its old disk, and then stops', {}, { isMissed: false, oldDisk: 3, isAway: true }],
])('a rescue follows the storage controller if %s', (_, setup, { isMissed, oldDisk, isAway }) =>
  scenario(
    { ...MIGRATING, ...setup },
    async (world, referee, person) => {
      const { neon, operator } = world;
      const timeline = neon.timelines[0]!;
      await world.pass(70);
      const old = oldDisk === undefined ? undefined : snapshotOf(neon.safekeeper(oldDisk).disk);
      await world.pass(5);
      if (isMissed) await operator.stop();
      void world.storageController.move(timeline, [1, 2, 4]);
      await world.pass(90);
      timeline.compute = undefined;
      for (const each of world.inService) world.deletePod(each);
      for (const each of world.inService) world.wipe(each);
      await world.pass(30);
      // Under a running safekeeper, because `restore` would set the old replica aside.
      if (old !== undefined) neon.safekeeper(oldDisk!).disk = old;
      neon.emit('fault');
      if (isMissed) operator.start();
      await world.pass(40);
      if (isAway) {
        neon.safekeeper(3).stop();
        await world.pass(60);
        expect(rescueOf(world, timeline)?.problem).toContain('Safekeeper 3 was a member before a migration');
        world.restart(neon.safekeeper(3));
        await world.pass(30);
      }
      expect(await person.attend(() => referee.findings.failures.size > 0), world.resources.describe(timeline)).toBe(
        true,
      );
      expect(neon.holdersOf(timeline)).toEqual([1, 2, 4]);
    },
    process.env['TRACE'] ? console.log : undefined,
  ),
);
