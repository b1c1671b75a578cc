import { expect, test } from 'vitest';
import { isHealthy } from './checks/truth.ts';
import { NAMESPACE } from './machine/kubernetes.ts';
import { Terminal } from './person/terminal.ts';
import { scenario } from './play.ts';
import { watchRestarts } from './restart-rounds.ts';
import type { World } from './world.ts';

const WRITING = { isProtected: true, source: 'Pods', timelines: 2, busy: 1, nodes: 'Parallel' } as const;

async function repairAll(world: World, flags: string[] = [], onConfirm?: (text: string) => void) {
  return await new Terminal(world).runPlugin(['repair', '--all', '-n', NAMESPACE, ...flags], onConfirm);
}

async function expectCommits(world: World): Promise<void> {
  const { neon, resources } = world;
  const [busy] = neon.timelines;
  const before = busy!.acknowledged.end;
  await world.pass(5);
  const isWell = () => resources.saysSafe && neon.timelines.every((each) => isHealthy(world, each));
  expect(await world.within(300, () => isWell() && busy!.acknowledged.end > before), resources.describe()).toBe(true);
}

test.each(['Parallel', 'OrderedReady', 'Deployments'] as const)(
  'repair --all names the timelines, and restarts all pods under a compute (%s)',
  async (nodes) => {
    await scenario({ ...WRITING, nodes }, async (world) => {
      const rounds = watchRestarts(world);
      const dry = await repairAll(world, ['--dry-run']);
      expect([dry.code, rounds], dry.text).toEqual([0, []]);
      let shown = '';
      const { code, text } = await repairAll(world, [], (before) => (shown = before));
      expect([code, rounds], text).toEqual([0, [[1, 2, 3]]]);
      for (const { id } of world.neon.timelines) for (const each of [shown, dry.text]) expect(each).toContain(id);
      await expectCommits(world);
    });
  },
);

test.each(['Parallel', 'OrderedReady'] as const)(
  'repair --all ends well with bad replicas on two safekeepers (%s)',
  async (nodes) => {
    await scenario({ ...WRITING, nodes }, async (world) => {
      const { neon, resources, time } = world;
      resources.edit({ recovery: { mode: 'Disabled' } });
      for (const [at, timeline] of neon.timelines.entries()) {
        const replica = neon.safekeeper(at + 2).replica(timeline)!;
        replica.damage = { atMs: time.nowMs, position: replica.commit };
      }
      await world.pass(30);
      const { code, text } = await repairAll(world, ['--yes']);
      expect(code, text).toBe(0);
      resources.edit({ recovery: { mode: 'Automatic' } });
      await expectCommits(world);
    });
  },
);

test('the pods of repair --all come back although the operator dies after the first deletion', async () => {
  await scenario(WRITING, async (world) => {
    const rounds = watchRestarts(world);
    world.neon.once('disruption', () => world.operator.kill());
    expect([(await repairAll(world)).code, rounds]).toEqual([0, [[1, 2, 3]]]);
    await world.pass(40);
    world.operator.start();
    await expectCommits(world);
  });
});

test.each<[string, (world: World) => unknown, string]>([
  ['a cordoned node', ({ nodes }) => nodes!.cordon('node-2'), 'kubectl uncordon node-2'],
  ['a node that has just died', ({ nodes }) => nodes!.fail('node-2', 'Off'), 'its node may be down'],
  ['a dead node', (world) => (world.nodes!.fail('node-2', 'Off'), world.pass(60)), 'node-2 is not ready'],
  ['no injection', ({ resources }) => resources.edit({ protection: { injectRestore: false } }), 'no restore container'],
])('repair --all refuses with %s', async (_, harm, reason) => {
  await scenario(WRITING, async (world) => {
    const rounds = watchRestarts(world);
    await harm(world);
    await world.pass(20);
    const { code, text } = await repairAll(world, ['--yes']);
    expect([code, rounds], text).toEqual([3, []]);
    expect(text).toContain(reason);
  });
});

test('repair --all checks again after the person has confirmed', async () => {
  await scenario(WRITING, async (world) => {
    const rounds = watchRestarts(world);
    const { code } = await repairAll(world, [], () => world.nodes!.cordon('node-3'));
    expect([code, rounds]).toEqual([3, []]);
  });
});
