import { expect, test } from 'vitest';
import { isHealthy } from './checks/truth.ts';
import { commonLength } from './neon/log.ts';
import { copiesOf } from './neon/safekeeper.ts';
import { scenario } from './play.ts';
import type { World } from './world.ts';

// The referee fails each of these when a safekeeper votes without its history, or the last copy of commits is overwritten.

const RECOMMENDED = { isProtected: true, source: 'Pods', restartPods: true, busy: 1 } as const;

const isAllWell = (world: World) =>
  world.resources.saysSafe && world.neon.liveTimelines.every((timeline) => isHealthy(world, timeline));
const areAllUp = (world: World) => world.inService.every(({ isReachable }) => isReachable);

/** Safekeeper 2 goes first, so only 1 and 3 have the last commits. */
async function shutDown(world: World): Promise<void> {
  await world.pass(70);
  world.operator.kill();
  world.deletePod(world.neon.safekeeper(2));
  await world.pass(5);
  for (const timeline of world.neon.timelines) timeline.compute = undefined;
  for (const each of world.inService) world.deletePod(each);
  world.pageserver?.crash();
}

function startPods(world: World, ...ids: number[]): void {
  for (const id of ids) world.restart(world.neon.safekeeper(id), id === 1 ? new Map() : undefined);
}

test('new pods wait for the operator, and follow it within seconds after an hour', () =>
  scenario(RECOMMENDED, async (world) => {
    await shutDown(world);
    startPods(world, 1, 2, 3);
    await world.pass(3_600);
    expect(world.kubernetes.list('pods')).toEqual([]);
    world.operator.start();
    expect(await world.within(10, () => world.kubernetes.list('pods').length === 3)).toBe(true);
    expect(await world.within(120, () => isAllWell(world)), world.resources.describe()).toBe(true);
  }));

test.each([0, 30])(
  'with the admission policy they refill an empty disk without an operator, if DNS lags by %i s',
  (lagS) =>
    scenario({ ...RECOMMENDED, hasPolicies: true }, async (world) => {
      const [timeline] = world.neon.timelines;
      world.neon.dnsLagS = lagS;
      await shutDown(world);
      startPods(world, 2);
      await world.pass(40);
      startPods(world, 3, 1);
      expect(await world.within(60, () => areAllUp(world))).toBe(true);
      expect(world.isIntact(timeline!, 1)).toBe(true);
    }),
);

test('after a power cut an empty disk is refilled by name, though all addresses are new', () =>
  scenario({ ...RECOMMENDED, nodes: 'Parallel' }, async (world) => {
    const [timeline] = world.neon.timelines;
    const nodes = world.inService.map((each) => world.nodes!.hostOf(each));
    await world.pass(70);
    world.operator.kill();
    timeline!.compute = undefined;
    for (const node of nodes) world.nodes!.fail(node, 'Off');
    world.nodes!.overwriteVolume(world.neon.safekeeper(1), new Map());
    await world.pass(20);
    for (const node of nodes) world.nodes!.bringBack(node);
    expect(await world.within(60, () => areAllUp(world))).toBe(true);
    expect(world.isIntact(timeline!, 1)).toBe(true);
  }));

test.each(['before', 'after'])(
  'with Ignore, the last copy is kept if it returns %s the election of another history',
  (when) =>
    scenario({ ...RECOMMENDED, failurePolicy: 'Ignore', pageserver: true }, async (world) => {
      const [timeline, third] = [world.neon.timelines[0]!, world.neon.safekeeper(3)];
      await shutDown(world);
      const { log } = third.replica(timeline)!;
      startPods(world, 1, 2);
      const elect = async () => {
        world.neon.startCompute(timeline);
        timeline.compute!.cutOffFrom = [3];
        await world.pass(10);
      };
      if (when === 'after') await elect();
      world.operator.start();
      startPods(world, 3);
      await world.within(60, () => third.isReachable);
      if (when === 'before') await elect();
      timeline.compute!.cutOffFrom = [];
      await world.pass(10);
      expect(commonLength(third.replica(timeline)!.log, log), 'the compute has truncated it').toBeLessThan(log.end);
      expect(copiesOf(third.disk, timeline).map((copy) => copy.log)).toContain(log);
    }),
);

test('status names the gap that Ignore leaves, and the cluster stays Protected', () =>
  scenario({ ...RECOMMENDED, failurePolicy: 'Ignore' }, async (world, _referee, person) => {
    await world.within(200, () => world.resources.condition('Protected') === 'True' && isAllWell(world));
    const status = async () => (await person.terminal.runPlugin(['status', '-n', 'neon'])).text;
    const [, patch] = /can lack the restore container.*\n *-> kubectl patch skc main .* -p '(.*)'/.exec(
      await status(),
    )!;
    world.resources.edit(JSON.parse(patch!).spec);
    await world.pass(20);
    expect(world.resources.condition('Protected')).toBe('True');
    expect(await status()).not.toContain('can lack');
  }));
