import { expect, test } from 'vitest';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { conditionOf, isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('a safekeeper that does not answer changes Ready, until it answers again', async () => {
  const world = await Stage.ready();

  world.stop(2);
  const [silent] = await world.untilTimelines('it is missed', 1, (timeline) => !isReady(timeline));
  expect(reasonsOf(silent!)).toBe('ReplicaUnreachable/WaitingForWitnesses/-');
  expect(silent!.status).toMatchObject({ redundancy: '2/3' });
  expect(stateOf(silent!, 2)).toBe('Unreachable');
  const cluster = await world.untilCluster('it is missed', (skc) => !isReady(skc));
  expect(cluster.status?.safekeepers?.map(({ reachable }) => reachable)).toEqual([true, false, true]);
  expect(conditionOf(cluster, 'Ready')?.message).toContain('safekeeper 2 is unreachable');

  world.start(2);
  await world.untilTimelines('Ready again', 1, isReady);
  await world.untilCluster('Ready again', isReady);
  expect(world.pulls()).toEqual([]);
  await world.untilEvents('ReplicaUnreachable', 'Recovered');
});

test.each([
  ['errors', { kind: 'Answer', status: 503, body: { msg: 'overloaded' } }],
  ['a body that is no status', { kind: 'Answer', status: 200, body: '{"tenant_id": "nobody"}' }],
  ['a not-found of somebody else', { kind: 'Answer', status: 404, body: 'Not Found' }],
  ['broken connections', { kind: 'Break' }],
  ['half a body', { kind: 'Rewrite', rewrite: (body: string) => body.slice(0, 20) }],
] as const)('%s about a timeline are never taken for a loss', async (_what, reaction) => {
  const world = new Stage();
  world.proxy(3).react = onRequest(/^GET \/v1\/tenant\/\w+\/timeline\/\w+$/, reaction);
  world.createCluster();
  world.startOperator();
  const timeline = await world.untilTimeline(1, 'it is seen', ({ status }) => status?.replicas?.length === 3);
  expect(reasonsOf(timeline)).toBe('ReplicaUnreachable/WaitingForWitnesses/-');
  await world.pass(25);
  expect(['Unknown', 'Unreachable']).toContain(stateOf(world.timeline(1), 3));
  expect(world.pulls()).toEqual([]);
});

test('only scans wait for a silent safekeeper, not each of its timelines', async () => {
  const world = await Stage.ready({ timelines: 2 });
  const proxy = world.proxy(3);
  proxy.react = () => ({ kind: 'Delay', delayMs: 20_000 });
  await world.untilCluster('the silence is seen', (skc) => !isReady(skc));
  await world.untilTimelines('the silence is seen', 2, (skt) => stateOf(skt, 3) === 'Unreachable');
  const asked = world.askedFor(3, /timeline\/\w+$/);
  const scans = world.askedFor(3, /\/v1\/status$/);
  await world.pass(120);
  expect(world.askedFor(3, /\/v1\/status$/)).toBeGreaterThan(scans);
  expect(world.askedFor(3, /timeline\/\w+$/)).toBe(asked);
  proxy.react = () => undefined;
  await world.untilTimelines('Ready again', 2, isReady);
});

test('a recovery waits for every member, and names the missing ones when the time is over', async () => {
  const world = await Stage.ready({}, { recovery: { unknownTimeout: '10s' } });
  world.stop(3);
  world.wipe(2);
  const stalled = await world.untilTimeline(
    1,
    'it stalls',
    (timeline) => reasonsOf(timeline) === 'ReplicaLost/-/ReplicaUnreachable',
  );
  expect(stalled.status?.message).toContain('safekeeper 3 is unreachable');
  expect(world.pulls()).toEqual([]);
  world.start(3);
  await world.untilTimelines('Ready again', 1, isReady);
  expect(world.pulls()).toHaveLength(1);
});

test('an address with a wrong id is reported and not used, and neither is the address with that id', async () => {
  const world = await Stage.ready();
  world.proxy(3).react = onRequest(/\/v1\/status$/, { kind: 'Answer', status: 200, body: { id: 2 } });
  const cluster = await world.untilCluster('the conflict is seen', (skc) => !isReady(skc));
  expect(reasonsOf(cluster)).toBe('SafekeeperIdConflict/-/SafekeeperIdConflict');
  expect(cluster.status?.safekeepers?.map(({ reachable }) => reachable)).toEqual([true, false, false]);
  const timeline = await world.untilTimeline(1, 'the conflict is seen', (skt) => stateOf(skt, 3) === 'Unknown');
  expect(reasonsOf(timeline)).toBe('SafekeeperIdConflict/-/SafekeeperIdConflict');
  expect([1, 2, 3].map((id) => stateOf(timeline, id))).toEqual(['Present', 'Unknown', 'Unknown']);
  world.proxy(3).react = () => undefined;
  await world.untilTimelines('Ready again', 1, isReady);
});

test('a peerUrl of another safekeeper is reported, and not used as a donor', async () => {
  const world = new Stage();
  const [first, second, third] = world.addresses;
  const nowhere = 'http://nowhere.invalid';
  const withPeerUrl = (peerUrl: string | undefined) => ({
    safekeepers: [{ ...first, ...(peerUrl && { peerUrl }) }, second, { ...third, peerUrl: nowhere }],
  });
  world.createCluster(withPeerUrl(third?.url));
  world.startOperator();
  const cluster = await world.untilCluster('the conflict is seen', (skc) => conditionOf(skc, 'Ready') !== undefined);
  expect(reasonsOf(cluster)).toBe('SafekeeperIdConflict/-/SafekeeperIdConflict');
  expect(cluster.status?.message).toContain(`its peerUrl ${third?.url} responds with id 3`);
  expect(cluster.status?.safekeepers?.map(({ reachable }) => reachable)).toEqual([false, true, true]);
  world.patch('cluster', { spec: withPeerUrl(undefined) });
  await world.untilTimelines('Ready', 1, isReady);
});

test('refused credentials are distinguished from silence', async () => {
  const world = new Stage();
  world.createCluster();
  world.proxy(3).react = onRequest(/\/v1\/tenant/, {
    kind: 'Answer',
    status: 403,
    body: { msg: 'JWT expired' },
  });
  world.startOperator();
  const cluster = await world.untilCluster('it is seen', (skc) => conditionOf(skc, 'Ready')?.status === 'False');
  expect(reasonsOf(cluster)).toBe('CredentialsInvalid/-/CredentialsInvalid');
  const timeline = await world.untilTimeline(1, 'it is seen', ({ status }) => status?.replicas?.length === 3);
  expect(reasonsOf(timeline)).toBe('CredentialsInvalid/-/CredentialsInvalid');
  expect(timeline.status?.message).toContain('JWT expired');
});
