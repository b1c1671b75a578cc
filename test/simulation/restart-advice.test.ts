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
