import { expect, test } from 'vitest';
import { annotations } from '../../src/api/names.ts';
import { type Hour, hour, TYPICAL } from './hour.ts';
import { Timeline } from './neon/timeline.ts';
import { Terminal } from './person/terminal.ts';

// A timeline whose rescues keep being abandoned has a last resort.

const ONE = { ...TYPICAL, timelines: 1 } as const;

const statusOf = (it: Hour) => it.world.resources.objectOf(it.timelines[0]!)!.status!;
const run = (it: Hour, ...argv: string[]) => new Terminal(it.world).runPlugin([...argv, '-n', 'neon']);

async function untilPhase(it: Hour, ...phases: string[]): Promise<void> {
  const isThere = () => phases.includes(statusOf(it).rescue?.phase ?? '');
  for (let tries = 0; tries < 3_000 && !isThere(); tries++) await it.world.pass(0.2);
  expect(isThere(), it.describe()).toBe(true);
}

async function loseAllDisks(it: Hour): Promise<void> {
  await it.stopComputes();
  it.strike([1, 2, 3]);
  await it.untilPlanned();
}

/** Agrees to the plan, and takes two of the new replicas away before the rescue ends. */
async function abandonRescue(it: Hour): Promise<void> {
  const { world } = it;
  it.decide();
  await untilPhase(it, 'Resuming');
  for (const safekeeper of world.inService.slice(1)) {
    safekeeper.lose(it.timelines[0]!);
    world.restartContainer(safekeeper);
  }
  await it.untilPlanned();
}

test('the last resort is offered after the second abandoned rescue, and retires the timeline', () =>
  hour(ONE, async (it) => {
    await loseAllDisks(it);
    await abandonRescue(it);
    expect(statusOf(it).rescue).toMatchObject({ abandonedCount: 1 });
    expect(statusOf(it).alternative).toBeUndefined();
    expect((await run(it, 'rescue', '--retire', '--yes')).text).toContain('Nothing was retired');

    await abandonRescue(it);
    it.world.operator.kill();
    it.world.operator.start();
    await it.world.pass(60);
    const { text } = await run(it, 'status');
    expect(text).toMatch(/safekeepers rescue[^]*only if the rescue is abandoned again and again[^]*ancestor_start_lsn/);
    expect((await run(it, 'rescue', '--retire', '--yes')).code).toBe(0);
    await it.world.pass(60);
    expect(statusOf(it).rescue).toMatchObject({ phase: 'Retired', abandonedCount: 2 });
    it.expectFinding('a rescue ends in its last resort');
  }));

test('creating the advised branch retires the timeline, and another branch does not', () =>
  hour(ONE, async (it) => {
    const [timeline] = it.timelines as [Timeline];
    await loseAllDisks(it);
    await abandonRescue(it);
    await abandonRescue(it);
    const [, id] = /new_timeline_id":"(\w+)"/.exec((await run(it, 'status')).text)!;

    it.pageserver.branch(new Timeline(100, timeline.membership), timeline);
    await it.world.pass(120);
    expect(statusOf(it).rescue?.phase).toBe('Planned');

    it.pageserver.branch(Object.assign(new Timeline(101, timeline.membership), { id }), timeline);
    await it.world.pass(120);
    expect(statusOf(it).rescue).toMatchObject({ phase: 'Retired', abandonedCount: 2 });
    it.expectFinding('a rescue ends in its last resort');
  }));

test('if the lost disks return, the count ends without a rescue', () =>
  hour(ONE, async (it) => {
    const { world, pageserver } = it;
    // Only the disks have the last commits, so their return makes the plan obsolete.
    pageserver.hasRemoteStorage = false;
    await world.pass(20);
    await it.stopComputes();
    await world.pass(60);
    world.backUp();
    it.strike([1, 2, 3], 'Empty', () => pageserver.crash());
    await it.untilPlanned();
    it.decide();
    await untilPhase(it, 'Uploading', 'Probing');
    it.strike([1, 2, 3], 'Snapshot');
    await untilPhase(it, 'Abandoned');
    expect(statusOf(it).rescue).toMatchObject({ abandonedCount: 1 });
    await it.untilSafe();
    expect(statusOf(it).rescue?.abandonedCount).toBeUndefined();
  }));

test('a third rescue can still succeed, and the next loss begins a new count', () =>
  hour(ONE, async (it) => {
    await loseAllDisks(it);
    await abandonRescue(it);
    await abandonRescue(it);
    expect(statusOf(it).alternative).toBeDefined();
    await it.decideUntilSafe();
    expect(statusOf(it).alternative).toBeUndefined();
    await loseAllDisks(it);
    expect(statusOf(it).rescue?.abandonedCount).toBeUndefined();
  }));

test('a cancelled rescue does not count', () =>
  hour(ONE, async (it) => {
    await loseAllDisks(it);
    const { id } = statusOf(it).rescue!;
    it.decide();
    await untilPhase(it, 'Uploading', 'Probing');
    it.world.resources.annotate(it.timelines[0]!, annotations.rescue, `${id} cancel`);
    await it.untilPlanned();
    expect(statusOf(it).rescue?.id).not.toBe(id);
    expect(statusOf(it).rescue?.abandonedCount).toBeUndefined();
  }));
