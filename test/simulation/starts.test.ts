import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SEAL_FILE_NAME } from '../../src/disk/data-directory.ts';
import { annotations } from '../../src/api/names.ts';
import { isHealthy } from './checks/truth.ts';
import { scenario } from './play.ts';
import { OF_UNKNOWN_VERSION } from './product/restore.ts';
import type { World } from './world.ts';

// The referee fails each of these when a commit is lost, or a replica starts that could vote without its history.

const TYPICAL = { isProtected: true, source: 'Pods', timelines: 1, busy: 0 } as const;

const isAllWell = (world: World) =>
  world.resources.saysSafe && world.neon.liveTimelines.every((timeline) => isHealthy(world, timeline));

async function heals(world: World, seconds = 120): Promise<void> {
  expect(await world.within(seconds, () => isAllWell(world)), world.resources.describe()).toBe(true);
}

async function writtenBranch(world: World, seconds = 45) {
  const branch = world.neon.createTimeline([1, 2, 3]);
  world.neon.startCompute(branch);
  await world.pass(seconds);
  return branch;
}

function countFences(world: World) {
  const counted = { terms: new Set<number>() };
  world.neon.on('fence', (_timeline, term) => void counted.terms.add(term));
  return counted;
}

test('a volume from a snapshot gets the newer branch before it starts', async () => {
  await scenario(TYPICAL, async (world) => {
    const [branch, third] = [await writtenBranch(world), world.neon.safekeeper(3)];
    branch.compute!.cutOffFrom = [2];
    await world.pass(2);
    branch.compute = undefined;
    world.rollBack(third);
    await world.within(20, () => third.isReachable);
    expect(third.replica(branch)?.log.end).toBeGreaterThanOrEqual(branch.acknowledged.end);
  });
});

test('without its witness it seals that branch, serves the rest, and is repaired when the witness is back', async () => {
  await scenario(TYPICAL, async (world) => {
    const [first, , third] = world.inService;
    const branch = await writtenBranch(world);
    branch.compute = undefined;
    world.deletePod(first!);
    world.rollBack(third!);
    expect(await world.within(20, () => third!.isReachable)).toBe(true);
    expect([[...third!.seals], third!.disk.has(world.neon.timelines[0]!)]).toEqual([[branch], true]);
    world.neon.startCompute(branch);
    await world.pass(20);
    expect(third!.replica(branch)).toBeUndefined();
    world.restart(first!);
    await heals(world);
    expect(third!.seals.size).toBe(0);
  });
});

test('a branch that was created while a safekeeper was down costs one fence', async () => {
  await scenario(TYPICAL, async (world) => {
    const [second, counted] = [world.neon.safekeeper(2), countFences(world)];
    world.deletePod(second);
    const branch = await writtenBranch(world);
    world.restart(second);
    await world.within(10, () => second.isReachable);
    expect([second.disk.has(branch), counted.terms.size]).toEqual([true, 1]);
    await heals(world);
  });
});

test('an idle branch that a peer has missed is not taken for the leftover of a deletion', async () => {
  await scenario(TYPICAL, async (world) => {
    const [, second, third] = world.inService;
    world.deletePod(second!);
    const branch = await writtenBranch(world, 60);
    branch.compute = undefined;
    world.restart(second!);
    world.wipe(third!);
    expect(await world.within(60, () => third!.isReachable)).toBe(true);
    expect(third!.disk.has(branch) || third!.seals.has(branch)).toBe(true);
  });
});

test('two disks are lost under a compute: commits go on by themselves', async () => {
  await scenario({ ...TYPICAL, busy: 1 }, async (world) => {
    const [timeline] = world.neon.timelines;
    for (const id of [2, 3]) world.wipe(world.neon.safekeeper(id));
    await world.pass(1);
    const { end } = timeline!.acknowledged;
    expect(await world.within(29, () => timeline!.acknowledged.end > end)).toBe(true);
    await heals(world);
  });
});

