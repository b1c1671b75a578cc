import { expect, test } from 'vitest';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { TENANT_ID, timelineId } from '../../simulation/neon/timeline.ts';
import { conditionOf, isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const modeOf = (timelines: string) => ({ inventory: { timelines, verifyInterval: '10s' } });
const isAlarm = (cluster: SafekeeperCluster) => reasonsOf(cluster) === 'AllReplicasLost/-/AllReplicasLost';

/** Collects everything that the cluster's status says meanwhile. */
async function verdictsDuring(world: Stage, seconds: number): Promise<string[]> {
  const verdicts = new Set<string>();
  for (let passed = 0; passed < seconds; passed++) {
    verdicts.add(world.cluster().status?.state ?? '');
    await world.pass(1);
  }
  return [...verdicts];
}

test.each(['UnderReplicated', 'None'])(
  'with timelines: %s the loss of every replica at once is an alarm',
  async (timelines) => {
    const world = await Stage.ready({ timelines: 2 }, modeOf(timelines));
    world.wipe(1, 2, 3);
    const alarmed = await world.untilCluster(
      'both are told',
      (cluster) => isAlarm(cluster) && cluster.status?.timelines?.blocked === 2,
    );
    expect(alarmed.status?.timelines).toMatchObject({ total: 2, redundant: 0, degraded: 2 });
    expect(alarmed.status?.maintenance).toMatchObject({ allowed: false, holding: 2 });
    expect(conditionOf(alarmed, 'QuorumIntact')).toMatchObject({ status: 'False' });
    expect(world.timelines()).toHaveLength(timelines === 'None' ? 0 : 2);
    expect(world.pulls()).toEqual([]);
    if (timelines !== 'None') return;
    // Objects go with their cluster by Kubernetes' garbage collector, those in memory by the operator.
    world.deleteCluster();
    world.createCluster(modeOf(timelines));
    await world.untilCluster('accepted', isReady);
  },
);

test('a deleted timeline is no alarm, and costs a request to each member', async () => {
  const world = await Stage.ready({ timelines: 3 }, modeOf('UnderReplicated'));
  const path = `/v1/tenant/${TENANT_ID}/timeline/${timelineId(2)}`;
  world.neon.deleteTimeline(world.truth(2));
  for (const proxy of world.proxies) proxy.requests.length = 0;
  await world.untilCluster('it is gone', ({ status }) => status?.timelines?.total === 2);
  expect(await verdictsDuring(world, 40)).toEqual(['AllReplicasPresent']);
  expect(world.timelines()).toEqual([]);
  const asked = [1, 2, 3].map((id) => world.askedFor(id, new RegExp(`GET ${path}`)));
  // A periodic check may have met it before the scan.
  expect(Math.max(...asked)).toBeLessThanOrEqual(3);
});

test('with timelines: None the next operator knows of lost timelines, until they are back', async () => {
  const world = await Stage.ready({ timelines: 2 }, modeOf('None'));
  const [whole] = [1, 2, 3].map((id) => world.exchange(id, 2, undefined));
  const alarmed = await world.untilCluster('alarm', isAlarm);
  expect(alarmed.status?.missing).toEqual({ count: 1, names: [`${TENANT_ID}/${timelineId(2)}`] });
  await world.stopOperator();
  world.startOperator();
  expect(await verdictsDuring(world, 40)).not.toContain('AllReplicasPresent');
  await world.untilCluster('the same alarm', isAlarm);
  for (const id of [1, 2, 3]) world.exchange(id, 2, whole);
  await world.untilCluster('back', (cluster) => isReady(cluster) && cluster.status?.missing === undefined);
});

test.each(['UnderReplicated', 'None'])(
  'with timelines: %s a loss of everything while no operator runs is an alarm until the cluster is created again',
  async (timelines) => {
    const world = await Stage.ready({ timelines: 2 }, modeOf(timelines));
    await world.stopOperator();
    world.wipe(1, 2, 3);
    world.startOperator();
    const alarmed = await world.untilCluster('alarm', isAlarm);
    expect(alarmed.status).toMatchObject({
      timelines: { total: 2, redundant: 0, degraded: 2 },
      maintenance: { allowed: false },
    });
    await world.stopOperator();
    world.startOperator();
    expect(await verdictsDuring(world, 20)).toEqual(['AllReplicasLost']);
    world.deleteCluster();
    world.createCluster(modeOf(timelines));
    await world.untilCluster('accepted', isReady);
  },
);
