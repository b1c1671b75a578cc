import { describe, expect, test } from 'vitest';
import { scenario } from '../play.ts';
import type { World } from '../world.ts';

type Change = (world: World) => void;

const objectOf = ({ resources, neon }: World) => resources.objectOf(neon.timelines[0]);
const patch =
  (change: object): Change =>
  (world) =>
    void world.kubernetes.patch('safekeepertimelines', objectOf(world).metadata.name, change);
const edit =
  (spec: object): Change =>
  ({ resources }) =>
    resources.edit(spec);
const NOTHING: Change = () => undefined;

describe('the object of a deleted timeline', () => {
  test.each<[string, Change, boolean]>([
    ['goes', NOTHING, false],
    [
      'goes when a backup tool has restored it without its owner',
      patch({ metadata: { ownerReferences: null } }),
      false,
    ],
    ['stays with prune: false', edit({ inventory: { prune: false } }), true],
    ['stays during a pause', edit({ paused: true }), true],
    ['stays without the label', patch({ metadata: { labels: null } }), true],
    [
      'stays with the label of another cluster',
      patch({ metadata: { labels: { 'safekeeper.dev/cluster': 'other' } } }),
      true,
    ],
    ['stays with another owner', patch({ metadata: { ownerReferences: [{ uid: 'other' }] } }), true],
    ['stays while a member is away', ({ neon }) => neon.safekeeper(3).stop(), true],
  ])('%s', (_, change, stays) =>
    scenario({}, async (world) => {
      change(world);
      world.neon.deleteTimeline(world.neon.timelines[0]);
      await world.pass(150);
      expect(objectOf(world) !== undefined).toBe(stays);
    }),
  );

  test.each([
    [true, undefined],
    [false, 'AllReplicasLost'],
  ])('whose tombstones nobody saw, with a storage controller: %s', (storageController, state) =>
    scenario({ storageController, generations: 'Everywhere' }, async (world) => {
      world.operator.kill();
      world.neon.deleteTimeline(world.neon.timelines[0]);
      await world.pass(5);
      for (const safekeeper of world.neon.safekeepers) world.restart(safekeeper);
      world.operator.start();
      await world.pass(150);
      expect(objectOf(world)?.status?.state).toBe(state);
    }),
  );
});

describe('with UnderReplicated the object of a healthy timeline', () => {
  test.each<[string, number, Change, boolean]>([
    ['goes after a day', 25, NOTHING, false],
    ['stays until then', 23, NOTHING, true],
    ['stays with prune: false', 25, edit({ inventory: { prune: false } }), true],
    ['stays with All', 25, edit({ inventory: { timelines: 'All' } }), true],
    ["stays with a person's members", 25, patch({ spec: { members: [1, 2, 3] } }), true],
    ["stays with a person's recovery settings", 25, patch({ spec: { recovery: { mode: 'Propose' } } }), true],
    ["stays with a person's pause", 25, patch({ spec: { paused: true } }), true],
    ['stays while a member is away', 25, ({ neon }) => neon.safekeeper(3).stop(), true],
  ])('%s', (_, hours, change, stays) =>
    scenario({}, async (world) => {
      world.resources.edit({ inventory: { timelines: 'UnderReplicated' } });
      change(world);
      await world.pass(5);
      world.clockErrorsMs.operator = hours * 3_600_000;
      await world.pass(90);
      expect(objectOf(world) !== undefined).toBe(stays);
    }),
  );
});
