import { expect, test } from 'vitest';
import { TIMELINE_RESOURCE } from '../../../src/api/names.ts';
import type { SafekeeperTimeline } from '../../../src/api/resources.ts';
import { REFUSING_URL } from '../../support/refusing-url.ts';
import { conditionOf, isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { place, TestWorld } from '../../support/controllers/test-operator.ts';
import { patchStatus } from '../../support/kube/patch-status.ts';

const never = new AbortController().signal;

const becomes = (reasons: string) => (timeline: SafekeeperTimeline) => reasonsOf(timeline) === reasons;

test('problems of an object are reported in its status', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createTimeline('1');
  world.startOperator();
  await world.untilTimeline('1', 'no cluster', becomes('ClusterNotFound/-/ClusterNotFound'));
  await world.createCluster();
  await world.untilTimeline('1', 'a cluster', isReady);

  const { metadata, ...rest } = await world.timeline('1');
  // Timestamps have whole seconds, and among equals the lower name counts as older.
  const double = {
    ...rest,
    status: undefined,
    metadata: { name: `${metadata.name}-again`, namespace: metadata.namespace },
  };
  await world.client.create(
    TIMELINE_RESOURCE,
    double as unknown as typeof rest & { metadata: typeof metadata },
    AbortSignal.timeout(60_000),
  );
  const isDouble = (timeline: { metadata: { name: string } }) => timeline.metadata.name.endsWith('-again');
  const duplicate = await world.untilTimeline(
    '1',
    'duplicate',
    (skt) => isDouble(skt) && reasonsOf(skt) === 'Duplicate/-/Duplicate',
  );
  expect(duplicate.status?.message).toContain(`${metadata.name} already manages`);
  expect(isReady((await world.timelines()).find((timeline) => !isDouble(timeline))!)).toBe(true);
  // When the older object is being deleted the other one replaces it at once, whatever finalizers it has.
  await world.patch('1', { metadata: { finalizers: ['example.dev/slow'] } });
  await world.deleteTimeline('1');
  await world.untilTimeline('1', 'the duplicate is Ready', (timeline) => isDouble(timeline) && isReady(timeline));
  const stuck = (await world.timelines()).find((timeline) => !isDouble(timeline));
  expect(stuck?.metadata.deletionTimestamp).toBeDefined();
  await world.client.mergePatch(
    TIMELINE_RESOURCE,
    metadata,
    { metadata: { finalizers: null } },
    AbortSignal.timeout(60_000),
  );
  await world.untilTimelines('only the duplicate is there', 1, isDouble);

  // An older definition may have admitted it.
  await world.patch('cluster', { metadata: { annotations: { 'safekeeper.dev/paused-until': 'tomorrow' } } });
  const cluster = await world.untilCluster('paused', (skc) => conditionOf(skc, 'Paused')?.status === 'True');
  expect(conditionOf(cluster, 'Paused')?.message).toContain('must be an RFC 3339 time');
});

test('the API server refuses a malformed object and names the field', async () => {
  await using world = await TestWorld.start(0, place(0));
  await expect(world.createTimeline('1', { tenantId: 'ABC' })).rejects.toThrow(/spec\.tenantId: Invalid value/);
  await expect(world.createCluster({ safekeepers: [{ id: 1, url: 'sk-1' }] })).rejects.toThrow(
    /spec\.safekeepers\[0\]\.url/,
  );
  await expect(
    world.createCluster({ safekeepers: [{ id: 1, url: 'http://sk-1' }], recovery: { gracePeriod: '1s' } }),
  ).rejects.toThrow(/spec\.recovery\.gracePeriod.*from 15s/s);
});

test('a condition that somebody else adds stays, and makes no writes', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster({ inventory: { verifyInterval: '10s' } });
  world.startOperator();
  const [timeline] = await world.untilTimelines('Ready', 1, isReady);
  await world.untilCluster('Ready', isReady);
  const theirs = {
    type: 'BackedUp',
    status: 'True',
    reason: 'Nightly',
    message: '',
    lastTransitionTime: '2026-01-01T00:00:00Z',
  } as const;
  const conditions = [...(timeline?.status?.conditions ?? []), theirs];
  await patchStatus(world.client, TIMELINE_RESOURCE, timeline!.metadata, { status: { conditions } }, never);
  await world.settles();
  expect(conditionOf(await world.timeline('1'), 'BackedUp')).toMatchObject({ reason: 'Nightly' });
});

test('a new object is not taken for a healthy one before anybody has looked at it', async () => {
  await using world = await TestWorld.start(0, async () => undefined);
  await world.createCluster({ safekeepers: [{ id: 1, url: REFUSING_URL }] });
  await world.createTimeline('1');
  expect((await world.cluster()).status).toEqual({ observedGeneration: -1 });
  expect((await world.timeline('1')).status).toEqual({ observedGeneration: -1 });
});
