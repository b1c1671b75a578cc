import { expect, test } from 'vitest';
import { findCondition } from '../../../src/kube/reporting/conditions.ts';
import { scenario } from '../play.ts';
import type { World } from '../world.ts';

const BUSY = { busy: 1, generations: 'Everywhere', fencing: 'Always' } as const;
const COPY_S = 2;
const LAG_RECORDS = 40;

/** The compute commits with safekeepers 1 and 3 alone, and 3 loses its disk. */
async function loseTheSecondVoice(world: World): Promise<void> {
  world.neon.timelines[0].compute!.cutOffFrom = [2];
  await world.pass(5);
  world.wipe(world.neon.safekeeper(3));
}

test('statuses and a metric say that commits wait, until they go on', () =>
  scenario({ ...BUSY, inventory: 'All' }, async (world) => {
    const { neon, resources, operator } = world;
    const said = async () => [
      findCondition(resources.objectOf(neon.timelines[0])?.status?.conditions, 'Available')?.reason,
      findCondition(resources.status.conditions, 'Available')?.reason,
      await operator.metric('timelines_commits_waiting'),
    ];
    await loseTheSecondVoice(world);
    await world.pass(25);
    expect(await said()).toEqual(['CommitsWaiting', 'CommitsWaiting', 1]);
    await world.pass(60);
    expect(await said()).toEqual(['MajorityReachable', 'MajorityReachable', 0]);
  }));

test('commits wait for little more than the copies, also when three of them break', () =>
  scenario({ ...BUSY, timelines: 4 }, async (world) => {
    const { neon, time } = world;
    const [timeline] = neon.timelines;
    world.resources.edit({ recovery: { maxRate: '100Ki' } });
    let copies = 0;
    neon.transfer = async (copy) => {
      await world.pass(COPY_S);
      return copy.timeline !== timeline || ++copies > 3;
    };
    let fencedAtMs: number | undefined;
    neon.on('fence', (fenced) => (fencedAtMs ??= fenced === timeline ? time.nowMs : undefined));
    await loseTheSecondVoice(world);
    expect(await world.within(60, () => fencedAtMs !== undefined)).toBe(true);
    const stoppedAt = timeline.acknowledged.end;
    expect(await world.within(60, () => world.isIntact(timeline, 3))).toBe(true);
    expect(copies).toBe(4);
    // Two seconds for an election that does not come, and one for the steps of `within`.
    expect((time.nowMs - fencedAtMs!) / 1_000).toBeLessThan(4 * COPY_S + 4);
    expect(await world.within(15, () => timeline.acknowledged.end > stoppedAt)).toBe(true);
  }));

test('the status names the short backoff while commits wait', () =>
  scenario(BUSY, async (world) => {
    const recovery = () => world.resources.objectOf(world.neon.timelines[0])?.status?.recovery;
    world.neon.transfer = async () => false;
    await loseTheSecondVoice(world);
    expect(await world.within(90, () => recovery()?.nextAttemptAt !== undefined && recovery()!.attempt >= 7)).toBe(
      true,
    );
    expect(Date.parse(recovery()!.nextAttemptAt!) - world.time.wallMs).toBeLessThanOrEqual(3_000);
  }));

test('restore copies ahead of the fence only where a compute is connected', () =>
  scenario({ ...BUSY, timelines: 2 }, async (world) => {
    const { neon } = world;
    const steps = new Map(neon.timelines.map((timeline) => [timeline, new Set<string>()]));
    neon.on('copyAhead', (timeline) => steps.get(timeline)?.add('ahead'));
    neon.on('fence', (timeline) => steps.get(timeline)?.add('fence'));
    neon.on('copy', ({ timeline }) => steps.get(timeline)?.add('copy'));
    world.wipeAndRestore(neon.safekeeper(3));
    await world.pass(40);
    expect([...steps.values()].map((each) => [...each].join())).toEqual(['ahead,fence,copy', 'fence,copy']);
  }));

test('restore plans anew after it has copied ahead, and removes that WAL when it is stopped', () =>
  scenario(BUSY, async (world) => {
    const { neon } = world;
    let [fences, removals] = [0, 0];
    neon.on('prefixRemoved', () => removals++);
    neon.on('fence', () => fences++);
    neon.on('copyAhead', () => neon.safekeeper(2).stop());
    world.wipeAndRestore(neon.safekeeper(3));
    await world.pass(30);
    expect([neon.safekeeper(2).process, fences, removals]).toEqual([undefined, 0, 0]);
    neon.safekeeper(3).stop();
    await world.pass(1);
    expect(removals).toBe(1);
  }));

/** Safekeeper 2 keeps its connection, but falls megabytes behind. Returns its lag in records at each raise of a term. */
async function letWitnessLag(world: World): Promise<number[]> {
  const { neon } = world;
  const [timeline] = neon.timelines;
  const endOf = (id: number) => neon.safekeeper(id).replica(timeline)!.log.end;
  timeline.compute!.delayedTo = [2];
  expect(await world.within(120, () => endOf(1) - endOf(2) > LAG_RECORDS)).toBe(true);
  const lags: number[] = [];
  neon.on('fence', () => lags.push(endOf(1) - endOf(2)));
  return lags;
}

test('a witness that lags catches up before the fence', () =>
  scenario(BUSY, async (world) => {
    const { neon } = world;
    const [timeline] = neon.timelines;
    const lags = await letWitnessLag(world);
    neon.on('copyAhead', () => void world.pass(0.5).then(() => (timeline.compute!.delayedTo = [])));
    world.wipeAndRestore(neon.safekeeper(3));
    expect(await world.within(40, () => world.isIntact(timeline, 3))).toBe(true);
    expect(lags).toHaveLength(2);
    expect(Math.max(...lags)).toBeLessThan(5);
  }));

test.each(['wipe', 'wipeAndRestore'] as const)(
  'a witness that never catches up does not prevent the copy: %s',
  (lose) =>
    scenario(BUSY, async (world) => {
      const lags = await letWitnessLag(world);
      world[lose](world.neon.safekeeper(3));
      expect(await world.within(60, () => world.isIntact(world.neon.timelines[0], 3))).toBe(true);
      expect(lags[0]).toBeGreaterThan(LAG_RECORDS);
    }),
);
