import { expect, test } from 'vitest';
import { isHealthy, witnessesOf } from './checks/truth.ts';
import { Random } from './machine/random.ts';
import type { Copy } from './neon/neon.ts';
import { emptyReplica } from './neon/safekeeper.ts';
import { scenario } from './play.ts';
import { INVENTORIES } from './setup.ts';
import type { World } from './world.ts';

const PROTECTED = { isProtected: true, source: 'Pods', timelines: 2, busy: 1 } as const;
const SEEDS = Array.from({ length: Number(process.env['PROTECTION_SEEDS'] ?? 6) }, (_, index) => index + 1);

const isAllWell = (world: World) => world.neon.liveTimelines.every((timeline) => isHealthy(world, timeline));

/** For each pod that is taken away: the fewest sound replicas that a timeline keeps. */
function watchDisruptions(world: World): number[] {
  const kept: number[] = [];
  world.neon.on('disruption', ({ id }) =>
    kept.push(
      Math.min(
        ...world.neon.liveTimelines.map((each) => witnessesOf(world, each).filter((other) => other !== id).length),
      ),
    ),
  );
  return kept;
}

test.each(SEEDS)(
  'seed %i: lost disks, drains and rollouts under a writing compute leave two replicas',
  async (seed) => {
    const random = new Random(seed);
    await scenario({ ...PROTECTED, inventory: random.pick(INVENTORIES) }, async (world, referee) => {
      const [protection, kept, copiers] = [world.protection!, watchDisruptions(world), new Set<string>()];
      world.neon.on('copy', ({ by }) => copiers.add(by));
      const steps = [
        () => isAllWell(world) && world.wipe(random.pick(world.inService)),
        () => protection.evict(random.pick(world.inService), false),
        () => world.inService.map((each) => protection.evict(each)),
        () => protection.changeTemplate(),
        () => world.operator.start(),
        () => world.inService.length === 3 && isAllWell(world) && world.addSafekeeper(),
      ];
      world.wipe(random.pick(world.inService));
      protection.changeTemplate();
      for (let count = 0; count < 20; count++) {
        referee.noteDisturbance();
        await world.pass(random.pick([0, 0.05, 1, 3, 8]));
        random.pick(steps)();
      }
      const isDone = () => isAllWell(world) && protection.outdated.length === 0 && world.resources.allowsStop;
      expect(await world.within(300, isDone), world.resources.describe()).toBe(true);
      expect(Math.min(...kept)).toBe(2);
      expect([...copiers]).toEqual(['restore']);
      expect(await world.within(60, () => world.resources.condition('Protected') === 'True')).toBe(true);
    });
  },
);

test('a pod that returns ready but empty while the operator is down lets no other one go', async () => {
  await scenario({ ...PROTECTED, busy: 0 }, async (world, referee) => {
    const [first, second] = world.inService;
    world.operator.kill();
    expect(world.protection!.evict(first!, false)).toBe(true);
    await world.pass(60);
    expect([first!.isReachable, first!.disk.size, world.protection!.evict(second!)]).toEqual([true, 0, false]);
    world.operator.start();
    referee.noteDisturbance();
    expect(await world.within(120, () => world.resources.allowsStop)).toBe(true);
    expect(first!.disk.size).toBe(2);
  });
});

/** The safekeeper's container restarts by itself, which runs no init container. */
function spoil(world: World, id: number, timelineIndex: number, how: 'Corrupt' | 'Damaged' | 'Hollow'): void {
  const [safekeeper, timeline] = [world.neon.safekeeper(id), world.neon.timelines[timelineIndex]!];
  const replica = safekeeper.replica(timeline)!;
  safekeeper.stop();
  if (how === 'Corrupt') replica.isCorrupt = true;
  if (how === 'Damaged') replica.damage = { atMs: world.time.nowMs, position: replica.commit };
  if (how === 'Hollow') safekeeper.disk.set(timeline, emptyReplica());
  safekeeper.start(world.time.wallMs);
}