test('two disks are lost without a compute: both start sealed, and force-donor heals', async () => {
  await scenario(TYPICAL, async (world) => {
    const { neon, resources } = world;
    const [timeline] = neon.timelines;
    for (const id of [2, 3]) world.wipe(neon.safekeeper(id));
    const proposal = () => resources.objectOf(timeline!)?.status?.proposal?.id;
    expect(await world.within(90, () => proposal() !== undefined), resources.describe(timeline)).toBe(true);
    expect([2, 3].map((id) => [neon.isReachable(id), neon.safekeeper(id).seals.size])).toEqual([
      [true, 1],
      [true, 1],
    ]);
    resources.edit({ recovery: { maxLost: '100%' } });
    resources.annotate(timeline!, annotations.forceDonor, proposal()!);
    await heals(world, 180);
  });
});

test('when all volumes are new the pods start with every timeline sealed', async () => {
  await scenario(TYPICAL, async (world) => {
    for (const each of world.inService) world.wipe(each);
    await world.pass(240);
    const sealed = [true, 0, world.neon.timelines.length];
    expect(world.inService.map(({ process, disk, seals }) => [process !== undefined, disk.size, seals.size])).toEqual([
      sealed,
      sealed,
      sealed,
    ]);
    expect(world.resources.status.message).toContain('kubectl safekeepers rescue');
  });
});

/** All pods go at once, and an `OrderedReady` set creates each when the one before is ready. */
async function recreateInOrder(world: World, lostIds: number[]): Promise<void> {
  world.kubernetes.patch('statefulsets', 'safekeeper', { spec: { podManagementPolicy: 'OrderedReady' } });
  for (const each of world.inService) world.deletePod(each);
  for (const each of world.inService) {
    world.restart(each, lostIds.includes(each.id) ? new Map() : each.disk);
    expect(await world.within(60, () => each.isReachable), `safekeeper ${each.id} does not start`).toBe(true);
  }
}

test('an empty disk does not wait for peers whose pods are created only after it is ready', async () => {
  await scenario({ ...TYPICAL, busy: 1 }, async (world) => {
    await recreateInOrder(world, [1]);
    await heals(world, 240);
  });
});

test('neither do three, which start sealed', async () => {
  await scenario(TYPICAL, async (world) => {
    await recreateInOrder(world, [1, 2, 3]);
    expect(world.inService.map(({ seals }) => seals.size)).toEqual([1, 1, 1]);
    expect(await world.within(60, () => world.resources.status.message.includes('safekeepers rescue'))).toBe(true);
  });
});

test('an empty disk waits for peers that can come by themselves', async () => {
  await scenario(TYPICAL, async (world) => {
    const [first] = world.inService;
    for (const each of world.inService) world.deletePod(each);
    world.restart(first!, new Map());
    expect(await world.within(120, () => first!.isReachable)).toBe(false);
  });
});

test('repairs that succeed do not delay the next one', async () => {
  await scenario({ ...TYPICAL, timelines: 2 }, async (world, referee) => {
    for (const [id, index] of [
      [1, 0],
      [2, 1],
      [3, 0],
      [1, 1],
    ] as const) {
      const safekeeper = world.neon.safekeeper(id);
      safekeeper.stop();
      safekeeper.replica(world.neon.timelines[index]!)!.isCorrupt = true;
      safekeeper.start(world.time.wallMs);
      referee.noteDisturbance();
      await heals(world, 240);
    }
  });
});

test('a restart that cannot help is not repeated, and the status says why restore has failed', async () => {
  await scenario({ ...TYPICAL, timelines: 2 }, async (world) => {
    const [newer, third] = [world.neon.timelines[0]!, world.neon.safekeeper(3)];
    OF_UNKNOWN_VERSION.add(newer);
    let starts = 0;
    world.neon.on('restored', () => {
      starts++;
    });
    world.restart(third, new Map());
    await world.pass(900);
    expect([starts, [...third.seals], third.disk.size]).toEqual([1, [newer], 1]);
    expect(world.resources.describe(newer)).toMatch(/PostgresVersionUnknown: .*pg_version 990000/);
    expect(world.resources.status.message).toMatch(/^Needs you/);

    OF_UNKNOWN_VERSION.delete(newer);
    world.restart(third, third.disk);
    await heals(world);
  });
});

