import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { LEASES } from '../../src/kube/leadership/lease-record.ts';
import { isReady } from '../support/controllers/conditions.ts';
import { onRequest } from '../support/controllers/proxy.ts';
import { place, TestWorld } from '../support/controllers/test-operator.ts';
import { startOperatorProcess } from '../support/deploy/operator-process.ts';
import { eventually } from '../support/eventually.ts';

const PROGRAM = ['node', resolve(import.meta.dirname, '../../dist/safekeeper-operator.js')];
const never = new AbortController().signal;

test('SIGTERM frees the lease while copies and safekeepers hang, and nothing starts after it', async () => {
  await using world = await TestWorld.start(3, place(3));
  await world.createCluster();
  const { namespace } = world.api;
  await using operator = await startOperatorProcess({
    program: PROGRAM,
    flags: ['--namespace', namespace, '--lease-namespace', namespace],
    kubeconfig: world.api.kubeconfig(),
  });
  const lease = { namespace, name: `safekeeper-operator-${namespace}` };
  const holder = async () => (await world.client.get(LEASES, lease, never)).spec?.holderIdentity;
  const messages = () => operator.log().map(({ msg }) => msg);
  await world.untilTimelines('Ready', 3, isReady, 60_000);
  expect(await holder()).toBeDefined();

  const stall = onRequest(/\/snapshot\//, { kind: 'Stall', afterBytes: 5_000 });
  for (const { proxy } of world.safekeepers) proxy.react = stall;
  await world.wipe(2);
  await eventually('copies are under way', () => messages().includes('Recovery started'));
  const hang = onRequest(/^GET/, { kind: 'Delay', delayMs: 30_000 });
  for (const { proxy } of world.safekeepers) proxy.react = hang;
  const asked = world.askedFor(1, /^GET/);
  await eventually('a safekeeper is waited for', () => world.askedFor(1, /^GET/) > asked);
  operator.signal('SIGTERM');
  await eventually('the lease is free', async () => (await holder()) === undefined);
  expect(await operator.ended).toBe(0);
  const said = messages();
  expect(said.slice(said.indexOf('Lease released'))).not.toContain('Recovery started');
}, 120_000);
