import { expect, test } from 'vitest';
import { emptyReplica } from '../neon/safekeeper.ts';
import { scenario } from '../play.ts';
import type { World } from '../world.ts';

const LATE = { installedLate: true, pageserver: true, timelines: 1, busy: 1, inventory: 'All' } as const;

/** A starting compute has created the replicas on new disks, but has not written yet. Then the operator is installed. */
async function installOnEmptyReplicas(world: World): Promise<void> {
  const [timeline] = world.neon.timelines;
  timeline.compute = undefined;
  world.pageserver.crash();
  for (const each of world.inService) world.restart(each, new Map([[timeline, emptyReplica()]]));
  world.operator.start();
  await world.pass(40);
}

test('empty replicas are safe if the pageserver has read no WAL since the timeline was created', () =>
  scenario(LATE, async (world) => {
    await installOnEmptyReplicas(world);
    expect(world.resources.saysSafe, world.resources.describe()).toBe(true);
  }));

test('empty replicas have lost WAL if the pageserver has uploaded some', () =>
  scenario(LATE, async (world) => {
    const [timeline] = world.neon.timelines;
    world.pageserver.upload();
    await installOnEmptyReplicas(world);
    expect(world.resources.describe(timeline)).toMatch(/^QuorumLost/);
    world.neon.startCompute(timeline);
    expect(await world.within(120, () => world.resources.saysSafe), world.resources.describe(timeline)).toBe(true);
  }));
