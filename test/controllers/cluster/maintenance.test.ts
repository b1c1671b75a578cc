import { expect, test } from 'vitest';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { NAMESPACE } from '../../simulation/machine/kubernetes.ts';
import { isReady } from '../../support/controllers/conditions.ts';
import { createPods, LABELS } from '../../support/controllers/pods.ts';
import { Stage } from '../../support/controllers/stage.ts';

test.each(['All', 'UnderReplicated', 'None'])(
  'with timelines: %s no safekeeper may be stopped while another one is away',
  async (timelines) => {
    const world = new Stage({ timelines: 2 });
    world.createCluster({ inventory: { timelines } });
    world.startOperator();
    const mayGoOn = (skc: SafekeeperCluster) => isReady(skc) && skc.status?.maintenance?.allowed === true;
    await world.untilCluster('it may go on', mayGoOn);
    world.stop(3);
    const isAway = ({ status }: SafekeeperCluster) => status?.safekeepers?.[2]?.reachable === false;
    const held = { allowed: false, holding: 2 };
    const { status } = await world.untilCluster('one is away', isAway);
    expect(status?.maintenance).toMatchObject(held);
    await world.untilCluster('counted', (skc) => skc.status?.timelines?.degraded === 2);
    expect(world.cluster().status?.message).toContain('0 of 2 timelines have all their replicas');
    // For the alert: no timeline may have an object that says so.

    const silent = `safekeeper_operator_clusters{namespace="${NAMESPACE}",cluster="main",reason="ReplicaUnreachable"} 1`;
    await world.pass(1);
    expect(await world.operator.metrics()).toContain(silent);

    // The next operator never sees a list of that one.
    await world.stopOperator();
    world.patch('cluster', { spec: { recovery: { unknownTimeout: '1m' } } });
    world.startOperator();
    const isSeen = ({ metadata, status }: SafekeeperCluster) => status?.observedGeneration === metadata.generation;
    expect((await world.untilCluster('seen', isSeen)).status?.maintenance).toMatchObject(held);
    world.start(3);
    await world.untilCluster('it may go on again', mayGoOn);
  },
);

test('a pod that has not reported its id may have replicas of all timelines', async () => {
  const world = new Stage({ timelines: 2 });
  createPods(world);
  world.stop(3);
  const pods = { selector: { matchLabels: LABELS } };
  world.createCluster({
    discovery: { pods },
    inventory: { timelines: 'UnderReplicated' },
  });
  world.startOperator();
  const { status } = await world.untilCluster('seen', (skc) => skc.status?.maintenance !== undefined);
  expect(status?.maintenance).toMatchObject({ allowed: false, holding: 2 });
});

test('empty safekeepers do not prove that a cluster has no timeline while another one is away', async () => {
  const world = new Stage({ timelines: 0 });
  world.stop(3);
  world.createCluster();
  world.startOperator();
  const answersOf = ({ status }: SafekeeperCluster) =>
    ['Available', 'QuorumIntact'].map((type) => status?.conditions?.find((each) => each.type === type)?.status);
  const isRead = ({ status }: SafekeeperCluster) => status?.safekeepers?.[0]?.timelines === 0;
  expect(answersOf(await world.untilCluster('two are read', isRead))).toEqual(['Unknown', 'Unknown']);
  world.start(3);
  expect(answersOf(await world.untilCluster('all are read', isReady))).toEqual(['True', 'True']);
});
