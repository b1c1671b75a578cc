import { existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { complaints, type OperatorProcess, startOperatorProcess } from '../../support/deploy/operator-process.ts';
import { eventually, PATIENCE_MS } from '../../support/eventually.ts';
import { conditionOf, isReady } from '../../support/controllers/conditions.ts';
import { onRequest } from '../../support/controllers/proxy.ts';
import { place, TestWorld } from '../../support/controllers/test-operator.ts';

// Operators in separate processes, in real time. A lease lasts 15 s, and so does the shortest grace period, so the
// tests run at the same time.

const PROGRAM = ['node', resolve(import.meta.dirname, '../../../dist/safekeeper-operator.js')];
const WAIT_MS = PATIENCE_MS;

async function startOperator(world: TestWorld, name: string, namespace = world.api.namespace) {
  const { api } = world;
  const flags = ['--namespace', namespace, '--lease-namespace', api.namespace];
  return await startOperatorProcess({ program: PROGRAM, flags, kubeconfig: api.kubeconfig(), env: { HOSTNAME: name } });
}

async function readyWorld(): Promise<TestWorld> {
  const world = await TestWorld.start(3, place(1));
  await world.createCluster();
  return world;
}

/** Waits until the operator leads in this namespace. */
async function untilLeading(operator: OperatorProcess, namespace: string): Promise<void> {
  const metric = `leader_election_leader{name="safekeeper-operator-${namespace}"}`;
  await expect.poll(() => operator.metric(metric)).toBe(1);
}

/** Expects one recovery from a valid donor, and then no writes during three scans. */
async function converged(world: TestWorld, leader: OperatorProcess): Promise<void> {
  const healed = await world.untilTimeline(
    '1',
    'healed',
    (timeline) => isReady(timeline) && timeline.status?.history?.[0]?.outcome === 'Recovered',
    WAIT_MS,
  );
  expect(healed.status?.history).toMatchObject([{ recipient: 2, outcome: 'Recovered' }]);
  const donors = world.pulls().flatMap(({ http_hosts: hosts }) => hosts);
  expect([world.safekeeper(1), world.safekeeper(3)].map(({ proxy }) => proxy.url)).toEqual(
    expect.arrayContaining([...new Set(donors)]),
  );
  // The next scan lists the restored replica.
  const isListed = ({ status }: SafekeeperCluster) => status?.safekeepers?.every(({ timelines }) => timelines === 1);
  await world.untilCluster('Ready', (cluster) => isReady(cluster) && isListed(cluster) === true, WAIT_MS);
  const versions = async () =>
    [await world.cluster(), await world.timeline('1')].map(({ metadata }) => metadata.resourceVersion);
  const before = await versions();
  const scans = () => world.askedFor(1, /\/v1\/tenant\/timeline$/);
  const first = scans();
  await eventually('a fourth scan begins', () => scans() > first + 3);
  expect(await versions()).toEqual(before);
  expect(complaints(leader).filter((line) => line !== 'Safekeeper lost timelines')).toEqual([]);
}

test.concurrent('an operator that was frozen past its lease does nothing when it continues', async () => {
  await using world = await readyWorld();
  await using first = await startOperator(world, 'first');
  await untilLeading(first, world.api.namespace);
  await using second = await startOperator(world, 'second');
  await world.untilTimelines('Ready', 1, isReady);
  const lease = { namespace: world.api.namespace, name: `safekeeper-operator-${world.api.namespace}` };
  await expect.poll(async () => (await world.cluster()).status?.lease).toEqual(lease);

  first.signal('SIGSTOP');
  await world.wipe(2);
  await untilLeading(second, world.api.namespace);
  await world.untilTimeline('1', 'the loss is seen', (timeline) => conditionOf(timeline, 'Ready')?.status === 'False');
  first.signal('SIGCONT');
  expect(await first.ended).toBe(1);
  expect(complaints(first).join('\n')).toContain('Leadership lost');
  await converged(world, second);
  expect(world.pulls()).toHaveLength(1);
});

test.concurrent('the next operator takes over from one that was killed in the middle of a pull', async () => {
  await using world = await readyWorld();
  await using first = await startOperator(world, 'first');
  await world.untilTimelines('Ready', 1, isReady, WAIT_MS);
  await using second = await startOperator(world, 'second');
  world.safekeeper(1).proxy.react = onRequest(/\/snapshot\//, { kind: 'Stall', afterBytes: 5_000 }, 1);
  await world.wipe(2);
  const temp = join(world.safekeeper(2).dataDirectory, 'tmp');
  const arriving = () => existsSync(temp) && readdirSync(temp).length > 0;
  // Otherwise the stall would be left for the next operator's pull.
  await expect.poll(() => arriving() && world.askedFor(1, /\/snapshot\//) > 0).toBe(true);

  first.signal('SIGKILL');
  expect(await first.ended).toBe('SIGKILL');
  await eventually('its pull is given up', () => !arriving());
  await untilLeading(second, world.api.namespace);
  await converged(world, second);
  expect(world.pulls()).toHaveLength(2);
});

test('operators of two namespaces work side by side, with their leases in one namespace', async () => {
  await using world = await TestWorld.start(0, place(0));
  await using first = await startOperator(world, 'first');
  await using second = await startOperator(world, 'second', 'elsewhere');
  for (const operator of [first, second]) {
    await expect.poll(() => operator.log().map(({ msg }) => msg)).toContain('Controllers are running');
  }
});
