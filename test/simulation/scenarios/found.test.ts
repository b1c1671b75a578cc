import { expect, test } from 'vitest';
import { scenario } from '../play.ts';

// Faults that random histories have found.

test('availability is unknown while safekeepers are away and the members are not known', async () => {
  await scenario({ source: 'Pods', installedLate: true }, async (world) => {
    for (const id of [1, 3]) world.neon.safekeeper(id).stop();
    world.operator.start();
    await world.pass(30);
    expect(world.resources.condition('Available')).toBe('Unknown');
  });
});

test('two of five members that are gone for good are both replaced', async () => {
  await scenario({ safekeepers: 5, members: 5, generations: 'Everywhere', storageController: true }, async (world) => {
    const replace = [2, 3].map((id) => {
      world.retired.add(id);
      world.deletePod(world.neon.safekeeper(id));
      return { safekeeper: id, by: world.addSafekeeper().id };
    });
    world.resources.edit({ replace });
    await world.pass(240);
    expect(new Set(world.neon.timelines[0]!.computeList)).toEqual(new Set([1, 4, 5, 6, 7]));
    expect(world.resources.saysSafe).toBe(true);
  });
});
