import { expect, test } from 'vitest';
import { type Hour, hour, TYPICAL } from './hour.ts';

// A rescue acts only on a recent position of the pageserver. It has to get one although each reconcile waits for a dead machine.

async function expectRescued(it: Hour, seconds: number): Promise<void> {
  const phases = () => [...new Set(it.timelines.map((each) => it.entryOf(each)?.phase))];
  it.decide();
  await it.world.within(seconds, () => phases().join() === 'Done');
  expect(phases(), it.describe().slice(0, 2_000)).toEqual(['Done']);
}

test.each([
  { lost: [2], setup: {} },
  { lost: [2, 3], setup: {} },
  { lost: [2], setup: TYPICAL },
  { lost: [2, 3], setup: TYPICAL },
])('a rescue ends although the safekeeper that is gone drops all packets: %j', ({ lost, setup }) =>
  hour({ ...setup, timelines: 1 }, async (it) => {
    await it.stopComputes();
    it.world.neon.safekeeper(1).partition = 'All';
    for (const id of lost) it.world.wipe(it.world.neon.safekeeper(id));
    await it.world.pass(60);
    for (const each of it.world.inService) if (each.initContainer) it.world.orderStart(each);
    await it.untilPlanned();
    await expectRescued(it, 150);
  }),
);

test('a rescue begins although the storage controller drops all packets', () =>
  hour({ timelines: 1, storageController: true, generations: 'Everywhere' }, async (it) => {
    await it.stopComputes();
    Object.assign(it.world.storageController, { isUp: false, refusal: 'Dropped' });
    it.strike([2, 3]);
    await it.untilPlanned();
    it.decide();
    await it.world.pass(60);
    expect(it.entryOf(it.timelines[0]!)?.phase, it.describe()).toBe('Copying');
  }));

test('timelines in different tenants are rescued together, and each tenant gets its setting back', () =>
  hour({ timelines: 12, hasOwnTenants: true, busy: 3 }, async (it) => {
    await it.stopComputes();
    it.strike([1, 2, 3]);
    await it.untilPlanned();
    await expectRescued(it, 180);
    expect([...it.pageserver.otherTimeouts.values()]).toEqual([undefined, undefined, undefined]);
  }));
