import { expect, test } from 'vitest';
import { TENANT } from '../agent/test-agent.ts';
import { onRequest } from './proxy.ts';
import { conditionOf, isReady, place, reasonsOf, TestWorld, timelineId } from './test-operator.ts';
import { SafekeeperClient } from '../../src/safekeeper/http-api/client.ts';
import { parseTenantId, parseTimelineId } from '../../src/domain/ids.ts';
import { term } from '../../src/domain/term.ts';

test('a settled cluster is written once and then never again, though its WAL and terms move', async () => {
  await using world = await TestWorld.start(3, place(3));
  await world.createCluster({ inventory: { verifyInterval: '10s' } });
  world.startOperator();
  await world.untilTimelines('all are Ready', 3, isReady);
  const cluster = await world.untilCluster(
    'the cluster is Ready and surveyed',
    (skc) => isReady(skc) && skc.status?.protection?.findings.length === 1,
  );
  const versions = async () => [
    (await world.cluster()).metadata.resourceVersion,
    ...(await world.timelines()).map(({ metadata }) => metadata.resourceVersion),
  ];
  const before = await versions();
  const tenantId = parseTenantId(TENANT)!;
  for (const { proxy } of world.safekeepers) {
    const client = new SafekeeperClient({ http: world.http, url: proxy.url });
    await client.termBump(
      { tenantId, timelineId: parseTimelineId(timelineId('1'))! },
      term(77n),
      AbortSignal.timeout(60_000),
    );
  }
  const asked = world.safekeeper(1).proxy.requests.length;
  const readsOf = (path: string) =>
    world
      .safekeeper(1)
      .proxy.requests.slice(asked)
      .filter((request) => request.path.endsWith(path)).length;
  await expect.poll(() => readsOf('/v1/tenant/timeline')).toBeGreaterThan(5);
  await expect.poll(() => readsOf(timelineId('1'))).toBeGreaterThanOrEqual(3);
  expect(await versions()).toEqual(before);
  expect(cluster.status?.timelines).toMatchObject({ total: 3, redundant: 3, degraded: 0 });
  expect(cluster.status?.conditions?.map(({ type }) => type)).toEqual([
    'Ready',
    'Reconciling',
    'Stalled',
    'Paused',
    'QuorumIntact',
    'Available',
    'Protected',
  ]);
  expect(await world.eventReasons()).toEqual([]);
});

test('the annotation reconcile-at starts a read and writes its result', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster();
  world.startOperator();
  const [before] = await world.untilTimelines('Ready', 1, isReady);
  // Times have whole seconds.
  await world.pass(2);
  await world.annotate('1', { 'safekeeper.dev/reconcile-at': 'now' });
  const after = await world.untilTimeline(
    '1',
    'it was handled',
    ({ status }) => status?.lastHandledReconcileAt === 'now',
  );
  expect(after.status?.replicas?.[0]?.observedAt).not.toBe(before?.status?.replicas?.[0]?.observedAt);
  expect(conditionOf(after, 'Ready')?.lastTransitionTime).toBe(conditionOf(before!, 'Ready')?.lastTransitionTime);
});

test('a timeline reports Observing when the first scan of its cluster takes long', async () => {
  await using world = await TestWorld.start(3, place(1));
  let release = () => {};
  const until = new Promise<void>((resolve) => {
    release = resolve;
  });
  for (const { proxy } of world.safekeepers) {
    proxy.react = onRequest(/^GET \/v1\/tenant\/timeline$/, { kind: 'Hold', until });
  }
  await world.createCluster();
  await world.createTimeline('1');
  world.startOperator();
  const timeline = await world.untilTimeline(
    '1',
    'conditions are written',
    ({ status }) => status?.conditions !== undefined,
  );
  expect(reasonsOf(timeline)).toBe('Observing/Observing/-');
  release();
  await world.untilTimeline('1', 'Ready in the end', isReady);
});
