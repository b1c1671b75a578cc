import { expect, test } from 'vitest';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { createPod, deletePod, LABELS } from '../../support/controllers/pods.ts';
import { Stage } from '../../support/controllers/stage.ts';

const SELECTOR = { matchLabels: LABELS, matchExpressions: [{ key: 'canary', operator: 'DoesNotExist' }] };

/** Safekeepers in pods at 10.0.0.1 and following. */
async function startWithPods(count: number, host?: string, safekeepers = 3) {
  const world = new Stage({ safekeepers, timelines: count });
  for (const id of [1, 2, 3]) {
    world.route(host === undefined ? `10.0.0.${id}` : host.replace('{pod}', `sk-${id}`), id);
    createPod(world, `sk-${id}`, `10.0.0.${id}`);
  }
  createPod(world, 'somebody-else', '10.0.0.99', { app: 'pageserver' });
  const pods = { selector: SELECTOR, ...(host === undefined ? {} : { host }) };
  world.createCluster({ discovery: { pods } });
  world.startOperator();
  await world.untilTimelines('Ready', count, isReady);
  await world.untilCluster('Ready', isReady);
  return world;
}

const urlsOf = (world: Stage) =>
  world.cluster().status?.safekeepers?.map(({ id, url, reachable }) => [id, url, reachable]);

test('safekeepers are found by their pods, and a lost disk is restored from its peers', async () => {
  const world = await startWithPods(2);
  expect(urlsOf(world)).toEqual([
    [1, 'http://10.0.0.1:7676', true],
    [2, 'http://10.0.0.2:7676', true],
    [3, 'http://10.0.0.3:7676', true],
  ]);
  world.wipe(2);
  await world.untilTimelines('lost', 2, (skt) => stateOf(skt, 2) === 'Lost');
  await world.untilTimelines('restored', 2, isReady);
  for (const { http_hosts } of world.pulls()) expect(http_hosts[0]).toMatch(/^http:\/\/10\.0\.0\.[13]:7676$/);
});

test('a pod that returns at another address with an empty disk is the same safekeeper, and is restored', async () => {
  const world = await startWithPods(1);
  world.stop(2);
  world.route('10.0.0.2', undefined);
  deletePod(world, 'sk-2');
  const isMissed = ({ status }: SafekeeperCluster) =>
    status?.message?.includes('no pod responds as safekeeper 2') === true;
  await world.untilCluster('it is missed', isMissed);
  await world.untilTimeline(1, 'it is missed', (skt) => stateOf(skt, 2) === 'Unreachable');

  createPod(world, 'sk-2', undefined);
  world.wipe(2);
  world.route('10.0.0.22', 2);
  world.kubernetes.patch('pods', 'sk-2', { status: { podIP: '10.0.0.22' } });
  await world.untilTimeline(1, 'it is empty', (skt) => stateOf(skt, 2) === 'Lost');
  await world.untilTimelines('restored', 1, isReady);
  await world.untilCluster('Ready again', isReady);
  expect(urlsOf(world)?.[1]).toEqual([2, 'http://10.0.0.22:7676', true]);
  expect(world.pulls()).toHaveLength(1);
});

test('a safekeeper of another cluster that gets an old address and has the same id is no conflict', async () => {
  const world = await startWithPods(1);
  const setStatus = (name: string, status: object) => world.kubernetes.patch('pods', name, { status });
  const isAt = (ip: string) => (cluster: SafekeeperCluster) =>
    isReady(cluster) && cluster.status?.safekeepers?.[1]?.url === `http://${ip}:7676`;

  // 10.0.0.2 goes on answering with id 2. The same pod, while the operator restarts:
  await world.stopOperator();
  world.route('10.0.0.22', 2);
  setStatus('sk-2', { podIP: '10.0.0.22', podIPs: [{ ip: '10.0.0.22' }] });
  world.startOperator();
  await world.untilCluster('the same pod has moved', isAt('10.0.0.22'));

  // A new pod:
  deletePod(world, 'sk-2');
  world.route('10.0.0.23', 2);
  createPod(world, 'sk-2', '10.0.0.23');
  await world.untilCluster('in doubt', (cluster) => reasonsOf(cluster).startsWith('SafekeeperIdConflict/'));
  createPod(world, 'other', '10.0.0.22', { app: 'other' });
  setStatus('other', { conditions: [{ type: 'Ready', status: 'True' }] });
  await world.untilCluster('the new pod is used', isAt('10.0.0.23'));
});

test('a second pod with the same id is reported, and neither is used while both exist', async () => {
  const world = await startWithPods(1);
  world.route('10.0.0.7', 2);
  createPod(world, 'sk-2-again', '10.0.0.7');
  const conflict = 'SafekeeperIdConflict/-/SafekeeperIdConflict';
  const cluster = await world.untilCluster('it is reported', (skc) => reasonsOf(skc) === conflict);
  expect(cluster.status?.message).toContain('http://10.0.0.2:7676 and http://10.0.0.7:7676 both respond with id 2');
  const timeline = await world.untilTimeline(1, 'it is not used', (skt) => stateOf(skt, 2) === 'Unknown');
  expect(reasonsOf(timeline)).toBe(conflict);
  world.wipe(3);
  await world.pass(40);
  expect(world.pulls()).toEqual([]);
  deletePod(world, 'sk-2-again');
  await world.untilTimelines('all is well', 1, isReady);
  expect(world.pulls()).toHaveLength(1);
});

