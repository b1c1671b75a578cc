import { readFileSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import { annotations } from '../../src/api/names.ts';
import { LOST_BRANCHES_MAX } from '../../src/domain/rescue/branches.ts';
import { type Hour, hour, TYPICAL } from './hour.ts';
import { NO_MEMBERSHIP } from './neon/membership.ts';
import { Postgres } from './neon/postgres.ts';
import { Timeline } from './neon/timeline.ts';
import { play } from './play.ts';

// "Branches" in docs/internals/rescue.md. The first timeline is the ancestor, whose last WAL is given up.

const ONE = { ...TYPICAL, timelines: 1 } as const;
const UNPROTECTED = { ...ONE, isProtected: false } as const;
const ALL = [1, 2, 3];

let branchCount = 0;
beforeEach(() => void (branchCount = 0));

const mainOf = (it: Hour) => it.timelines[0]!;

async function until(it: Hour, holds: () => unknown): Promise<void> {
  expect(await it.world.within(300, () => Boolean(holds())), it.describe()).toBe(true);
}

/** Only the pageserver has it, as before its first compute. `start` puts it on the safekeepers. */
function branchOf({ world, pageserver }: Hour, ancestor: Timeline) {
  const timeline = new Timeline(100 + branchCount++, ancestor.membership);
  pageserver.branch(timeline, ancestor);
  const start = () => {
    world.neon.timelines.push(timeline);
    for (const each of world.inService)
      each.install(timeline, { term: 1, log: timeline.acknowledged, commit: 1, horizon: 1, membership: NO_MEMBERSHIP });
  };
  return { timeline, start };
}

/** A branch in WAL that neither the pageserver's upload nor the backups of the disks have. */
async function exposedBranch(it: Hour) {
  it.pageserver.hasRemoteStorage = false;
  it.pageserver.upload();
  it.world.backUp();
  await it.world.pass(40);
  return branchOf(it, mainOf(it));
}

async function crash(it: Hour, how: 'Empty' | 'Snapshot' = 'Empty', ids = ALL): Promise<void> {
  await it.stopComputes();
  it.strike(ids, how, () => it.pageserver.crash());
}

async function planned(it: Hour): Promise<void> {
  await until(it, () => it.entryOf(mainOf(it))?.phase === 'Planned');
  await it.world.pass(35);
}

async function rescue(it: Hour): Promise<void> {
  await planned(it);
  it.decide([mainOf(it)]);
  await until(it, () => it.entryOf(mainOf(it))?.phase === 'Done');
}

/** A new compute writes for longer than the lost WAL was. */
async function writeOn(it: Hour, seconds = 150): Promise<void> {
  mainOf(it).compute = new Postgres(it.world.neon, mainOf(it));
  await it.world.pass(seconds);
  mainOf(it).compute!.uncommittedMax = 0;
  await it.world.pass(10);
  await it.stopComputes();
}

async function restartWithoutObjects({ world, timelines }: Hour): Promise<void> {
  await world.pass(60);
  world.operator.kill();
  for (const each of timelines) if (world.resources.objectOf(each)) world.resources.deleteObject(each);
  world.operator.start();
}

/** Waits for the question about a branch, and answers it. */
async function answer(it: Hour, branch: Timeline, word: 'retire' | 'keep-branch'): Promise<void> {
  const { resources } = it.world;
  await until(it, () => resources.objectOf(branch)?.status?.state === 'BranchInDoubt');
  await it.world.pass(5);
  expect(resources.saysSafe).toBe(false);
  const [, id] = /=(\w+) keep-branch/.exec(resources.describe(branch))!;
  resources.annotate(branch, annotations.rescue, `${id} ${word}`);
}

/** The cluster ends as safe, and never counts more than the sound timelines as that. */
async function expectRetired(it: Hour, count: number): Promise<void> {
  const { resources } = it.world;
  const counted = new Set<number>();
  await it.world.within(150, () => {
    if (resources.saysSafe) counted.add(resources.status.timelines!.redundant);
    return false;
  });
  expect(resources.status.message, it.describe()).toMatch(new RegExp(`^Safe.* ${count} retired`));
  expect(Math.max(...counted)).toBe(it.timelines.length - count);
}

test.each(['All', 'UnderReplicated', 'None'] as const)(
  'lost branches need no object (inventory.timelines: %s)',
  (timelines) =>
    hour(ONE, async (it) => {
      it.world.resources.edit({ inventory: { timelines } });
      if (timelines === 'None') it.world.resources.editObject(mainOf(it), {});
      const earlier = branchOf(it, mainOf(it));
      it.world.operator.kill();
      const lost = await exposedBranch(it);
      const descendant = branchOf(it, lost.timeline);
      it.world.operator.start();
      await it.world.pass(20);
      await crash(it);
      await rescue(it);
      await writeOn(it);
      await restartWithoutObjects(it);
      await it.world.pass(40);
      for (const each of [earlier, lost, descendant, branchOf(it, descendant.timeline), branchOf(it, mainOf(it))])
        each.start();
      await expectRetired(it, 3);
    }),
);

test('a second rescue does not bring back the branch that the first has cut off', () =>
  hour(ONE, async (it) => {
    const lost = await exposedBranch(it);
    await crash(it);
    await rescue(it);
    await writeOn(it);
    it.strike(ALL);
    await rescue(it);
    lost.start();
    await expectRetired(it, 1);
  }));

test('a branch that is archived during the rescue is in its plan', () =>
  hour(ONE, async (it) => {
    const lost = await exposedBranch(it);
    it.pageserver.archived.add(lost.timeline);
    await crash(it);
    await rescue(it);
    expect(it.entryOf(mainOf(it))!.lostBranches).toEqual([lost.timeline.id]);
    await writeOn(it);
    it.pageserver.archived.clear();
    lost.start();
    await expectRetired(it, 1);
  }));

test('a branch that is made between plan and decision is lost in a crash of the pageserver', () =>
  hour(ONE, async (it) => {
    const first = await exposedBranch(it);
    await it.stopComputes();
    it.strike(ALL);
    await planned(it);
    const second = branchOf(it, mainOf(it));
    it.pageserver.crash();
    it.decide();
    await it.world.pass(30);
    await rescue(it);
    await writeOn(it);
    for (const each of [first, second]) each.start();
    await expectRetired(it, 2);
  }));

test('the next operator knows a lost branch while the pageserver is down', () =>
  hour(ONE, async (it) => {
    const lost = await exposedBranch(it);
    await crash(it);
    await rescue(it);
    it.pageserver.isDown = true;
    it.world.operator.start();
    lost.start();
    await until(it, () => it.entryOf(lost.timeline)?.phase === 'Retired');
  }));

test.each(['up', 'down'])('force-donor cuts a branch off while the pageserver is %s', (state) =>
  hour(ONE, async (it) => {
    const { neon, resources } = it.world;
    resources.edit({ recovery: { maxLost: '100%', maxUnavailable: '100%' } });
    mainOf(it).compute!.cutOffFrom = [1];
    const lost = await exposedBranch(it);
    it.pageserver.isDown = state === 'down';
    await crash(it, 'Empty', [2, 3]);
    await planned(it);
    const { id, recipient } = resources.objectOf(mainOf(it))!.status!.proposal!;
    neon.acceptLoss(mainOf(it), neon.safekeeper(1).replica(mainOf(it))!.log);
    resources.agreed.set(mainOf(it), recipient);
    resources.annotate(mainOf(it), annotations.forceDonor, id);
    await until(it, () => neon.holdersOf(mainOf(it)).length === 3);
    it.world.operator.kill();
    it.pageserver.isDown = false;
    await writeOn(it);
    lost.start();
    it.world.operator.start();
    await expectRetired(it, 1);
  }),
);

test('a person tells the branches of two histories apart, if a compute has written past them while no operator ran', () =>
  hour(UNPROTECTED, async (it) => {
    it.world.operator.kill();
    const lost = await exposedBranch(it);
    const point = it.pageserver.of(mainOf(it)).memory;
    await crash(it);
    await writeOn(it);
    expect(it.pageserver.of(mainOf(it)).memory).toBeGreaterThan(point);
    const sound = branchOf(it, mainOf(it));
    const descendant = branchOf(it, sound.timeline);
    it.world.operator.start();
    await rescue(it);
    for (const each of [lost, sound, descendant]) each.start();
    await answer(it, lost.timeline, 'retire');

    // A branch in doubt is healed, and only its own id decides.
    it.world.resources.annotate(sound.timeline, annotations.rescue, '0123456789ab keep-branch');
    it.world.neon.safekeeper(2).lose(sound.timeline);
    it.world.restart(it.world.neon.safekeeper(2));
    await until(it, () => it.world.neon.holdersOf(sound.timeline).length === 3);
    await restartWithoutObjects(it);
    await answer(it, sound.timeline, 'keep-branch');
    await it.untilSafe();
    await restartWithoutObjects(it);
    await expectRetired(it, 1);
  }));

test.each(['is rescued', 'goes on before the operator', 'goes on after the operator'])(
  'only a branch point shows that the ancestor went back, which then %s',
  (what) =>
    hour(UNPROTECTED, async (it) => {
      it.world.operator.kill();
      await it.world.pass(10);
      const lost = await exposedBranch(it);
      await crash(it, 'Snapshot');
      if (what === 'goes on before the operator') await writeOn(it, 8);
      it.world.operator.start();
      await planned(it);
      if (what !== 'is rescued') await writeOn(it);
      await rescue(it);
      await writeOn(it);
      lost.start();
      await expectRetired(it, 1);
    }),
);

test.each([[ALL], [[1, 2]]])(
  'snapshots of %j take the pageserver past the branch point while no operator runs',
  (ids) =>
    hour(UNPROTECTED, async (it) => {
      const { world, pageserver } = it;
      const lost = await exposedBranch(it);
      const point = pageserver.of(mainOf(it)).memory;
      await world.pass(70);
      world.operator.kill();
      await crash(it, 'Snapshot', ids);
      const intact = world.inService.filter(({ id }) => !ids.includes(id));
      for (const each of intact) world.deletePod(each);
      await writeOn(it, 300);
      expect(pageserver.of(mainOf(it)).memory).toBeGreaterThan(point);
      for (const each of intact) world.restart(each);
      world.operator.start();
      await planned(it);
      it.decide();
      await world.pass(60);
      lost.start();
      await answer(it, lost.timeline, 'retire');
      await until(it, () => it.entryOf(lost.timeline)?.phase === 'Retired');
    }),
);

test('a branch is not retired because a crashed pageserver has lacked it while two histories waited', () =>
  hour(UNPROTECTED, async (it) => {
    const { world, pageserver } = it;
    world.operator.kill();
    await world.pass(10);
    const sound = await exposedBranch(it);
    await it.stopComputes();
    // Its control file has the commits. Otherwise they look like a tail that was never committed.
    delete world.neon.safekeeper(1).replica(mainOf(it))!.saved;
    it.strike([2, 3], 'Snapshot');
    world.deletePod(world.neon.safekeeper(1));
    await writeOn(it, 60);
    world.restart(world.neon.safekeeper(1));
    pageserver.takesNoWal = true;
    pageserver.crash();
    world.operator.start();
    await planned(it);
    expect(it.entryOf(mainOf(it))!.lostBranches).toEqual([sound.timeline.id]);
    pageserver.takesNoWal = false;
    await until(it, () => it.entryOf(mainOf(it))!.survivor === 1);
    expect(it.entryOf(mainOf(it))!.lostBranches).toBeUndefined();
    it.decide([mainOf(it)]);
    await world.pass(10);
    sound.start();
    await answer(it, sound.timeline, 'keep-branch');
  }));

test.each([true, false])(
  'a branch of an ancestor that no safekeeper has survives a crash (upload on request: %s)',
  (flushesOnRequest) =>
    hour({ ...ONE, flushesOnRequest }, async (it) => {
      const { world, pageserver } = it;
      await it.stopComputes();
      const ancestor = branchOf(it, mainOf(it)).timeline;
      const position = Object.assign(pageserver.of(ancestor), { memory: 50 });
      const branch = branchOf(it, ancestor);
      branch.start();
      await until(it, () => world.resources.saysSafe && world.resources.status.timelines?.redundant === 2);
      expect(position.uploaded).toBe(50);
      pageserver.crash();
      await world.pass(60);
      expect([pageserver.cannotServe(branch.timeline), pageserver.checkpointTimeout]).toEqual([false, '9m']);
    }),
);

test.each(['retire', 'keep-branch'] as const)('a branch of a lost ancestor that no safekeeper has listed: %s', (word) =>
  hour(ONE, async (it) => {
    const { world, pageserver } = it;
    await it.stopComputes();
    const ancestor = branchOf(it, mainOf(it)).timeline;
    const position = Object.assign(pageserver.of(ancestor), { memory: 50 });
    const branch = branchOf(it, ancestor);
    pageserver.crash();
    branch.start();
    expect(await world.within(375, () => !world.resources.saysSafe)).toBe(true);
    await until(it, () => world.resources.describe(branch.timeline).includes('WAL that the pageserver has lost'));
    // That may be the WAL of a new compute.
    if (word === 'keep-branch') position.memory = 60;
    await restartWithoutObjects(it);
    await answer(it, branch.timeline, word);
    await (word === 'retire' ? expectRetired(it, 1) : until(it, () => world.resources.saysSafe));
  }),
);

test('lost branches that were deleted do not fill the list, which would stand for all', () =>
  hour(ONE, async (it) => {
    const sound = branchOf(it, mainOf(it));
    const archived = await exposedBranch(it);
    it.pageserver.archived.add(archived.timeline);
    for (let round = 0; round < 2; round++) {
      const lost = Array.from({ length: LOST_BRANCHES_MAX / 2 }, () => branchOf(it, mainOf(it)));
      await crash(it);
      await rescue(it);
      for (const { timeline } of lost) it.pageserver.deleted.add(timeline);
      await writeOn(it);
    }
    it.pageserver.archived.clear();
    for (const each of [sound, archived]) each.start();
    await expectRetired(it, 1);
  }));

test('an old disk shows that the ancestor of a branch has begun again before its first record', () =>
  hour(UNPROTECTED, async (it) => {
    const { world, pageserver } = it;
    world.operator.kill();
    const ancestor = branchOf(it, mainOf(it));
    ancestor.start();
    await it.restartComputes(10);
    pageserver.upload();
    await world.pass(20);
    const lost = branchOf(it, ancestor.timeline);
    await it.stopComputes();
    world.deletePod(world.neon.safekeeper(1));
    for (const id of [2, 3]) world.neon.safekeeper(id).disk.delete(ancestor.timeline);
    pageserver.crash();
    await it.restartComputes(90);
    await it.stopComputes();
    world.restart(world.neon.safekeeper(1));
    lost.start();
    world.operator.start();
    await answer(it, lost.timeline, 'retire');
    await until(it, () => it.entryOf(lost.timeline)?.phase === 'Retired');
  }));

test.each([
  ['old', 'retire'],
  ['intact', undefined],
] as const)('a compute passes an owed branch point before the first read, on %s disks', (disks, word) =>
  hour(ONE, async (it) => {
    const { world, pageserver } = it;
    world.operator.kill();
    await world.pass(5);
    const branch = await exposedBranch(it);
    await it.stopComputes();
    for (const each of world.inService) world.deletePod(each);
    pageserver.crash();
    world.operator.start();
    await world.pass(100);
    world.operator.kill();
    for (const each of world.inService) world[disks === 'old' ? 'rollBack' : 'restart'](each);
    await writeOn(it);
    branch.start();
    world.operator.start();
    if (word === undefined) return await it.untilSafe(60);
    await answer(it, branch.timeline, word);
    await until(it, () => it.entryOf(branch.timeline)?.phase === 'Retired');
  }),
);

test.each([
  ['together with the safekeepers', 0],
  ['after the safekeepers have returned', 100],
])('a branch waits for a compute on its ancestor if the pageserver restarts %s', (_when, laterS) =>
  hour(ONE, async (it) => {
    const { world, pageserver } = it;
    const branch = await exposedBranch(it);
    branch.start();
    await it.stopComputes();
    it.strike([], 'Empty', () => laterS === 0 && pageserver.crash());
    if (laterS > 0) {
      await world.pass(laterS);
      await it.untilSafe(1);
      pageserver.crash();
    }
    await world.pass(75);
    expect(pageserver.cannotServe(branch.timeline)).toBe(true);
    expect(world.resources.status.state).toBe('BranchWaitsForWal');
    expect(world.resources.objectOf(mainOf(it))?.status?.message).toContain(branch.timeline.id);

    await writeOn(it, 5);
    await it.untilSafe(60);
    expect(pageserver.cannotServe(branch.timeline)).toBe(false);
  }),
);

// The saved run passes even if nobody is asked, because its branch happens to be sound.
test('a person is asked about a branch whose branch point a rescue regains after two histories', async () => {
  const saved = readFileSync(new URL('found.txt', import.meta.url), 'utf8').split('\n');
  const history = JSON.parse(saved.find((line) => line.startsWith('{"seed":1850022,'))!);
  const questions: string[] = [];
  await play(history, (line) => line.includes('"reason":"BranchInDoubt"') && questions.push(line));
  expect(questions.join()).toContain('two different histories');
});

test('a branch of the new history is not retired when a rescue is abandoned for the WAL in quarantine', () =>
  hour(ONE, async (it) => {
    const { world } = it;
    it.pageserver.hasRemoteStorage = false;
    it.pageserver.upload();
    world.backUp();
    await world.pass(90);
    world.operator.kill();
    await crash(it, 'Snapshot');
    await it.restartComputes(150);
    world.operator.start();
    await planned(it);
    const branch = branchOf(it, mainOf(it));
    branch.start();
    await world.pass(60);
    world.backUp();
    await world.pass(150);
    await crash(it, 'Snapshot');
    await planned(it);
    it.decide([mainOf(it)]);
    await until(it, () => it.entryOf(mainOf(it))?.abandonedCount === 1);
    await rescue(it);
    await until(it, () => world.resources.saysSafe);
    expect(world.resources.objectOf(branch.timeline)?.status?.state).toBe('AllReplicasPresent');
  }));