test.each([
  ['Corrupt', 0, 'never'],
  ['Damaged', 0, 'recorded'],
  ['Hollow', 1, 'deleted'],
  ['Corrupt', 1, 'copying'],
] as const)(
  'a %s replica of timeline %i is repaired by one restart, during a drain; a crash when %s',
  async (how, index, crash) => {
    await scenario(PROTECTED, async (world, referee) => {
      const [kept, bad] = [watchDisruptions(world), world.neon.safekeeper(2)];
      const crashOperator = () => (world.operator.start(), referee.noteDisturbance());
      world.resources.edit({ inventory: { verifyInterval: '10s' } });
      spoil(world, 2, index, how);
      referee.noteDisturbance();
      const crashPod = ({ by }: Copy) => {
        if (by !== 'restore') return;
        world.neon.off('copy', crashPod);
        world.time.after(0, () => world.restart(bad));
      };
      if (crash === 'copying') world.neon.on('copy', crashPod);
      expect(
        await world.within(400, () => world.resources.status.protection?.repair !== undefined),
        world.resources.describe(),
      ).toBe(true);
      if (crash === 'recorded') crashOperator();
      expect(world.protection!.evict(world.neon.safekeeper(1))).toBe(false);
      await world.within(200, () => kept.length > 0);
      if (crash === 'deleted') crashOperator();
      expect(
        await world.within(200, () => isAllWell(world) && world.resources.allowsStop),
        world.resources.describe(),
      ).toBe(true);
      await world.pass(15);
      expect(kept).toEqual([2]);
      expect(world.resources.status.protection?.repair).toMatchObject({ safekeeper: 2, timelines: [], restarts: 1 });
    });
  },
);

test.each([
  ['a pause', (world: World) => world.resources.edit({ paused: true })],
  [
    'Propose for the timeline',
    (world: World) => world.resources.editObject(world.neon.timelines[1]!, { recovery: { mode: 'Propose' } }),
  ],
  ['another timeline that needs the pod', (world: World) => spoil(world, 1, 0, 'Hollow')],
])('no pod is restarted for a repair with %s', async (_, hinder) => {
  await scenario({ ...PROTECTED, busy: 0 }, async (world, referee) => {
    const kept = watchDisruptions(world);
    hinder(world);
    spoil(world, 2, 1, 'Hollow');
    referee.noteDisturbance();
    await world.pass(120);
    expect(world.resources.describe(world.neon.timelines[1])).toContain('Safekeeper 2');
    expect(kept).toEqual([]);
  });
});

test('under Propose a restart by a person repairs the replica', async () => {
  await scenario({ ...PROTECTED, busy: 0 }, async (world, referee) => {
    world.resources.edit({ recovery: { mode: 'Propose' } });
    spoil(world, 2, 1, 'Hollow');
    referee.noteDisturbance();
    expect(await world.within(40, () => isAllWell(world))).toBe(false);
    world.restart(world.neon.safekeeper(2));
    expect(await world.within(40, () => isAllWell(world))).toBe(true);
  });
});

test('a pod whose safekeeper crashes at each start is restarted once', async () => {
  await scenario(PROTECTED, async (world) => {
    const kept = watchDisruptions(world);
    world.neon.safekeeper(2).stop();
    const state = { waiting: { reason: 'CrashLoopBackOff' } };
    const container = { name: 'safekeeper', restartCount: 2, state, lastState: { terminated: { exitCode: 101 } } };
    world.kubernetes.patch('pods', 'safekeeper-2', { status: { containerStatuses: [container] } });
    await world.pass(60);
    expect([kept, world.resources.describe()]).toEqual([[2], expect.stringContaining('Safe')]);
  });
});

test('a rollout waits until the compute streams to the pod that has returned', async () => {
  await scenario(PROTECTED, async (world) => {
    const [kept, compute] = [watchDisruptions(world), world.neon.timelines[0]!.compute!];
    // Its name is cached with the old address.
    world.neon.once('disruption', ({ id }) => (compute.cutOffFrom = [id]));
    world.protection!.changeTemplate();
    await world.pass(50);
    expect([kept.length, world.resources.allowsStop]).toEqual([1, false]);
    expect(world.resources.status.maintenance).toMatchObject({ allowed: false, detached: [3] });
    compute.cutOffFrom = [];
    expect(await world.within(60, () => world.protection!.outdated.length === 0)).toBe(true);
  });
});

test('a cluster is not protected once new pods would get no restore, or while a pod is away', async () => {
  await scenario(PROTECTED, async (world) => {
    const becomes = (status: string) => world.within(120, () => world.resources.condition('Protected') === status);
    // The first pods are older than the webhook.
    world.protection!.changeTemplate();
    expect(await becomes('True'), JSON.stringify(world.resources.status.protection?.findings)).toBe(true);
    world.deletePod(world.neon.safekeeper(2));
    expect(await becomes('Unknown')).toBe(true);
    world.restart(world.neon.safekeeper(2));
    expect(await becomes('True')).toBe(true);
    world.resources.edit({ protection: null });
    expect(await becomes('False')).toBe(true);
  });
});