test('a pod that changes its id is not used under either one', async () => {
  const world = await startWithPods(1);
  world.proxy(2).react = onRequest(/\/v1\/status$/, { kind: 'Answer', status: 200, body: { id: 9 } });
  const cluster = await world.untilCluster('it is reported', (skc) =>
    reasonsOf(skc).startsWith('SafekeeperIdConflict/'),
  );
  expect(cluster.status?.message).toContain('responds with id 9, not 2');
  world.proxy(2).react = () => undefined;
  await world.untilCluster('it is itself again', isReady);
});

test('a pod that does not answer yet is reported, and members are not guessed meanwhile', async () => {
  const world = await startWithPods(1, '{pod}.safekeepers.default.svc');
  expect(urlsOf(world)?.[0]).toEqual([1, 'http://sk-1.safekeepers.default.svc:7676', true]);
  createPod(world, 'sk-4', '10.0.0.4');
  const cluster = await world.untilCluster('it is missed', (skc) => reasonsOf(skc).startsWith('ReplicaUnreachable/'));
  expect(cluster.status?.message).toContain('pod sk-4 is unreachable');
  world.wipe(3);
  await world.untilTimeline(1, 'members unknown', (skt) => reasonsOf(skt).startsWith('MembersUnknown/'));
  expect(world.pulls()).toEqual([]);
  deletePod(world, 'sk-4');
  await world.untilTimelines('three again', 1, isReady);
  world.route('sk-1.safekeepers.default.svc', undefined);
  await world.untilCluster('unreachable', (skc) => skc.status?.safekeepers?.[0]?.reachable === false);
});

test('safekeepers that a corrected selector leaves out are no members any more, but a missing pod is', async () => {
  const world = await startWithPods(1, undefined, 5);
  for (const id of [4, 5]) {
    world.neon.safekeeper(id).disk.set(world.truth(1), { ...world.replica(1) });
    world.route(`10.0.0.${id}`, id);
    createPod(world, `staging-${id}`, `10.0.0.${id}`, { staging: 'yes' });
  }
  const idsOf = ({ status }: SafekeeperCluster) => status?.safekeepers?.map(({ id }) => id).join();
  await world.untilCluster('too many', (skc) => idsOf(skc) === '1,2,3,4,5');
  world.stop(3);
  deletePod(world, 'sk-3');
  await world.untilCluster('one is gone', ({ status }) => status?.safekeepers?.[2]?.reachable === false);
  const matchExpressions = [{ key: 'staging', operator: 'DoesNotExist' }];
  world.patch('cluster', {
    spec: { discovery: { pods: { selector: { matchLabels: LABELS, matchExpressions } } } },
  });
  await world.untilCluster('corrected', (skc) => idsOf(skc) === '1,2,3');
  createPod(world, 'sk-3', '10.0.0.3');
  world.start(3);
  await world.untilTimelines('Ready', 1, isReady);
});

test('of a wrong port the message says what its connections meet', async () => {
  const world = await startWithPods(1);
  world.patch('cluster', { spec: { discovery: { pods: { port: 7677 } } } });
  const isNamed = ({ status }: SafekeeperCluster) => status?.message?.includes('connection reset') === true;
  await world.untilCluster('its cause is named', isNamed);
});

test('an operator without the right to list pods continues with the known ones, and says so', async () => {
  const world = await startWithPods(1);
  const body = { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason: 'Forbidden', code: 403 };
  world.api.react = ({ path }) => (/\/pods\b/.test(path) ? { kind: 'Answer', status: 403, body } : undefined);
  const cluster = await world.untilCluster('it is said', (skc) => reasonsOf(skc) === 'InvalidSpec/-/InvalidSpec');
  expect(cluster.status?.message).toContain('permission to list pods');
  world.wipe(2);
  await world.untilTimelines('restored', 1, ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  world.api.react = () => undefined;
  await world.untilCluster('Ready again', isReady);
});

test('a cluster without pods is not called safe', async () => {
  const world = new Stage({ timelines: 0 });
  world.createCluster({ discovery: { pods: { selector: SELECTOR } } });
  world.startOperator();
  const cluster = await world.untilCluster('it is said', (skc) => reasonsOf(skc).startsWith('ReplicaUnreachable/'));
  expect(cluster.status?.message).toContain('no pod matches spec.discovery.pods.selector');
  createPod(world, 'sk-1', undefined);
  await world.untilCluster('it names the next cause', ({ status }) => status?.message?.includes('pod sk-1') === true);
});
