import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { SafekeeperCluster } from '../../src/api/resources.ts';
import { TENANT } from '../agent/test-agent.ts';
import { conditionOf, isReady, place, reasonsOf, TestWorld, timelineId } from './test-operator.ts';

const modeOf = (timelines: string) => ({ inventory: { timelines, verifyInterval: '10s' } });
const isAlarm = (cluster: SafekeeperCluster) => reasonsOf(cluster) === 'AllReplicasLost/-/AllReplicasLost';
const nameOf = (digit: string) => `${TENANT}/${timelineId(digit)}`;

/** All safekeepers lose these timelines, or everything, and answer again at the same moment. */
async function loseEverywhere(world: TestWorld, ...digits: string[]): Promise<void> {
  for (const { proxy } of world.safekeepers) proxy.react = () => ({ kind: 'Answer', status: 503, body: {} });
  for (const safekeeper of world.safekeepers) {
    await safekeeper.stop();
    for (const digit of digits) rmSync(join(safekeeper.dataDirectory, TENANT, timelineId(digit)), { recursive: true });
    if (digits.length === 0) safekeeper.wipe();
    await safekeeper.start();
  }
  for (const { proxy } of world.safekeepers) proxy.react = () => undefined;
}

/** Collects everything that the cluster's status says meanwhile. */
async function verdictsDuring(world: TestWorld, seconds: number): Promise<string[]> {
  const verdicts = new Set<string>();
  for (let passed = 0; passed < seconds; passed++) {
    verdicts.add((await world.cluster()).status?.state ?? '');
    await world.pass(1);
  }
  return [...verdicts];
}

test.each(['UnderReplicated', 'None'])(
  'with timelines: %s the loss of every replica at once is an alarm',
  async (timelines) => {
    await using world = await TestWorld.start(3, place(2));
    await world.createCluster(modeOf(timelines));
    world.startOperator();
    await world.untilCluster('Ready', isReady);
    await loseEverywhere(world);
    const alarmed = await world.untilCluster(
      'both are told',
      (cluster) => isAlarm(cluster) && cluster.status?.timelines?.blocked === 2,
    );
    expect(alarmed.status?.timelines).toMatchObject({ total: 2, redundant: 0, degraded: 2 });
    expect(alarmed.status?.maintenance).toMatchObject({ allowed: false, holding: 2 });
    expect(conditionOf(alarmed, 'QuorumIntact')).toMatchObject({ status: 'False' });
    expect(await world.timelines()).toHaveLength(timelines === 'None' ? 0 : 2);
    expect(world.pulls()).toEqual([]);
    if (timelines !== 'None') return;
    // Objects go with their cluster by Kubernetes' garbage collector, those in memory by the operator.
    await world.deleteCluster();
    await world.createCluster(modeOf(timelines));
    await world.untilCluster('accepted', isReady);
  },
);

test('a deleted timeline is no alarm, and costs a request to each member', async () => {
  await using world = await TestWorld.start(3, place(3));
  await world.createCluster(modeOf('UnderReplicated'));
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  const path = `/v1/tenant/${TENANT}/timeline/${timelineId('2')}`;
  // All at once, like a storage controller that is faster than the operator's scans.
  for (const { proxy } of world.safekeepers) proxy.react = () => ({ kind: 'Delay', delayMs: 300 });
  await Promise.all(world.safekeepers.map(({ url }) => fetch(`${url}${path}?only_local=true`, { method: 'DELETE' })));
  for (const { proxy } of world.safekeepers) {
    proxy.requests.length = 0;
    proxy.react = () => undefined;
  }
  await world.untilCluster('it is gone', ({ status }) => status?.timelines?.total === 2);
  expect(await verdictsDuring(world, 40)).toEqual(['AllReplicasPresent']);
  expect(await world.timelines()).toEqual([]);
  const asked = [1, 2, 3].map((id) => world.askedFor(id, new RegExp(`GET ${path}`)));
  // A periodic check may have met it before the scan.
  expect(Math.max(...asked)).toBeLessThanOrEqual(3);
});

test('with timelines: None the next operator knows of lost timelines, until they are back', async () => {
  await using world = await TestWorld.start(3, place(2));
  await world.createCluster(modeOf('None'));
  const first = world.startOperator();
  await world.untilCluster('Ready', isReady);
  await loseEverywhere(world, '2');
  const alarmed = await world.untilCluster('alarm', isAlarm);
  expect(alarmed.status?.missing).toEqual({ count: 1, names: [nameOf('2')] });
  await first.stop();
  world.startOperator();
  expect(await verdictsDuring(world, 40)).not.toContain('AllReplicasPresent');
  await world.untilCluster('the same alarm', isAlarm);
  for (const safekeeper of world.safekeepers) {
    await safekeeper.stop();
    await place(2)(safekeeper.dataDirectory);
    await safekeeper.start();
  }
  await world.untilCluster('back', (cluster) => isReady(cluster) && cluster.status?.missing === undefined);
});

test.each(['UnderReplicated', 'None'])(
  'with timelines: %s a loss of everything while no operator runs is an alarm until the cluster is created again',
  async (timelines) => {
    await using world = await TestWorld.start(3, place(2));
    await world.createCluster(modeOf(timelines));
    const first = world.startOperator();
    await world.untilCluster('Ready', isReady);
    await first.stop();
    await loseEverywhere(world);
    const second = world.startOperator();
    const alarmed = await world.untilCluster('alarm', isAlarm);
    expect(alarmed.status).toMatchObject({
      timelines: { total: 2, redundant: 0, degraded: 2 },
      maintenance: { allowed: false },
    });
    await second.stop();
    world.startOperator();
    expect(await verdictsDuring(world, 20)).toEqual(['AllReplicasLost']);
    await world.deleteCluster();
    await world.createCluster(modeOf(timelines));
    await world.untilCluster('accepted', isReady);
  },
);
