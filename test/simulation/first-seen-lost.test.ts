import { expect, test } from 'vitest';
import { type Hour, hour, TYPICAL } from './hour.ts';

// The operator first sees a timeline when all its replicas are lost, so only the pageserver shows that it had commits.

const SETUPS = {
  'in pods with restore': { ...TYPICAL, timelines: 1 },
  'in pods without restore': { timelines: 1 },
} as const;

/** Returns the pageserver's position, which it has not uploaded. */
async function applyAfterLoss(it: Hour): Promise<string> {
  const { world, pageserver } = it;
  const timeline = it.timelines[0]!;
  pageserver.hasRemoteStorage = false;
  await world.pass(20);
  await it.stopComputes();
  await world.pass(60);
  world.backUp();
  it.strike([1, 2, 3]);
  await it.untilPlanned();
  world.resources.deleteObject(timeline);
  await world.pass(10);
  world.resources.editObject(timeline, {});
  await it.untilPlanned();
  await world.pass(90);
  expect(it.entryOf(timeline)).toMatchObject({ isPastUnknown: true, walLostBytes: 0 });
  return it.entryOf(timeline)!.pageserverLsn!;
}

test.each(Object.entries(SETUPS))('%s, the plan names the commits that the pageserver then loses', (_name, setup) =>
  hour(setup, async (it) => {
    const committedLsn = await applyAfterLoss(it);
    it.world.operator.kill();
    it.pageserver.crash();
    it.world.operator.start();
    await it.world.pass(60);
    const plan = it.entryOf(it.timelines[0]!)!;
    expect(plan).toMatchObject({ phase: 'Planned', committedLsn, isPastUnknown: true });
    expect(plan.walLostBytes).toBeGreaterThan(0);
    await it.decideUntilSafe();
  }),
);

test.each(Object.entries(SETUPS))('%s, the lost disks can return without a rescue', (_name, setup) =>
  hour(setup, async (it) => {
    await applyAfterLoss(it);
    it.strike([1, 2, 3], 'Snapshot');
    await it.untilSafe();
    expect(it.world.resources.objectOf(it.timelines[0]!)!.status!.baseline).not.toHaveProperty('owedLsn');
  }),
);

test('a replica in quarantine stays there, because nothing is known to compare it with', () =>
  hour(SETUPS['in pods with restore'], async (it) => {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    pageserver.hasRemoteStorage = false;
    pageserver.upload();
    await world.pass(20);
    world.backUp();
    await world.pass(150);
    await it.stopComputes();
    it.strike([1, 2, 3], 'Snapshot');
    await it.untilPlanned();
    world.resources.deleteObject(timeline);
    await world.pass(10);
    world.resources.editObject(timeline, {});
    await it.untilPlanned();
    await world.pass(90);
    pageserver.crash();
    await world.pass(60);
    const { lsn, isPastUnknown } = it.entryOf(timeline)!;
    expect(isPastUnknown).toBe(true);
    await it.decideUntilSafe();
    expect(it.entryOf(timeline)).toMatchObject({ phase: 'Done', lsn });
    // A known fault: without its object, the operator forgets the timeline.
    it.expectFinding('"may be stopped" is untrue');
  }));
