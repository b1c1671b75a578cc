import { expect, test } from 'vitest';
import type { SafekeeperTimeline } from '../../../src/api/resources.ts';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { TENANT_ID, timelineId } from '../../simulation/neon/timeline.ts';
import { expectFence } from '../../support/domain/fences.ts';
import { isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const FAILURE = { kind: 'Answer', status: 500, body: { msg: 'No space left on device (os error 28)' } } as const;

/** Every member has a connected compute, and `failingPulls` pulls to safekeeper 3 will fail. */
async function underLoad(failingPulls: number, spec = {}) {
  // With generations a compute does not create a lost replica again.
  const world = await Stage.ready({ generations: 'Everywhere' }, spec);
  world.proxy(3).react = onRequest(/pull_timeline/, FAILURE, failingPulls);
  const compute = await world.startCompute(1);
  return { world, restarts: () => compute.elections - 1 };
}

const failures = ({ status }: SafekeeperTimeline) =>
  (status?.history ?? []).filter(({ outcome }) => outcome === 'Failed').length;

test('idle: all witnesses and the replica have one term afterwards, from one donor, without a configuration', async () => {
  const world = await Stage.ready();
  world.wipe(2);
  const healed = await world.untilTimeline(1, 'healed', ({ status }) => status?.history?.length === 1);
  expect(healed.status?.history?.[0]).toMatchObject({ fencing: 'ByTerms', outcome: 'Recovered' });
  const fence = BigInt(healed.status?.fencedTerm ?? 0);
  expectFence(fence, world.neon.time.wallMs);
  for (const id of [1, 2, 3]) expect(BigInt(world.replica(id).term)).toBe(fence);
  const donor = healed.status?.history?.[0]?.donor ?? 0;
  expect(world.pulls()).toEqual([{ tenant_id: TENANT_ID, timeline_id: timelineId(1), http_hosts: [world.url(donor)] }]);
});

test('a connected compute is restarted once, though five pulls fail and the operator is restarted', async () => {
  const { world, restarts } = await underLoad(5);
  world.wipe(3);
  await world.untilTimeline(1, 'two pulls failed', (timeline) => failures(timeline) >= 2);
  expect(await world.operator.metrics()).toContain('safekeeper_operator_fence_elections_total 1\n');
  await world.stopOperator();
  world.startOperator();
  const healed = await world.untilTimeline(1, 'healed', isReady);
  expect(world.pulls()).toHaveLength(6);
  expect(failures(healed)).toBe(5);
  expect(restarts()).toBe(1);
});

test.each<[string, (world: Stage) => void]>([
  ['the recipient was restarted', (world) => world.start(3)],
  ['the fence could not be stored', (world) => world.patch(1, { status: { fence: null } })],
])('a new fence is needed when %s', async (_, change) => {
  const { world, restarts } = await underLoad(3);
  world.wipe(3);
  const before = await world.untilTimeline(1, 'three pulls failed', (timeline) => failures(timeline) === 3);
  await world.stopOperator();
  change(world);
  world.startOperator();
  const healed = await world.untilTimeline(1, 'healed', isReady);
  expect(restarts()).toBe(2);
  expect(BigInt(healed.status?.fencedTerm ?? 0)).toBeGreaterThan(BigInt(before.status?.fencedTerm ?? 0));
});

test('Never: waits for a connected compute, and the status says so', async () => {
  const { world, restarts } = await underLoad(0, { recovery: { fencing: 'Never' } });
  world.wipe(3);
  const waiting = await world.untilTimeline(1, 'it waits', (it) => reasonsOf(it) === 'ReplicaLost/WaitingForCompute/-');
  expect(waiting.status?.message).toContain('walproposer');
  await world.pass(60);
  expect([world.pulls(), restarts()]).toEqual([[], 0]);
  world.truth(1).compute = undefined;
  await world.untilTimeline(1, 'healed', isReady);
});

test("sends the members' configuration only with generations, and dials peers at peerUrl", async () => {
  const world = new Stage({ generations: 'Everywhere' });
  const safekeepers = world.addresses.map(({ id, url }) => ({ id, url, peerUrl: world.route(`peer-${id}`, id) }));
  world.createCluster({ safekeepers });
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  world.wipe(2);
  const healed = await world.untilTimeline(1, 'healed', ({ status }) => status?.history?.length === 1);
  const donor = healed.status?.history?.[0]?.donor;
  const [pull] = world.pulls();
  expect(pull?.http_hosts).toEqual([safekeepers.find(({ id }) => id === donor)?.peerUrl]);
  expect(pull?.mconf).toMatchObject({
    members: [1, 2, 3].map((id) => ({ id, host: `sk${id}.invalid`, pg_port: 5454 })),
  });
  expect(stateOf(healed, 2)).toBe('Present');
});

test('gives up a plan whose fence cannot be completed, and does not raise terms endlessly', async () => {
  const world = new Stage();
  world.proxy(3).react = onRequest(/term_bump/, {
    kind: 'Answer',
    status: 500,
    body: { msg: 'disk is read-only' },
  });
  world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  world.wipe(2);
  await world.untilTimeline(1, 'discarded', ({ status }) => status?.history?.[0]?.outcome === 'Cancelled');
  await world.pass(25);
  // Attempts after 5 s, 10 s and 20 s.
  expect(world.askedFor(1, /term_bump/)).toBeLessThanOrEqual(4);
  expect(world.pulls()).toEqual([]);
  world.proxy(3).react = () => undefined;
  await world.untilTimeline(1, 'healed', isReady);
});