test('the object of a sealed timeline that was forgotten is not called mistyped when it is created again', async () => {
  await scenario(TYPICAL, async (world) => {
    const { resources, neon } = world;
    const timeline = neon.timelines[0]!;
    await recreateInOrder(world, [1, 2, 3]);
    await world.pass(120);
    resources.deleteObject(timeline);
    expect(await world.within(120, () => resources.condition('LeftoverSeals') === 'True')).toBe(true);
    resources.editObject(timeline, {});
    await world.pass(60);
    expect(resources.objectOf(timeline)?.status).toMatchObject({
      state: 'AllReplicasLost',
      rescue: { refusal: 'PageserverNotNamed' },
    });
  });
});

test('the seals of a loss that was forgotten are not "Safe", and the advised command lifts them, and nothing else', async () => {
  await scenario(TYPICAL, async (world, _referee, person) => {
    const { resources, neon } = world;
    const timeline = neon.timelines[0]!;
    await recreateInOrder(world, [1, 2, 3]);
    await world.pass(120);
    expect(resources.condition('LeftoverSeals')).toBeUndefined();
    resources.deleteObject(timeline);
    expect(await world.within(120, () => resources.condition('LeftoverSeals') === 'True')).toBe(true);
    const { message } = resources.status.conditions!.find(({ type }) => type === 'LeftoverSeals')!;
    expect([resources.saysSafe, message]).toEqual([false, expect.stringContaining(timeline.id)]);

    const [, script] = /`kubectl exec -n neon safekeeper-3 -c safekeeper -- sh -c 'cd \/data && (.*?)' && /.exec(
      message,
    )!;
    const cwd = mkdtempSync(join(tmpdir(), 'seals-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    for (const file of [`t/${timeline.id}/${SEAL_FILE_NAME}`, 't/new/safekeeper.control']) {
      mkdirSync(dirname(join(cwd, file)), { recursive: true });
      writeFileSync(join(cwd, file), '');
    }
    // The second run finds no seal, and succeeds too.
    execFileSync('sh', ['-c', `${script} && ${script}`], { cwd });
    expect(readdirSync(cwd, { recursive: true })).toEqual(['t', 't/new', 't/new/safekeeper.control']);

    timeline.isGivenUp = true;
    for (const left of ['pods safekeeper-2 and safekeeper-3.', 'pod safekeeper-3.']) {
      await person.glance();
      await world.pass(35);
      const notice = resources.status.conditions!.find(({ type }) => type === 'LeftoverSeals');
      expect([resources.saysSafe, notice?.message]).toEqual([false, expect.stringContaining(`in ${left}`)]);
    }
    await person.glance();
    await world.pass(35);
    expect([resources.saysSafe, resources.condition('LeftoverSeals')]).toEqual([true, undefined]);
    expect(world.inService.map(({ seals }) => seals.size)).toEqual([0, 0, 0]);

    // An annotation about an earlier run of restore does not count.
    const annotations = { 'safekeeper.dev/lifted': '2020-01-01T00:00:00Z,0' };
    world.kubernetes.patch('pods', 'safekeeper-3', { metadata: { annotations } });
    expect(await world.within(35, () => resources.condition('LeftoverSeals') === 'True')).toBe(true);
  });
});

test('with generations, two empty disks that start without seeing each other elect no compute', async () => {
  await scenario({ ...TYPICAL, busy: 1, generations: 'OnSafekeepers' }, async (world) => {
    const [[timeline], [first, second, third]] = [world.neon.timelines, world.inService];
    await world.pass(120);
    timeline!.compute = undefined;
    world.deletePod(second!);
    world.wipe(third!);
    expect(await world.within(120, () => third!.isReachable)).toBe(true);
    third!.partition = 'All';
    world.wipe(second!);
    expect(await world.within(120, () => second!.isReachable)).toBe(true);
    [first!.partition, third!.partition] = ['All', 'None'];
    world.neon.startCompute(timeline!);
    await world.pass(10);
    expect(timeline!.hasLostCommits).toBe(false);
  });
});

test('a deletion that the operator does not know of leaves no place for an empty replica beside the last one', async () => {
  await scenario(TYPICAL, async (world) => {
    const [[timeline], [, second, third]] = [world.neon.timelines, world.inService];
    await world.pass(120);
    world.wipe(third!);
    world.operator.kill();
    second!.disk.delete(timeline!);
    second!.process!.tombstones.set(timeline!, 0);
    expect(await world.within(120, () => third!.isReachable)).toBe(true);
    expect([...third!.seals]).toEqual([timeline]);
  });
});
