import { expect, test } from 'vitest';
import { findRestore } from '../../src/protection/pods/layout.ts';
import type { Pod } from '../../src/protection/pods/pod.ts';
import { nodeNamed, volumeOn } from '../support/protection/nodes.ts';
import { isHealthy, witnessesOf } from './checks/truth.ts';
import type { Stored } from './machine/kubernetes.ts';
import { POD_LABELS } from './machine/pods.ts';
import { Random } from './machine/random.ts';
import type { Copy } from './neon/neon.ts';
import { emptyReplica } from './neon/safekeeper.ts';
import { scenario } from './play.ts';
import { INVENTORIES } from './setup.ts';
import type { World } from './world.ts';

const PROTECTED = { isProtected: true, source: 'Pods', timelines: 2, busy: 1 } as const;
const SEEDS = Array.from({ length: Number(process.env['PROTECTION_SEEDS'] ?? 6) }, (_, index) => index + 1);

const isAllWell = (world: World) => world.neon.liveTimelines.every((timeline) => isHealthy(world, timeline));

/** For each pod that is taken away: the fewest sound replicas that a timeline keeps. */
function watchDisruptions(world: World): number[] {
  const kept: number[] = [];
  world.neon.on('disruption', ({ id }) =>
    kept.push(
      Math.min(
        ...world.neon.liveTimelines.map((each) => witnessesOf(world, each).filter((other) => other !== id).length),
      ),
    ),
  );
  return kept;
}

test.each(SEEDS)(
  'seed %i: lost disks, drains and rollouts under a writing compute leave two replicas',
  async (seed) => {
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
  },
);

