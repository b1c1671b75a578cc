import { expect, test } from 'vitest';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { timelineId } from '../../simulation/neon/timeline.ts';
import { conditionOf, isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { createPods, DISCOVERY } from '../../support/controllers/pods.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('a settled cluster is written once and then never again, though its WAL and terms move', async () => {
  const world = new Stage({ timelines: 3 });
  world.createCluster({ inventory: { verifyInterval: '10s' } });
  world.startOperator();
  await world.untilTimelines('all are Ready', 3, isReady);
  const cluster = await world.untilCluster(
    'the cluster is Ready and surveyed',
    (skc) => isReady(skc) && skc.status?.protection?.findings.length === 1,
  );
  const versions = () => [
    world.cluster().metadata.resourceVersion,
    ...world.timelines().map(({ metadata }) => metadata.resourceVersion),
  ];
  const before = versions();
  for (const id of [1, 2, 3]) world.replica(id).term = 77;
  await world.startCompute(2);
  world.proxy(1).requests.length = 0;
  await world.pass(120);
  expect(world.askedFor(1, /\/v1\/tenant\/timeline$/)).toBeGreaterThan(5);
  expect(world.askedFor(1, new RegExp(`${timelineId(1)}$`))).toBeGreaterThanOrEqual(3);
  expect(versions()).toEqual(before);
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
  expect(world.eventReasons()).toEqual([]);
});

test('the annotation reconcile-at starts a read and writes its result', async () => {
  const world = new Stage();
  world.createCluster();
  world.startOperator();
  const [before] = await world.untilTimelines('Ready', 1, isReady);
  // Times have whole seconds.
  await world.pass(2);
  world.annotate(1, { 'safekeeper.dev/reconcile-at': 'now' });
  const after = await world.untilTimeline(
    1,
    'it was handled',
    ({ status }) => status?.lastHandledReconcileAt === 'now',
  );
  expect(after.status?.replicas?.[0]?.observedAt).not.toBe(before?.status?.replicas?.[0]?.observedAt);
  expect(conditionOf(after, 'Ready')?.lastTransitionTime).toBe(conditionOf(before!, 'Ready')?.lastTransitionTime);
});

test('a timeline reports Observing when the first scan of its cluster takes long', async () => {
  const world = new Stage();
  createPods(world);
  world.api.react = onRequest(/^GET .*\/pods$/, { kind: 'Delay', delayMs: 20_000 });
  world.createCluster({ discovery: DISCOVERY });
  world.createTimeline(1);
  world.startOperator();
  const timeline = await world.untilTimeline(
    1,
    'conditions are written',
    ({ status }) => status?.conditions !== undefined,
  );
  expect(reasonsOf(timeline)).toBe('Observing/Observing/-');

  await world.untilTimeline(1, 'Ready in the end', isReady);
});
