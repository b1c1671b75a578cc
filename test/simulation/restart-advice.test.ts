import { expect, test } from 'vitest';
import { isHealthy } from './checks/truth.ts';
import { scenario } from './play.ts';

test('with fencing Never no pod is restarted under a compute, and the status names the setting', async () => {
  await scenario({ isProtected: true, source: 'Pods', timelines: 2, busy: 1 }, async (world) => {
    const { neon, resources } = world;
    const [third, busy, restarted] = [neon.safekeeper(3), neon.timelines[0]!, [] as number[]];
    resources.edit({ recovery: { fencing: 'Never' } });
    const replica = third.replica(busy)!;
    replica.damage = { atMs: world.time.nowMs, position: replica.commit };
    world.restartContainer(third);
    neon.on('disruption', ({ id }) => restarted.push(id));
    expect(await world.within(1_200, () => resources.describe(busy).includes('"fencing":"Always"'))).toBe(true);
    await world.pass(120);
    expect(restarted).toEqual([]);
    resources.edit({ recovery: { fencing: 'Always' } });
    expect(await world.within(300, () => isHealthy(world, busy) && resources.saysSafe)).toBe(true);
    expect(restarted).toEqual([3]);
  });
});

test.each([
  ['pods with restore', { isProtected: true }],
  ['pods without restore', {}],
  ['pods with restore and emptyDir', { isProtected: true, volume: 'EmptyDir' }],
] as const)('the advice helps if two of three %s cannot load a replica', async (_, setup) => {
  await scenario({ ...setup, source: 'Pods', timelines: 2, busy: 1 }, async (world, referee, person) => {
    const busy = world.neon.timelines[0]!;
    await world.pass(90);
    for (const safekeeper of [1, 3].map((id) => world.neon.safekeeper(id))) {
      safekeeper.replica(busy)!.isCorrupt = true;
      world.restartContainer(safekeeper);
    }
    referee.noteDisturbance();
    await world.pass(60);
    expect(await person.attend(() => false), world.resources.describe(busy)).toBe(true);
    expect(isHealthy(world, busy)).toBe(true);
  });
});