test('a pod that returns ready but empty while the operator is down lets no other one go', async () => {
  await scenario({ ...PROTECTED, failurePolicy: 'Ignore', busy: 0 }, async (world, referee) => {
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

/** The safekeeper's container restarts by itself, which runs no init container. */
function spoil(world: World, id: number, timelineIndex: number, how: 'Corrupt' | 'Damaged' | 'Hollow'): void {
  const [safekeeper, timeline] = [world.neon.safekeeper(id), world.neon.timelines[timelineIndex]!];
  const replica = safekeeper.replica(timeline)!;
  if (how === 'Corrupt') replica.isCorrupt = true;
  if (how === 'Damaged') replica.damage = { atMs: world.time.nowMs, position: replica.commit };
  if (how === 'Hollow') safekeeper.disk.set(timeline, emptyReplica());
  world.restartContainer(safekeeper);
}

test('a replica that is missing after a crash is repaired without the grace period, and without a pull', async () => {
  await scenario(PROTECTED, async (world, referee) => {
    await adopt(world);
    world.resources.edit({ recovery: { gracePeriod: '10m' } });
    const copiers: string[] = [];
    world.neon.on('copy', ({ by }) => copiers.push(by));
    spoil(world, 2, 0, 'Corrupt');
    referee.noteDisturbance();
    expect(await world.within(45, () => isAllWell(world)), world.resources.describe()).toBe(true);
    expect(copiers).toEqual(['restore']);
  });
});

test.each([
  ['Corrupt', 0, 'never'],
  ['Damaged', 0, 'recorded'],
  ['Hollow', 1, 'deleted'],
  ['Corrupt', 1, 'copying'],
] as const)(
  'a %s replica of timeline %i is repaired by one restart, during a drain; a crash when %s',
  async (how, index, crash) => {
    await scenario(PROTECTED, async (world, referee) => {
      const [kept, bad] = [watchDisruptions(world), world.neon.safekeeper(2)];
      const crashOperator = () => (world.operator.start(), referee.noteDisturbance());
      world.resources.edit({ inventory: { verifyInterval: '10s' } });
      spoil(world, 2, index, how);
      referee.noteDisturbance();
      const crashPod = ({ by }: Copy) => {
        if (by !== 'restore') return;
        world.neon.off('copy', crashPod);
        world.time.after(0, () => world.restart(bad));
      };
      if (crash === 'copying') world.neon.on('copy', crashPod);
      expect(
        await world.within(400, () => world.resources.status.protection?.repair !== undefined),
        world.resources.describe(),
      ).toBe(true);
      if (crash === 'recorded') crashOperator();
      expect(world.protection!.evict(world.neon.safekeeper(1))).toBe(false);
      await world.within(200, () => kept.length > 0);
      if (crash === 'deleted') crashOperator();
      expect(
        await world.within(200, () => isAllWell(world) && world.resources.allowsStop),
        world.resources.describe(),
      ).toBe(true);
      await world.pass(15);
      expect(kept).toEqual([2]);
      expect(world.resources.status.protection?.repair).toMatchObject({ safekeeper: 2, timelines: [], restarts: 1 });
    });
  },
);

test.each([
  ['a pause', (world: World) => world.resources.edit({ paused: true })],
  [
    'Propose for the timeline',
    (world: World) => world.resources.editObject(world.neon.timelines[1]!, { recovery: { mode: 'Propose' } }),
  ],
])('no pod is restarted for a repair with %s', async (_, hinder) => {
  await scenario({ ...PROTECTED, busy: 0 }, async (world, referee) => {
    const kept = watchDisruptions(world);
    hinder(world);
    spoil(world, 2, 1, 'Hollow');
    referee.noteDisturbance();
    await world.pass(120);
    expect(world.resources.describe(world.neon.timelines[1])).toContain('Safekeeper 2');
    expect(kept).toEqual([]);
  });
});

test('under Propose a restart by a person repairs the replica', async () => {
  await scenario({ ...PROTECTED, busy: 0 }, async (world, referee) => {
    world.resources.edit({ recovery: { mode: 'Propose' } });
    spoil(world, 2, 1, 'Hollow');
    referee.noteDisturbance();
    expect(await world.within(40, () => isAllWell(world))).toBe(false);
    world.restart(world.neon.safekeeper(2));
    expect(await world.within(40, () => isAllWell(world))).toBe(true);
  });
});

test('a pod whose safekeeper crashes at each start is restarted once', async () => {
  await scenario(PROTECTED, async (world) => {
    const kept = watchDisruptions(world);
    world.neon.safekeeper(2).stop();
    const state = { waiting: { reason: 'CrashLoopBackOff' } };
    const container = { name: 'safekeeper', restartCount: 2, state, lastState: { terminated: { exitCode: 101 } } };
    world.kubernetes.patch('pods', 'safekeeper-2', { status: { containerStatuses: [container] } });
    await world.pass(60);
    expect([kept, world.resources.describe()]).toEqual([[2], expect.stringContaining('Safe')]);
  });
});

test('a rollout waits until the compute streams to the pod that has returned', async () => {
  await scenario(PROTECTED, async (world) => {
    const [kept, compute] = [watchDisruptions(world), world.neon.timelines[0]!.compute!];
    // Its name is cached with the old address.
    world.neon.once('disruption', ({ id }) => (compute.cutOffFrom = [id]));
    world.protection!.changeTemplate();
    await world.pass(50);
    expect([kept.length, world.resources.allowsStop]).toEqual([1, false]);
    expect(world.resources.status.maintenance).toMatchObject({ allowed: false, detached: [3] });
    compute.cutOffFrom = [];
    expect(await world.within(60, () => world.protection!.outdated.length === 0)).toBe(true);
  });
});

test('a cluster is not protected once new pods would get no restore, or while a pod is away', async () => {
  await scenario(PROTECTED, async (world) => {
    const becomes = (status: string) => world.within(120, () => world.resources.condition('Protected') === status);
    // The first pods are older than the webhook.
    world.protection!.changeTemplate();
    expect(await becomes('True'), JSON.stringify(world.resources.status.protection?.findings)).toBe(true);
    world.deletePod(world.neon.safekeeper(2));
    expect(await becomes('Unknown')).toBe(true);
    world.restart(world.neon.safekeeper(2));
    expect(await becomes('True')).toBe(true);
    world.resources.edit({ protection: null });
    expect(await becomes('False')).toBe(true);
  });
});

const protectionOf = ({ resources }: World) => resources.status.protection!;
const reasonOf = ({ resources }: World, type: string) =>
  resources.status.conditions?.find((condition) => condition.type === type)?.reason;
const podsOf = ({ kubernetes }: World) => kubernetes.list('pods') as unknown as Pod[];
const eventsOf = ({ kubernetes }: World) =>
  kubernetes.list('events').map(({ reason, message }) => JSON.stringify([reason, message]));

async function adopt(world: World): Promise<void> {
  world.resources.edit({ protection: { restartPods: true } });
  const isDone = () => world.resources.condition('Protected') === 'True' && world.resources.allowsStop;
  expect(await world.within(120, isDone), JSON.stringify(protectionOf(world).findings)).toBe(true);
}

test('existing pods get restore only with the setting, and then one at a time', async () => {
  await scenario(PROTECTED, async (world) => {
    const kept = watchDisruptions(world);
    await world.pass(120);
    expect([kept, reasonOf(world, 'Protected')]).toEqual([[], 'NoRestore']);
    expect(protectionOf(world).findings[0]?.fix).toContain('"restartPods":true');
    await adopt(world);
    await world.pass(600);
    expect(kept).toEqual([2, 2, 2]);
    expect(protectionOf(world).history).toMatchObject(
      [1, 2, 3].map((safekeeper) => ({ safekeeper, action: 'Evicted', cause: 'AddRestore', result: 'Succeeded' })),
    );
  });
});

test.each([
  ['blocksWebhook', 'WebhookUnavailable'],
  ['refusesRestore', 'RestoreRefused'],
] as const)(
  'with %s no pod is restarted for restore, and a protected cluster stops being so',
  async (obstacle, reason) => {
    await scenario({ ...PROTECTED, failurePolicy: 'Ignore' }, async (world) => {
      const [kept, { obstacles }] = [watchDisruptions(world), world.protection!];
      obstacles[obstacle] = true;
      world.resources.edit({ protection: { restartPods: true } });
      await world.pass(90);
      expect([kept, reasonOf(world, 'Protected')]).toEqual([[], reason]);
      expect(protectionOf(world).nextRestart).toEqual({
        pod: 'safekeeper-3',
        cause: 'AddRestore',
        heldBy: `the finding ${reason} would affect the new pod`,
      });
      obstacles[obstacle] = false;
      await adopt(world);
      obstacles[obstacle] = true;
      expect(await world.within(20, () => reasonOf(world, 'Protected') === reason)).toBe(true);
      // It would be refused with the container.
      world.restart(world.neon.safekeeper(1));
      expect(podsOf(world).filter(findRestore)).toHaveLength(2);
    });
  },
);

test('a pod on a cordoned node gets restore only once that takes it back, and is not rolled before', async () => {
  await scenario(PROTECTED, async (world) => {
    const { kubernetes } = world;
    const cordon = (unschedulable: boolean) =>
      kubernetes.put('nodes', nodeNamed('node-3', { spec: { unschedulable } }) as Stored);
    const claim = { metadata: { name: 'safekeeper-3' }, spec: { volumeName: 'ssd' } };
    kubernetes.put('persistentvolumeclaims', { apiVersion: 'v1', kind: 'PersistentVolumeClaim', ...claim });
    kubernetes.put('persistentvolumes', volumeOn('ssd', 'node-3') as Stored);
    cordon(true);
    const kept = watchDisruptions(world);
    world.resources.edit({ protection: { restartPods: true } });
    await world.pass(120);
    const waiting = { pod: 'safekeeper-3', heldBy: expect.stringContaining('node-3 is cordoned') };
    expect([kept, protectionOf(world).nextRestart]).toEqual([[2, 2], { ...waiting, cause: 'AddRestore' }]);
    world.protection!.changeTemplate();
    await world.pass(60);
    expect([kept, protectionOf(world).nextRestart]).toEqual([[2, 2], { ...waiting, cause: 'Rollout' }]);
    cordon(false);
    await adopt(world);
  });
});

test('a start that cannot reach its ready peers is a finding, and no further pod is restarted', async () => {
  await scenario(PROTECTED, async (world) => {
    const kept = watchDisruptions(world);
    world.network.proxyOf = () => ({
      serve: async (request, serve) => (request.headers?.['x-safekeeper-restore'] ? 'Dropped' : serve(request)),
    });
    world.resources.edit({ protection: { restartPods: true } });
    await world.pass(300);
    expect([kept, reasonOf(world, 'Protected')]).toEqual([[2], 'PeersUnreachable']);
  });
});

test('the status follows a pod that goes within a second, and is not Ready before the compute streams again', async () => {
  await scenario(PROTECTED, async (world, referee) => {
    const [safekeeper, compute] = [world.neon.safekeeper(2), world.neon.timelines[0]!.compute!];
    await world.pass(3);
    // It still responds.
    world.kubernetes.patch('pods', 'safekeeper-2', { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } });
    referee.noteDisturbance();
    await world.pass(1);
    expect([world.resources.condition('Ready'), world.resources.allowsStop]).toEqual(['False', false]);
    expect(world.resources.status.maintenance?.needed).toEqual([1, 3]);
    compute.cutOffFrom = [2];
    world.restart(safekeeper);
    expect(await world.within(30, () => world.resources.condition('Ready') === 'True')).toBe(false);
    expect(reasonOf(world, 'Ready')).toBe('ReplicaDetached');
    compute.cutOffFrom = [];
    expect(await world.within(10, () => world.resources.condition('Ready') === 'True')).toBe(true);
    expect(protectionOf(world).history).toMatchObject([{ pod: 'safekeeper-2', cause: 'External' }]);
  });
});

test('a pod loses its label when its container restarts, until that process is verified', async () => {
  await scenario(PROTECTED, async (world) => {
    const isLabelled = () =>
      'safekeeper.dev/verified' in world.kubernetes.get('pods', 'safekeeper-2')!.metadata.labels!;
    const compute = world.neon.timelines[0]!.compute!;
    expect(isLabelled()).toBe(true);
    compute.cutOffFrom = [2];
    world.kubernetes.patch('pods', 'safekeeper-2', {
      status: { containerStatuses: [{ name: 'safekeeper', restartCount: 1, state: { running: {} } }] },
    });
    await world.pass(1);
    expect([isLabelled(), world.protection!.evict(world.neon.safekeeper(1))]).toEqual([false, false]);
    compute.cutOffFrom = [];
    expect(await world.within(10, isLabelled)).toBe(true);
  });
});

test('a healthy pod that one compute cannot reach is restarted once, and the status says what came of it', async () => {
  await scenario(PROTECTED, async (world) => {
    await adopt(world);
    const [kept, timeline] = [watchDisruptions(world), world.neon.timelines[0]!];
    timeline.compute!.cutOffFrom = [3];
    await world.pass(15 * 60);
    expect(kept).toHaveLength(1);
    expect(protectionOf(world).backoffs).toEqual([
      expect.objectContaining({ safekeeper: 3, cause: 'ReplicaStuck', result: 'Unchanged' }),
    ]);
    expect(protectionOf(world).backoffs?.[0]?.until).toBeUndefined();
    expect(protectionOf(world).history?.find(({ cause }) => cause === 'ReplicaStuck')?.result).toBe('Unchanged');
    expect(world.resources.describe(timeline)).toMatch(/Needs you.*the last restart changed nothing.*neon.safekeepers/);
  });
});

test('a repair has not failed while a cached name keeps the compute from the new pod', async () => {
  await scenario(PROTECTED, async (world, referee) => {
    await adopt(world);
    const [kept, compute] = [watchDisruptions(world), world.neon.timelines[0]!.compute!];
    compute.cutOffFrom = [2];
    spoil(world, 2, 0, 'Hollow');
    referee.noteDisturbance();
    expect(await world.within(120, () => kept.length > 0)).toBe(true);
    await world.pass(40);
    compute.cutOffFrom = [];
    await world.pass(90);
    expect([kept.length, protectionOf(world).backoffs?.[0]?.result]).toEqual([1, 'Succeeded']);
    expect(eventsOf(world).join()).not.toContain('RepairFailed');
  });
});

test('damages in a row are each repaired within two minutes, with a record, and nobody is called', async () => {
  await scenario({ ...PROTECTED, busy: 0 }, async (world, referee) => {
    await adopt(world);
    const told: string[] = [];
    world.kubernetes.observers.add(({ object }) => told.push(JSON.stringify([object.status, object.message])));
    for (let round = 0; round < 12; round++) {
      spoil(world, (round % 3) + 1, round % 2, 'Corrupt');
      referee.noteDisturbance();
      expect(await world.within(120, () => isAllWell(world) && world.resources.saysSafe), `${round}`).toBe(true);
      await world.pass(20);
    }
    expect(told.filter((text) => text.includes('Needs you'))).toEqual([]);
    expect(told.some((text) => text.includes('The operator restarts the pod of safekeeper'))).toBe(true);
    const count = (reason: string) =>
      world.kubernetes
        .list('events')
        .reduce((sum, event) => sum + (event.reason === reason ? Number(event.count) : 0), 0);
    expect(count('PodReplaced'), eventsOf(world).join('\n')).toBe(3 + 12);
    const repairs = protectionOf(world).history?.filter(({ cause }) => cause === 'ReplicaLost');
    expect(repairs?.map(({ result }) => result)).toEqual(Array(12).fill('Succeeded'));
  });
});

test.each(['Corrupt', 'Damaged'] as const)(
  '%s replicas of two timelines on two safekeepers are both repaired',
  async (how) => {
    await scenario(PROTECTED, async (world, referee) => {
      await adopt(world);
      // Two of two timelines would set off the storm brake.
      world.resources.edit({ inventory: { verifyInterval: '10s' }, recovery: { maxLost: '100%' } });
      const kept = watchDisruptions(world);
      spoil(world, 1, 0, how);
      spoil(world, 2, 1, how);
      referee.noteDisturbance();
      expect(
        await world.within(240, () => isAllWell(world) && world.resources.saysSafe),
        world.resources.describe(),
      ).toBe(true);
      expect(kept).toHaveLength(2);
    });
  },
);

test('hollow replicas of two idle timelines on two safekeepers are repaired by restarting all pods', async () => {
  await scenario({ ...PROTECTED, busy: 0 }, async (world, referee, person) => {
    world.resources.edit({ recovery: { maxLost: '100%' } });
    spoil(world, 1, 0, 'Hollow');
    spoil(world, 2, 1, 'Hollow');
    referee.noteDisturbance();
    await world.pass(60);
    expect(world.resources.describe(world.neon.timelines[0])).toContain('repair --all');
    expect(await person.attend(() => referee.findings.failures.size > 0), world.resources.describe()).toBe(true);
    expect(isAllWell(world)).toBe(true);
  });
});

test.each([
  ['Automatic', 'None', 4],
  ['Automatic', 'Everywhere', 2],
  ['Propose', 'None', 2],
] as const)('beside a witness that lags, advice ends their wait: %s, %s, %i', async (mode, generations, timelines) => {
  await scenario({ ...PROTECTED, timelines, busy: timelines, generations }, async (world, referee, person) => {
    world.resources.edit({ recovery: { mode } });
    const kept = watchDisruptions(world);
    for (const { compute } of world.neon.timelines) compute!.cutOffFrom = [3];
    await world.pass(3);
    for (const timeline of world.neon.timelines) timeline.compute = undefined;
    for (const index of world.neon.timelines.keys()) spoil(world, 1 + (index % 2), index, 'Hollow');
    referee.noteDisturbance();
    await world.pass(120);
    for (const timeline of world.neon.timelines)
      expect(world.resources.describe(timeline)).toMatch(/Needs you.*Restart all pods together/);
    expect(kept).toEqual([]);

    // The first votes decide an election, and that of the only complete replica may come late.
    const start = world.neon.startCompute.bind(world.neon);
    world.neon.startCompute = (timeline) => {
      const complete = world.neon.safekeeper(2 - (world.neon.timelines.indexOf(timeline) % 2));
      complete.partition = 'All';
      world.time.after(3_000, () => (complete.partition = 'None'));
      start(timeline);
    };
    expect(await person.attend(() => referee.findings.failures.size > 0), world.resources.describe()).toBe(true);
    expect(world.neon.timelines.some((each) => each.hasLostCommits)).toBe(false);
    expect(isAllWell(world)).toBe(true);
  });
});

test('a rollout waits for a compute that has lost a safekeeper since the last periodic read', async () => {
  await scenario(PROTECTED, async (world) => {
    const [kept, compute] = [watchDisruptions(world), world.neon.timelines[0]!.compute!];
    world.resources.edit({ inventory: { verifyInterval: '5m' } });
    await world.pass(60);
    compute.cutOffFrom = [1];
    await world.pass(20);
    world.protection!.changeTemplate();
    await world.pass(20);
    expect([kept, world.resources.status.maintenance?.detached]).toEqual([[], [1]]);
    compute.cutOffFrom = [];
    expect(await world.within(90, () => world.protection!.outdated.length === 0)).toBe(true);
  });
});

test('a cluster is not protected while its safekeepers do not respond in their pods', async () => {
  await scenario(PROTECTED, async (world, referee) => {
    await adopt(world);
    for (const id of [1, 2]) world.neon.safekeeper(id).stop();
    referee.noteDisturbance();
    expect(await world.within(20, () => world.resources.condition('Protected') === 'Unknown')).toBe(true);
    for (const id of [1, 2]) world.restart(world.neon.safekeeper(id));
    expect(await world.within(60, () => world.resources.condition('Protected') === 'True')).toBe(true);
  });
});

test('a pod that computes cannot reach is not restarted for each one that comes', async () => {
  await scenario({ ...PROTECTED, timelines: 3, busy: 3 }, async (world) => {
    await adopt(world);
    const kept = watchDisruptions(world);
    for (const { compute } of world.neon.timelines) {
      compute!.cutOffFrom = [3];
      await world.pass(4 * 60);
    }
    expect(kept).toHaveLength(2);
    expect(world.resources.describe(world.neon.timelines[2])).toMatch(/Needs you.*the last restart changed nothing/);
  });
});

function addForeignBudget({ kubernetes }: World, minAvailable: number): void {
  kubernetes.put('poddisruptionbudgets', {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'chart' },
    spec: { minAvailable, selector: { matchLabels: POD_LABELS } },
    status: { disruptionsAllowed: 3 - minAvailable },
  });
}

const OBSTRUCTIONS = [
  ['ForeignBudget', (world: World) => addForeignBudget(world, 0)],
  ['BudgetRefused', (world: World) => void (world.protection!.obstacles.refusesClosedBudget = true)],
] as const;

test.each(OBSTRUCTIONS)('in place of %s the webhook holds drains back, and repairs go on', async (_, obstruct) => {
  await scenario(PROTECTED, async (world, referee) => {
    const [protection, kept] = [world.protection!, watchDisruptions(world)];
    obstruct(world);
    await world.pass(70);
    await adopt(world);
    spoil(world, 2, 0, 'Corrupt');
    referee.noteDisturbance();
    expect(await world.within(30, () => world.resources.status.maintenance?.allowed === false)).toBe(true);
    expect(await protection.drain(world.neon.safekeeper(1))).toBe(false);
    const isCalm = () => isAllWell(world) && world.resources.status.maintenance?.allowed === true;
    expect(await world.within(120, isCalm), world.resources.describe()).toBe(true);
    const drained = await Promise.all(world.inService.map((each) => protection.drain(each, false)));
    expect(drained.filter(Boolean)).toHaveLength(1);
    expect(await world.within(120, isCalm)).toBe(true);
    expect(kept).toEqual([2, 2, 2, 2, 2]);
  });
});

test.each(OBSTRUCTIONS)(
  '%s is a finding before any damage if the webhook does not answer',
  async (reason, obstruct) => {
    await scenario(PROTECTED, async (world) => {
      world.protection!.obstacles.blocksWebhook = true;
      obstruct(world);
      expect(await world.within(90, () => protectionOf(world).findings.some((each) => each.reason === reason))).toBe(
        true,
      );
    });
  },
);

test('a rollout beside a budget that allows no eviction still goes one verified pod at a time', async () => {
  await scenario(PROTECTED, async (world) => {
    const kept = watchDisruptions(world);
    addForeignBudget(world, 3);
    await world.pass(20);
    world.protection!.changeTemplate();
    expect(await world.within(120, () => world.protection!.outdated.length === 0)).toBe(true);
    expect(kept).toEqual([2, 2, 2]);
  });
});

test('the status and the budget give one answer while a pod that still responds is not ready', async () => {
  await scenario(PROTECTED, async (world, referee) => {
    const { resources } = world;
    const answers = () => [resources.status.maintenance?.allowed, resources.allowsStop, resources.saysSafe];
    await world.pass(3);
    expect(answers()).toEqual([true, true, true]);
    world.kubernetes.silentNodes.add('node-2');
    world.kubernetes.patch('pods', 'safekeeper-2', { status: { conditions: [{ type: 'Ready', status: 'False' }] } });
    referee.noteDisturbance();
    await world.pass(5);
    expect(answers()).toEqual([false, false, false]);
    expect(resources.status).toMatchObject({
      message: expect.stringContaining('no ready pod for safekeeper 2'),
      maintenance: { needed: [1, 3], message: 'safekeeper 2 has no ready pod that responds to the operator' },
    });
    world.kubernetes.silentNodes.clear();
    await world.pass(5);
    expect(answers()).toEqual([true, true, true]);
  });
});

/** What people get to see from now on: warnings, messages, and the condition Protected. */
function watchAlarms({ kubernetes, resources }: World): Set<string> {
  const alarms = new Set<string>();
  kubernetes.observers.add(({ plural, object }) => {
    const message = (object.status as { message?: string } | undefined)?.message ?? '';
    if (plural === 'events' && object.type === 'Warning') alarms.add(`Warning ${String(object.reason)}`);
    if (/At risk|Needs you/.test(message)) alarms.add(`${object.kind}: ${message}`);
    if (resources.condition('Protected') !== 'True') alarms.add(JSON.stringify(resources.status.protection?.findings));
  });
  return alarms;
}

test('a rollout and a drain are no incident, also while the compute looks for the new pod', async () => {
  await scenario(PROTECTED, async (world) => {
    const [{ resources }, compute] = [world, world.neon.timelines[0]!.compute!];
    await adopt(world);
    const alarms = watchAlarms(world);
    world.neon.on('disruption', ({ id }) => {
      compute.cutOffFrom = [id];
      world.time.after(30_000, () => (compute.cutOffFrom = []));
    });
    world.protection!.changeTemplate();
    expect(await world.within(20, () => resources.status.state === 'Restarting')).toBe(true);
    expect([resources.saysSafe, resources.status.maintenance?.allowed]).toEqual([false, false]);
    expect(await world.within(240, () => world.protection!.outdated.length === 0 && resources.allowsStop)).toBe(true);
    expect(world.protection!.evict(world.neon.safekeeper(2))).toBe(true);
    await world.pass(60);
    expect([[...alarms], resources.saysSafe]).toEqual([[], true]);
  });
});

test.each([
  ['its pod does not return', 130, () => undefined],
  ['another safekeeper stops', 15, (world: World) => world.neon.safekeeper(1).stop()],
])('a planned restart becomes an incident when %s', async (_, seconds, mishap) => {
  await scenario(PROTECTED, async (world, referee) => {
    await adopt(world);
    const alarms = watchAlarms(world);
    world.protection!.recreateS = 300;
    expect(world.protection!.evict(world.neon.safekeeper(2))).toBe(true);
    await world.pass(10);
    expect([...alarms]).toEqual([]);
    mishap(world);
    referee.noteDisturbance();
    await world.pass(seconds);
    expect([...alarms]).toContain('Warning ReplicaUnreachable');
    expect([world.resources.status.state, world.resources.condition('Protected')]).toEqual([
      'WaitingForWitnesses',
      'Unknown',
    ]);
  });
});

test('nobody is called while two lost disks are refilled under a writing compute', async () => {
  await scenario({ ...PROTECTED, timelines: 1 }, async (world, referee) => {
    await adopt(world);
    const alarms = watchAlarms(world);
    for (const id of [1, 2]) world.wipe(world.neon.safekeeper(id));
    referee.noteDisturbance();
    await world.pass(5);
    expect(await world.within(120, () => isAllWell(world) && world.resources.saysSafe)).toBe(true);
    expect([...alarms].filter((alarm) => alarm.includes('Needs you'))).toEqual([]);
  });
});
