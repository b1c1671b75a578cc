import { expect, test } from 'vitest';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { STORAGE_CONTROLLER_URL } from '../../simulation/neon/storage-controller.ts';
import { TENANT_ID, timelineId } from '../../simulation/neon/timeline.ts';
import { conditionOf, isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const SPEC = { storageController: { url: STORAGE_CONTROLLER_URL } };

/** Gives the storage controller the lists that only some distributions have: timelines by safekeeper. */
function name(world: Stage, lists: Readonly<Record<string, readonly number[]>>): void {
  world.controller.react = ({ path }) => {
    const safekeeper = /^\/control\/v1\/safekeeper\/(\d+)\/timelines$/.exec(path)?.[1] ?? '';
    const timelines = (lists[safekeeper] ?? []).map((number) => ({
      tenant_id: TENANT_ID,
      timeline_id: timelineId(number),
      peers: [1, 2, 18_446_744_073_709_551_615n].map(String),
    }));
    return { kind: 'Answer', status: 200, body: { timelines, safekeeper_peers: [] } };
  };
}

test('a timeline that the storage controller does not name is not restored; the others are', async () => {
  const world = new Stage({ timelines: 2 });
  name(world, { 1: [1, 2], 2: [1, 2], 3: [1, 2] });
  world.createCluster(SPEC);
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  name(world, { 1: [1, 2], 2: [2], 3: [1, 2] });
  world.wipe(2);
  const deleted = 'TimelineDeleted/-/TimelineDeleted';
  const blocked = await world.untilTimeline(1, 'it is not restored', (skt) => reasonsOf(skt) === deleted);
  expect(blocked.status?.message).toContain('does not list this timeline for safekeeper 2');
  await world.untilTimeline(2, 'it is restored', ({ status }) => status?.history?.length === 1);
  await world.pass(40);
  expect(world.pulls().map(({ timeline_id }) => timeline_id)).toEqual([timelineId(2)]);
  expect(stateOf(world.timeline(1), 2)).toBe('Lost');
  expect(world.cluster().status?.maintenance?.allowed).toBe(false);
  name(world, { 1: [1, 2], 2: [1, 2], 3: [1, 2] });
  await world.untilTimelines('named again, restored', 2, isReady);
});

test.each([
  ['an error', { status: 500, body: '{"msg":"no leader"}' }],
  ['an empty answer', { status: 200, body: '' }],
  ['half a list', { status: 200, body: '{"timelines": [{"tenant_id": "' }],
  ['a list with something else in it', { status: 200, body: '{"timelines": [{"tenant_id": "x"}]}' }],
  ['no list', { status: 200, body: '{}' }],
  ['not found', { status: 404, body: 'Not Found' }],
])('%s of the storage controller is no "no" and no "yes": nothing is restored until it answers', async (_, answer) => {
  const world = new Stage();
  world.controller.react = () => ({ kind: 'Answer', ...answer });
  world.createCluster(SPEC);
  world.startOperator();
  await world.untilTimelines('Ready all the same', 1, isReady);
  world.wipe(2);
  const waits = 'ReplicaLost/WaitingForWitnesses/-';
  const waiting = await world.untilTimeline(1, 'it waits', (skt) => reasonsOf(skt) === waits);
  expect(waiting.status?.message).toContain('Waiting for the storage controller');
  expect(world.pulls()).toEqual([]);
  name(world, { 1: [1], 2: [1], 3: [1] });
  await world.untilTimelines('restored', 1, isReady);
  expect(world.pulls()).toHaveLength(1);
});

test('one that does not answer is reported before any replica is lost', async () => {
  const world = new Stage();
  world.createCluster({ storageController: { url: 'http://nowhere.invalid' } });
  world.startOperator();
  const warned = await world.untilCluster('warned', (skc) => conditionOf(skc, 'StorageControllerSilent') !== undefined);
  expect(isReady(warned)).toBe(true);
  expect(conditionOf(warned, 'StorageControllerSilent')?.message).toContain('connection reset');
  world.patch('cluster', { spec: SPEC });
  await world.untilCluster('solved', (skc) => conditionOf(skc, 'StorageControllerSilent') === undefined);
});

test('a timeline that it names and no safekeeper has is found and reported', async () => {
  const world = new Stage();
  // The simulated world has no such timeline.
  world.waive('AllReplicasLost though no data is lost');
  name(world, { 1: [1, 7], 2: [1, 7], 3: [1, 7] });
  world.createCluster(SPEC);
  world.startOperator();
  await world.untilTimeline(1, 'Ready', isReady);
  expect(world.timelines().length).toBe(1);
  const alarm = await world.untilTimeline(7, 'found', (skt) => reasonsOf(skt).startsWith('AllReplicasLost/'));
  expect(alarm.metadata.ownerReferences).toMatchObject([{ kind: 'SafekeeperCluster' }]);
});

test('one without lists is asked about each lost replica, and one that its tenant lacks is not restored', async () => {
  const world = await Stage.ready(
    { safekeepers: 4, timelines: 3, generations: 'Everywhere', storageController: true },
    SPEC,
  );
  const place = (number: number, members: number[]) => (world.truth(number).membership = { generation: 1, members });
  expect(world.controller.asked(/locate/)).toEqual([]);
  // Its deletion has begun: it can still be located.
  const left = [1, 3].map((number) => ({ tenant_id: TENANT_ID, timeline_id: timelineId(number) }));
  world.controller.react = onRequest(/timeline_and_offloaded$/, {
    kind: 'Answer',
    status: 200,
    body: { timelines: left, offloaded: [] },
  });
  place(3, [1, 3, 4]);
  world.wipe(2);
  await world.untilTimeline(1, 'it is restored', ({ status }) => status?.history?.length === 1);
  const deleted = await world.untilTimeline(2, 'it is not', (skt) => reasonsOf(skt).startsWith('TimelineDeleted/'));
  expect(deleted.status?.message).toContain('the tenant does not have this timeline any more');
  const moved = await world.untilTimeline(3, 'nor is it', (skt) => reasonsOf(skt).startsWith('GenerationConflict/'));
  expect(moved.status?.message).toContain('assigns this timeline to safekeepers 1, 3, 4');
  // Excluded is not deleted: it has moved back.
  place(3, [1, 2, 3]);
  await world.untilTimeline(3, 'it is back', isReady);
  expect(world.pulls().map(({ timeline_id }) => timeline_id)).toEqual([timelineId(1), timelineId(3)]);
});
