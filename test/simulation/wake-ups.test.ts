import { expect, test } from 'vitest';
import { podMarks } from '../../src/api/protection.ts';
import { json, type Request } from './machine/network.ts';
import { scenario } from './play.ts';
import { KUBERNETES_URL } from './product/operator.ts';
import type { World } from './world.ts';

const PROTECTED = { isProtected: true, source: 'Pods', timelines: 2 } as const;
const BUDGET = ['poddisruptionbudgets', 'main-safekeepers'] as const;

test('a protected cluster at rest costs few API requests', async () => {
  await scenario(PROTECTED, async (world) => {
    await world.pass(120);
    const [minutes, counts] = [30, new Map<string, number>()];
    world.network.observers.add(({ method, url }) => {
      const request = `${method} ${url}`;
      if (url.startsWith(KUBERNETES_URL) && !url.includes('/leases'))
        counts.set(request, (counts.get(request) ?? 0) + 1);
    });
    await world.pass(minutes * 60);
    const total = [...counts.values()].reduce((sum, count) => sum + count);
    expect(total / minutes, [...counts].join('\n')).toBeLessThanOrEqual(10);
  });
});

const isGuarded = ({ kubernetes }: World) =>
  podMarks.guarded in kubernetes.get('pods', 'safekeeper-1')!.metadata.labels!;
const hasBudget = ({ kubernetes }: World) => kubernetes.get(...BUDGET) !== undefined;
const webhooksOf = ({ kubernetes }: World) => kubernetes.list('mutatingwebhookconfigurations')[0]!;

test.each<[string, (world: World) => unknown, (world: World) => boolean]>([
  ['a deleted budget', ({ kubernetes }) => kubernetes.delete(...BUDGET), hasBudget],
  [
    'a deleted pod',
    (world) => world.deletePod(world.inService[0]!),
    ({ kubernetes }) => JSON.stringify(kubernetes.get(...BUDGET)!.spec).includes('"minAvailable":3'),
  ],
  [
    'a removed label',
    ({ kubernetes }) =>
      kubernetes.patch('pods', 'safekeeper-1', { metadata: { labels: { [podMarks.guarded]: null } } }),
    isGuarded,
  ],
  [
    'an emptied webhook configuration',
    (world) => world.kubernetes.put('mutatingwebhookconfigurations', { ...webhooksOf(world), webhooks: [] }),
    (world) => JSON.stringify(webhooksOf(world)).includes('/inject/'),
  ],
  [
    'a scale-down',
    ({ kubernetes }) => kubernetes.patch('statefulsets', 'safekeeper', { spec: { replicas: 0 } }),
    (world) => !isGuarded(world),
  ],
])('at rest, protection reacts at once to %s', async (_, change, hasReacted) => {
  // A periodic round cannot follow both moments.
  for (const seconds of [60, 67])
    await scenario(PROTECTED, async (world, referee) => {
      await world.pass(seconds);
      referee.noteDisturbance();
      change(world);
      expect(hasReacted(world)).toBe(false);
      await world.pass(2.2);
      expect(hasReacted(world)).toBe(true);
    });
});

test('a change that a silent watch has missed is found', async () => {
  await scenario(PROTECTED, async (world, referee) => {
    await world.pass(60);
    world.kubernetes.silenceWatches();
    world.kubernetes.delete(...BUDGET);
    referee.noteDisturbance();
    expect(await world.within(105, () => hasBudget(world))).toBe(true);
  });
});

test('a pod that a silent watch has missed is found', async () => {
  await scenario(PROTECTED, async (world, referee) => {
    await world.pass(60);
    world.kubernetes.silenceWatches();
    world.kubernetes.patch('pods', 'safekeeper-1', { metadata: { labels: { [podMarks.guarded]: null } } });
    referee.noteDisturbance();
    expect(await world.within(80, () => isGuarded(world))).toBe(true);
  });
});

test('what the role of an earlier release may not watch is polled', async () => {
  await scenario(PROTECTED, async (world, referee) => {
    const { serve } = world.kubernetes;
    const isRefused = ({ path, query }: Request) => path.endsWith(BUDGET[0]) && new URLSearchParams(query).has('watch');
    Object.assign(world.kubernetes, {
      serve: (request: Request) => (isRefused(request) ? json({ reason: 'Forbidden' }, 403) : serve(request)),
    });
    world.kubernetes.cutWatches();
    await world.pass(60);
    world.kubernetes.delete(...BUDGET);
    referee.noteDisturbance();
    expect(await world.within(11, () => hasBudget(world))).toBe(true);
  });
});

test('a guard that is turned off stays for a rollout that no watch has reported', async () => {
  await scenario(PROTECTED, async (world, referee) => {
    const { serve } = world.kubernetes;
    const silenced = (request: Request) =>
      new URLSearchParams(request.query).has('watch')
        ? request.path.replace('statefulsets', 'daemonsets')
        : request.path;
    Object.assign(world.kubernetes, { serve: (request: Request) => serve({ ...request, path: silenced(request) }) });
    world.kubernetes.cutWatches();
    await world.pass(60);
    referee.noteDisturbance();
    world.protection!.changeTemplate();
    world.resources.edit({ protection: { guardRollouts: false } });
    expect(await world.within(3, () => !isGuarded(world))).toBe(false);
    expect(await world.within(180, () => world.protection!.outdated.length === 0 && !isGuarded(world))).toBe(true);
  });
});

test('the operator stores where the shards agree within seconds of first seeing a timeline', async () => {
  const setup = {
    installedLate: true,
    pageserver: true,
    storageController: true,
    hasShards: true,
    timelines: 3,
    busy: 0,
  };
  await scenario(setup, async (world) => {
    const { neon, resources } = world;
    const baselines = () => neon.timelines.map((each) => resources.objectOf(each)?.status?.baseline);
    const expectStoredWithin = async (seconds: number) => {
      expect(await world.within(60, () => baselines().every(Boolean))).toBe(true);
      expect(await world.within(seconds, () => baselines().every((each) => each?.shardsAgreeLsn))).toBe(true);
    };
    world.operator.start();
    await expectStoredWithin(3);
    await world.pass(30);
    neon.createTimeline(world.placement(1));
    await expectStoredWithin(1);
  });
});
