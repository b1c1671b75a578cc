import { expect, test } from 'vitest';
import { listNamedPods } from '../../../src/controllers/access/connection/pod-addresses.ts';
import { DISRUPTION_BUDGETS, type PodDisruptionBudget } from '../../../src/protection/disruptions/budget.ts';
import { eventually } from '../../support/eventually.ts';
import { isReady, stateOf } from '../../support/controllers/conditions.ts';
import { createPod, LABELS, PodNetwork } from '../../support/controllers/pod-network.ts';
import { place, TestWorld } from '../../support/controllers/test-operator.ts';

const never = new AbortController().signal;

/** Three safekeepers in pods with two timelines. The operator restores nothing without approval. */
async function startWorld(): Promise<TestWorld> {
  const network = new PodNetwork();
  const world = await TestWorld.start(3, place(2), { http: network.openHttp({}) });
  for (const { id, proxy } of world.safekeepers) {
    network.route(`10.0.0.${id}`, proxy.url);
    await createPod(world, `sk-${id}`, `10.0.0.${id}`);
  }
  await createPod(world, 'somebody-else', '10.0.0.99', { app: 'pageserver' });
  await world.createCluster({
    safekeepers: undefined,
    discovery: {
      pods: { selector: { matchLabels: LABELS, matchExpressions: [{ key: 'canary', operator: 'DoesNotExist' }] } },
    },
    recovery: { mode: 'Propose' },
  });
  world.startOperator({ openHttp: network.openHttp });
  await world.untilTimelines('Ready', 2, isReady);
  return world;
}

async function budgets(world: TestWorld): Promise<readonly PodDisruptionBudget[]> {
  const { namespace } = world.api;
  return (await world.client.list(DISRUPTION_BUDGETS, { namespace }, undefined, never)).items;
}

async function untilBudget(world: TestWorld, evictable: number): Promise<PodDisruptionBudget> {
  return await eventually(`a budget of ${evictable}`, async () =>
    (await budgets(world)).find(
      ({ metadata, spec }) => metadata.name === 'main-safekeepers' && spec?.minAvailable === 3 - evictable,
    ),
  );
}

const maintenanceOf = async (world: TestWorld) => (await world.cluster()).status?.maintenance;

test('no pod may be evicted while a timeline has no replica to spare', async () => {
  await using world = await startWorld();
  const budget = await untilBudget(world, 1);
  expect(budget).toMatchObject({
    metadata: { ownerReferences: [{ kind: 'SafekeeperCluster', name: 'main', controller: true }] },
    spec: { selector: { matchLabels: { ...LABELS, 'safekeeper.dev/verified': 'main' } } },
  });
  await world.untilCluster('it may go on', ({ status }) => status?.maintenance?.budget !== undefined);
  expect(await maintenanceOf(world)).toEqual({ allowed: true, holding: 0, heldBy: [], budget: 'main-safekeepers' });

  await world.wipe(2);
  await world.untilTimelines('lost', 2, (skt) => stateOf(skt, 2) === 'Lost');
  await untilBudget(world, 0);
  const names = (await world.timelines()).map(({ metadata }) => metadata.name).sort();
  await world.untilCluster('it names both', ({ status }) => status?.maintenance?.holding === 2);
  expect(await maintenanceOf(world)).toMatchObject({ allowed: false, heldBy: names });
  // The budget closes before that, while the safekeeper is away.
  const reason = async () => (await untilBudget(world, 0)).metadata.annotations?.['safekeeper.dev/held-by'];
  await expect.poll(reason).toContain('no replica to spare');

  await world.patch('cluster', { spec: { recovery: { mode: 'Automatic' } } });
  await world.untilTimelines('restored', 2, isReady);
  expect((await untilBudget(world, 1)).metadata.annotations).toBeUndefined();
});

test('listed safekeepers are found by the names of their pods', async () => {
  await using world = await TestWorld.start(0, place(0));
  const { namespace } = world.api;
  const named = (name: string) => createPod(world, name, '10.0.0.1', { 'statefulset.kubernetes.io/pod-name': name });
  await Promise.all([named('sk-1'), named('compute-1')]);
  const urls = [
    `http://sk-1.safekeepers.${namespace}.svc:7676`,
    `https://sk-2.safekeepers.${namespace}.svc.cluster.local:7676`,
    `http://balancer.${namespace}.svc:7676`,
    'http://sk-1.safekeepers.elsewhere.svc:7676',
    'http://10.0.0.9:7676',
  ];
  const [first = '', second = ''] = urls;
  expect(await listNamedPods(world.client, namespace, urls, new AbortController().signal)).toEqual([
    { url: first, name: 'sk-1', uid: expect.any(String), ip: '10.0.0.1' },
    { url: second, name: 'sk-2', uid: undefined, ip: undefined },
  ]);
});
