import { expect, test } from 'vitest';
import { DISRUPTION_BUDGETS, type PodDisruptionBudget } from '../../../src/protection/disruptions/budget.ts';
import { NAMESPACE } from '../../simulation/machine/kubernetes.ts';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { isReady } from '../../support/controllers/conditions.ts';
import { createPods, LABELS } from '../../support/controllers/pods.ts';
import { Stage } from '../../support/controllers/stage.ts';

/** Three safekeepers in pods with two timelines. The operator restores nothing without approval. */
async function startWorld(discovery: Record<string, unknown> = {}): Promise<Stage> {
  const world = new Stage({ timelines: 2 });
  createPods(world);
  world.createCluster({
    discovery: { pods: { selector: { matchLabels: LABELS } }, ...discovery },
    recovery: { mode: 'Propose' },
  });
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  return world;
}

const BUDGETS = DISRUPTION_BUDGETS.plural;
const budgets = (world: Stage) => world.kubernetes.list(BUDGETS) as PodDisruptionBudget[];

async function untilBudget(world: Stage, evictable: number): Promise<PodDisruptionBudget> {
  return await world.until(`a budget of ${evictable}`, () =>
    budgets(world).find(
      ({ metadata, spec }) => metadata.name === 'main-safekeepers' && spec?.minAvailable === 3 - evictable,
    ),
  );
}

async function untilNames(world: Stage, ...names: readonly string[]): Promise<void> {
  await world.until(`only ${names.join(', ')}`, () => {
    const found = budgets(world)
      .map(({ metadata }) => metadata.name)
      .sort();
    return found.join() === names.join();
  });
}

const findingsOf = (world: Stage) => world.cluster().status?.protection?.findings.map(({ reason }) => reason);
const maintenanceOf = (world: Stage) => world.cluster().status?.maintenance;

test('a budget of somebody else for the same pods is left alone, because Kubernetes evicts nothing with two', async () => {
  const world = await startWorld();
  await untilBudget(world, 1);
  const other = (name: string, app: string) => ({
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name, namespace: NAMESPACE },
    spec: { maxUnavailable: 1, selector: { matchLabels: { app } } },
  });
  world.kubernetes.put(BUDGETS, other('pageserver', 'pageserver'));
  world.kubernetes.put(BUDGETS, other('safekeeper', 'safekeeper'));
  await untilNames(world, 'pageserver', 'safekeeper');
  await world.untilCluster(
    'it has none',
    ({ status }) => status?.protection !== undefined && status.maintenance?.budget === undefined,
  );
  expect(findingsOf(world)).toContain('ForeignBudget');

  world.kubernetes.delete(BUDGETS, 'safekeeper');
  await untilBudget(world, 1);
  world.patch('cluster', { spec: { discovery: { disruptionBudget: false } } });
  await untilNames(world, 'pageserver');
});

test('no budget is left behind when the safekeepers are listed instead', async () => {
  const world = await startWorld();
  world.wipe(2);
  await untilBudget(world, 0);
  const safekeepers = world.addresses.map(({ id }) => ({ id, url: `http://10.0.0.${id}:7676` }));
  world.patch('cluster', { spec: { discovery: null, safekeepers } });
  await untilNames(world);
});

test('without the right to it the status still says whether maintenance may go on', async () => {
  const world = await startWorld({ disruptionBudget: false });
  const body = { kind: 'Status', reason: 'Forbidden', code: 403, message: 'poddisruptionbudgets is forbidden' };
  world.api.react = onRequest(/^GET .*poddisruptionbudgets$/, { kind: 'Answer', status: 403, body });
  world.patch('cluster', { spec: { discovery: { disruptionBudget: true } } });
  await world.until('it is said', () => findingsOf(world)?.includes('PermissionMissing'));
  expect(maintenanceOf(world)).toEqual({ allowed: true, holding: 0, heldBy: [] });
});
