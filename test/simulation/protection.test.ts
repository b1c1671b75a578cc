import { expect, test } from 'vitest';
import { isHealthy, witnessesOf } from './checks/truth.ts';
import { Random } from './machine/random.ts';
import { scenario } from './play.ts';
import { INVENTORIES } from './setup.ts';
import type { World } from './world.ts';

const PROTECTED = { isProtected: true, source: 'Pods', timelines: 2, busy: 1 } as const;
const SEEDS = Array.from({ length: Number(process.env['PROTECTION_SEEDS'] ?? 6) }, (_, index) => index + 1);

const isAllWell = (world: World) => world.neon.liveTimelines.every((timeline) => isHealthy(world, timeline));

/** For each pod that is taken away: the fewest sound replicas that a timeline keeps. */
function watchDisruptions(world: World): number[] {
  const kept: number[] = [];
  world.protection!.onDisruption = ({ id }) =>
    kept.push(Math.min(...world.neon.liveTimelines.map((each) => witnessesOf(world, each).filter((other) => other !== id).length)));
  return kept;
}

test.each(SEEDS)('seed %i: lost disks, drains and rollouts under a writing compute leave two replicas', async (seed) => {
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
});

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
