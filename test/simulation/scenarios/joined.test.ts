import { expect, test } from 'vitest';
import { rescueOf } from '../checks/truth.ts';
import { hour } from '../hour.ts';
import { scenario } from '../play.ts';
import type { World } from '../world.ts';

const UNPROTECTED = { pageserver: true, isProtected: false, timelines: 1, busy: 1, inventory: 'All' } as const;

/** Only the pageserver's position shows the loss, because no operator has seen the lost commits. Then a compute starts. */
async function joinUnseenCommits(world: World, isForkCollected = false): Promise<void> {
  const { neon, operator, pageserver, inService } = world;
  const [timeline] = neon.timelines;
  timeline.compute = undefined;
  await world.pass(200);
  operator.kill();
  world.backUp();
  neon.startCompute(timeline);
  await world.pass(10);
  timeline.compute = undefined;
  await world.pass(2);
  for (const each of inService) world.deletePod(each);
  for (const each of inService) world.rollBack(each);
  operator.start();
  await world.pass(60);
  expect(world.resources.describe(timeline)).toMatch(/^QuorumLost/);
  if (isForkCollected) pageserver.collectedUntil = pageserver.of(timeline).memory;
  pageserver.commonBoundaries.set(timeline, pageserver.of(timeline).memory);
  neon.startCompute(timeline);
  await world.pass(60);
  expect(pageserver.joinOf(timeline)).toBeDefined();
}

test('a join of two histories is found, although no operator has seen the lost commits', () =>
  scenario(UNPROTECTED, async (world) => {
    await joinUnseenCommits(world);
    expect(rescueOf(world, world.neon.timelines[0])).toMatchObject({ refusal: 'HistoriesJoined' });
  }));

test('if the search for a join fails, the plan warns of one, and no branch after it is advised', () =>
  scenario(UNPROTECTED, async (world) => {
    await joinUnseenCommits(world, true);
    expect(await world.within(120, () => world.resources.saysSafe), world.resources.describe()).toBe(false);
    const { isUnproven, walReplacedBytes, command } = rescueOf(world, world.neon.timelines[0]);
    expect([isUnproven, walReplacedBytes > 0, command]).toEqual([true, true, undefined]);
  }));

test('deleting the object does not make a join forgotten', () =>
  scenario(UNPROTECTED, async (world) => {
    const [timeline] = world.neon.timelines;
    await joinUnseenCommits(world);
    world.resources.deleteObject(timeline);
    expect(await world.within(120, () => world.resources.saysSafe), world.resources.describe()).toBe(false);
    expect(rescueOf(world, timeline)).toMatchObject({ refusal: 'HistoriesJoined' });
  }));

test('a join is forgotten with its object once the pageserver no longer has the timeline', () =>
  scenario(UNPROTECTED, async (world) => {
    const { neon, resources } = world;
    const [timeline] = neon.timelines;
    await joinUnseenCommits(world);
    timeline.compute = undefined;
    for (const each of world.inService) world.wipe(each);
    neon.deleteTimeline(timeline, []);
    expect(await world.within(300, () => rescueOf(world, timeline)?.refusal === 'NotOnPageserver')).toBe(true);
    resources.deleteObject(timeline);
    await world.pass(60);
    expect([resources.objectOf(timeline), resources.status.timelines.total]).toEqual([undefined, 0]);
  }));

test.each(['keeps running', 'restarts'])(
  'a join is found after an ordinary election that the operator has missed, if the pageserver %s',
  (what) =>
    hour({ timelines: 1, gossips: false }, async (it) => {
      const { world, pageserver } = it;
      const [timeline] = it.timelines;
      await it.stopComputes();
      await world.pass(150);
      world.operator.kill();
      await it.restartComputes(10);
      world.backUp();
      await world.pass(10);
      await it.stopComputes();
      pageserver.upload();
      it.strike([1, 2, 3], 'Snapshot');
      world.operator.start();
      await world.pass(150);
      if (what === 'restarts') pageserver.crash();
      await world.pass(75);
      pageserver.commonBoundaries.set(timeline, pageserver.of(timeline).memory);
      await it.restartComputes(30);
      await it.stopComputes();
      await world.pass(100);
      expect(pageserver.joinOf(timeline)).toBeDefined();
      expect(it.entryOf(timeline)).toMatchObject({ refusal: 'HistoriesJoined' });
    }),
);
