import { expect, test } from 'vitest';
import { DISRUPTION_BUDGETS, type PodDisruptionBudget } from '../../src/controllers/protection/disruptions/budget.ts';
import { KubeApiError } from '../../src/kube/api-error.ts';
import { eventually } from '../support/eventually.ts';
import { createPod, LABELS, PodNetwork } from './pod-network.ts';
import { isReady, place, stateOf, TestWorld } from './test-operator.ts';

const never = new AbortController().signal;

/** Three safekeepers in pods with two timelines. The operator restores nothing without approval. */
async function startWorld(discovery: Record<string, unknown> = {}): Promise<TestWorld> {
  const network = new PodNetwork();
  const world = await TestWorld.start(3, place(2), { http: network.openHttp({}) });
  for (const { id, proxy } of world.safekeepers) {
    network.route(`10.0.0.${id}`, proxy.url);
    await createPod(world, `sk-${id}`, `10.0.0.${id}`);
  }
  await world.createCluster({
    safekeepers: undefined,
    discovery: { pods: { selector: { matchLabels: LABELS } }, ...discovery },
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

async function untilNames(world: TestWorld, ...names: readonly string[]): Promise<void> {
  await eventually(`only ${names.join(', ')}`, async () => {
    const found = (await budgets(world)).map(({ metadata }) => metadata.name).sort();
    return found.join() === names.join();
  });
}

const findingsOf = async (world: TestWorld) =>
  (await world.cluster()).status?.protection?.findings.map(({ reason }) => reason);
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
  const held = await untilBudget(world, 0);
  const names = (await world.timelines()).map(({ metadata }) => metadata.name).sort();
  await world.untilCluster('it names both', ({ status }) => status?.maintenance?.holding === 2);
  expect(await maintenanceOf(world)).toMatchObject({ allowed: false, heldBy: names });
  expect(held.metadata.annotations?.['safekeeper.dev/held-by']).toContain('no replica to spare');

  await world.patch('cluster', { spec: { recovery: { mode: 'Automatic' } } });
  await world.untilTimelines('restored', 2, isReady);
  expect((await untilBudget(world, 1)).metadata.annotations).toBeUndefined();
});

test('a budget of somebody else for the same pods is left alone, because Kubernetes evicts nothing with two', async () => {
  await using world = await startWorld();
  await untilBudget(world, 1);
  const other = (name: string, app: string) => ({
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name, namespace: world.api.namespace },
    spec: { maxUnavailable: 1, selector: { matchLabels: { app } } },
  });
  await world.client.create(DISRUPTION_BUDGETS, other('pageserver', 'pageserver'), never);
  await world.client.create(DISRUPTION_BUDGETS, other('safekeeper', 'safekeeper'), never);
  await untilNames(world, 'pageserver', 'safekeeper');
  await world.untilCluster('it has none', ({ status }) => status?.maintenance?.budget === undefined);
  expect(await findingsOf(world)).toContain('ForeignBudget');

  await world.client.delete(DISRUPTION_BUDGETS, { namespace: world.api.namespace, name: 'safekeeper' }, {}, never);
  await untilBudget(world, 1);
  await world.patch('cluster', { spec: { discovery: { disruptionBudget: false } } });
  await untilNames(world, 'pageserver');
});

test('no budget is left behind when the safekeepers are listed instead', async () => {
  await using world = await startWorld();
  await world.wipe(2);
  await untilBudget(world, 0);
  const safekeepers = world.safekeepers.map(({ id }) => ({ id, url: `http://10.0.0.${id}:7676` }));
  await world.patch('cluster', { spec: { discovery: null, safekeepers } });
  await untilNames(world);
});

test('without the right to it the status still says whether maintenance may go on', async () => {
  await using world = await startWorld({ disruptionBudget: false });
  const list = world.client.list.bind(world.client);
  world.client.list = async (type, ...rest) => {
    if (type.plural !== DISRUPTION_BUDGETS.plural) return await list(type, ...rest);
    throw new KubeApiError(403, 'Forbidden', 'poddisruptionbudgets is forbidden');
  };
  await world.patch('cluster', { spec: { discovery: { disruptionBudget: true } } });
  await eventually('it is said', async () => (await findingsOf(world))?.includes('PermissionMissing'));
  expect(await maintenanceOf(world)).toEqual({ allowed: true, holding: 0, heldBy: [] });
});
