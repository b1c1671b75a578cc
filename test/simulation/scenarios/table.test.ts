import { describe, expect, test } from 'vitest';
import { findCondition } from '../../../src/kube/reporting/conditions.ts';
import { scenario } from '../play.ts';
import { INVENTORIES } from '../setup.ts';
import type { World } from '../world.ts';

const VARIANTS = INVENTORIES.flatMap((inventory) => [false, true].map((restarts) => ({ inventory, restarts })));

const conditionOf = ({ resources }: World, type: string) => findCondition(resources.status.conditions, type)?.status;
const holders = ({ neon }: World) => neon.timelines.map((timeline) => neon.holdersOf(timeline).join(''));

describe.each(VARIANTS)('timelines: $inventory, operator restarts: $restarts', ({ inventory, restarts }) => {
  /** Lets the operator see what has happened. */
  async function next(world: World, seconds = 45): Promise<void> {
    await world.pass(seconds);
    if (restarts) world.operator.start();
  }

  test('a safekeeper that is exchanged in the list is not taken for a member', () =>
    scenario({ inventory }, async (world) => {
      const old = world.neon.safekeeper(3);
      old.stop();
      await next(world);
      world.setListed(old, false);
      world.addSafekeeper();
      await next(world);
      await world.pass(120);
      expect([holders(world), world.resources.status.state]).toEqual([['123'], 'SafekeeperNotFound']);
    }));

  test('a fourth safekeeper changes nothing for existing timelines', () =>
    scenario({ inventory }, async (world) => {
      world.addSafekeeper();
      await next(world);
      world.wipe(world.neon.safekeeper(2));
      await world.pass(90);
      expect([holders(world), world.resources.saysSafe]).toEqual([['123'], true]);
    }));

  test('the storm brake holds, also when a safekeeper restarts', () =>
    scenario({ inventory, timelines: 2 }, async (world) => {
      const { neon, resources } = world;
      for (const [at, timeline] of neon.timelines.entries()) {
        neon.safekeeper(at + 1).lose(timeline);
        world.restart(neon.safekeeper(at + 1));
      }
      await next(world);
      world.restart(neon.safekeeper(1));
      await next(world);
      await world.pass(90);
      expect([holders(world), resources.status.state]).toEqual([['23', '13'], 'StormBrake']);
    }));

  test('the rest of a deleted timeline is no loss after the safekeepers have forgotten the deletion', () =>
    scenario({ inventory, timelines: 2 }, async (world) => {
      const { neon, resources } = world;
      neon.deleteTimeline(neon.timelines[1], [1, 2]);
      await next(world);
      world.restart(neon.safekeeper(2));
      world.wipe(neon.safekeeper(1));
      await world.pass(120);
      expect([
        holders(world),
        resources.condition('LeftoverReplicas'),
        resources.saysSafe,
        resources.allowsStop,
      ]).toEqual([['123', '3'], 'True', true, true]);
      expect(await world.operator.metric('timelines_redundancy', { redundancy: 'below' })).toBe(0);
    }));

  test('a replacement outlasts a wrong Secret', () =>
    scenario({ inventory }, async (world) => {
      const { neon, resources } = world;
      world.addSafekeeper();
      neon.safekeeper(3).stop();
      world.retired.add(3);
      neon.timelines[0].membership = { ...neon.timelines[0].membership, members: [1, 2, 4] };
      resources.edit({ replace: [{ safekeeper: 3, by: 4 }] });
      await next(world, 150);
      resources.edit({ auth: { tokenSecretRef: { name: 'tokn' } } });
      await next(world);
      resources.edit({ auth: null });
      await world.pass(45);
      expect(resources.status.replacements).toMatchObject([{ timelines: 1, copied: 1, waiting: 1 }]);
    }));

  test('an unreachable majority is unavailable, not lost, and asleep when the cluster is paused', () =>
    scenario({ inventory }, async (world) => {
      const { neon, resources, operator } = world;
      for (const id of [1, 2]) neon.safekeeper(id).stop();
      await next(world);
      await world.pass(20);
      expect([conditionOf(world, 'Available'), conditionOf(world, 'QuorumIntact')]).toEqual(['False', 'Unknown']);
      expect(resources.status.message).toMatch(
        /^Commits have probably stopped on 1 timeline: safekeepers 1 and 2 are unreachable/,
      );
      expect(await operator.metric('timelines_unavailable')).toBe(1);
      expect(await operator.metric('timelines_redundancy', { redundancy: 'below' })).toBe(0);
      resources.edit({ paused: true });
      await world.pass(20);
      expect(await operator.metric('cluster_asleep')).toBe(0);
      neon.safekeeper(3).stop();
      await world.pass(45);
      expect(await operator.metric('cluster_asleep')).toBe(1);
    }));

  test('no copy is made while a safekeeper is away that has the timeline, but is not declared', () =>
    scenario({ inventory, safekeepers: 4 }, async (world) => {
      const { neon, resources } = world;
      const [timeline] = neon.timelines;
      neon.safekeeper(4).install(timeline, structuredClone(neon.safekeeper(3).replica(timeline)));
      resources.editObject(timeline, { members: [1, 2, 3] });
      await world.pass(45);
      neon.safekeeper(4).stop();
      await next(world);
      world.wipe(neon.safekeeper(1));
      await world.pass(120);
      expect(holders(world)).toEqual(['234']);
    }));

  test('volumes that all go back in time are noticed', () =>
    scenario({ inventory, busy: 1 }, async (world) => {
      const { neon, resources } = world;
      await world.pass(60);
      neon.timelines[0].compute = undefined;
      for (const safekeeper of neon.safekeepers) safekeeper.stop();
      await next(world);
      for (const safekeeper of neon.safekeepers) world.rollBack(safekeeper);
      await world.pass(45);
      expect(resources.status.state).toBe('QuorumLost');
    }));
});

test.each(['All', 'None'] as const)(
  'with timelines: %s the stored position of a busy timeline is renewed each hour',
  (inventory) =>
    scenario({ inventory, busy: 1 }, async (world, { counts }) => {
      const { resources, neon } = world;
      const stored = () => resources.objectOf(neon.timelines[0])?.status?.baseline ?? resources.status.baselines;
      const [before, writes] = [stored(), counts.writes];
      await world.pass(3_400);
      expect(counts.writes).toBe(writes);
      await world.pass(300);
      expect(stored()).not.toEqual(before);
    }),
);

test('a term from a clock that was ahead is reported', () =>
  scenario({}, async (world) => {
    world.clockErrorsMs.operator = 86_400_000;
    world.wipe(world.neon.safekeeper(3));
    await world.pass(90);
    world.clockErrorsMs.operator = 0;
    expect(await world.within(90, () => conditionOf(world, 'TermAheadOfClock') === 'True')).toBe(true);
  }));

test.each(INVENTORIES)('with timelines: %s a drain reaches every timeline', (inventory) =>
  scenario({ inventory, timelines: 20, generations: 'Everywhere', storageController: true }, async (world) => {
    world.addSafekeeper();
    world.resources.edit({ drain: [{ safekeeper: 3, to: 4 }] });
    await world.pass(180);
    expect(new Set(holders(world))).toEqual(new Set(['124']));
    expect(world.resources.status.replacements).toMatchObject([{ timelines: 20, copied: 20, waiting: 0 }]);
  }),
);
