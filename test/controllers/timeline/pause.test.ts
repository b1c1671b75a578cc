import { expect, test } from 'vitest';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { conditionOf, isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const PAUSED_UNTIL = 'safekeeper.dev/paused-until';
const isPaused = (object: Parameters<typeof conditionOf>[0]) => conditionOf(object, 'Paused')?.status === 'True';

test.each([
  ['spec.paused of the timeline', 1, { spec: { paused: true } }, { spec: { paused: false } }],
  ['spec.paused of the cluster', 'cluster', { spec: { paused: true } }, { spec: { paused: false } }],
  [
    'an annotation that cannot be read',
    1,
    { metadata: { annotations: { [PAUSED_UNTIL]: 'tomorrow' } } },
    { metadata: { annotations: { [PAUSED_UNTIL]: null } } },
  ],
] as const)(
  '%s pauses: Ready is as observed, nothing is done until it is taken back',
  async (_what, whom, pause, resume) => {
    const world = await Stage.ready();
    world.patch(whom, pause);
    const paused = await world.untilTimeline(1, 'paused', isPaused);
    expect(reasonsOf(paused)).toBe('AllReplicasPresent/-/-');
    world.wipe(2);
    const lost = await world.untilTimeline(1, 'the loss is seen', (timeline) => stateOf(timeline, 2) === 'Lost');
    expect(reasonsOf(lost)).toBe('ReplicaLost/-/-');
    await world.pass(30);
    expect(world.pulls()).toEqual([]);
    expect(reasonsOf(world.timeline(1))).toBe('ReplicaLost/-/-');

    world.patch(whom, resume);
    await world.untilTimelines('healed', 1, (timeline) => isReady(timeline) && !isPaused(timeline));
    await world.untilEvents('Paused', 'Resumed', 'Recovered');
  },
);

test.each([
  ['timeline', 1],
  ['cluster', 'cluster'],
] as const)('a pause of a %s with a time ends by itself, also while nothing else happens', async (_what, whom) => {
  const world = await Stage.ready({}, { inventory: { interval: '1h' } });
  const until = new Date(world.neon.time.wallMs + 25_000).toISOString();
  world.annotate(whom, { [PAUSED_UNTIL]: until });
  const paused = await world.untilTimeline(1, 'paused', isPaused);
  expect(conditionOf(paused, 'Paused')?.message).toContain(until.slice(0, 19));
  await world.untilTimeline(1, 'no longer paused', (timeline) => !isPaused(timeline));
});

test('a pause cancels a running pull and frees its slot', async () => {
  const world = await Stage.ready();
  world.proxy(2).react = onRequest(/pull_timeline/, { kind: 'Stall' });
  world.wipe(2);
  await world.untilTimeline(1, 'it is pulling', (timeline) => reasonsOf(timeline) === 'ReplicaLost/Pulling/-');
  await world.until('the pull is sent', () => world.pulls().length > 0);
  world.patch(1, { spec: { paused: true } });
  const cancelled = await world.untilTimeline(1, 'it is cancelled', ({ status }) => status?.history?.length === 1);
  expect(cancelled.status?.history?.[0]).toMatchObject({ outcome: 'Cancelled', message: 'recovery was paused' });
  expect(cancelled.status?.recovery).toBeUndefined();
  world.proxy(2).react = () => undefined;
  world.patch(1, { spec: { paused: false } });
  await world.untilTimelines('healed', 1, isReady);
});

test.each([
  ['paused', { spec: { paused: true } }],
  ['disabled', { spec: { recovery: { mode: 'Disabled' } } }],
])('a cluster that was %s while its watch is silent is not touched', async (_what, change) => {
  const world = await Stage.ready();
  world.kubernetes.silenceWatches();
  world.patch('cluster', change);
  world.wipe(2);
  await world.untilTimeline(1, 'the loss is seen', (timeline) => stateOf(timeline, 2) === 'Lost');
  await world.untilCluster('the cluster shows it', (cluster) => !isReady(cluster));
  await world.pass(60);
  expect(world.pulls()).toEqual([]);
});
