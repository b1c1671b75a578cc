import { expect, test } from 'vitest';
import type { SafekeeperCluster } from '../../src/api/resources.ts';
import { createPod, LABELS, PodNetwork } from './pod-network.ts';
import { isReady, place, TestWorld } from './test-operator.ts';

test.each(['All', 'UnderReplicated', 'None'])(
  'with timelines: %s no safekeeper may be stopped while another one is away',
  async (timelines) => {
    await using world = await TestWorld.start(3, place(2));
    await world.createCluster({ inventory: { timelines } });
    const first = world.startOperator();
    const mayGoOn = (skc: SafekeeperCluster) => isReady(skc) && skc.status?.maintenance?.allowed === true;
    await world.untilCluster('it may go on', mayGoOn);
    await world.safekeeper(3).stop();
    const isAway = ({ status }: SafekeeperCluster) => status?.safekeepers?.[2]?.reachable === false;
    const held = { allowed: false, holding: 2 };
    const { status } = await world.untilCluster('one is away', isAway);
    expect(status?.maintenance).toMatchObject(held);
    await world.untilCluster('counted', (skc) => skc.status?.timelines?.degraded === 2);
    expect((await world.cluster()).status?.message).toContain('0 of 2 timelines have all their replicas');
    // For the alert: no timeline may have an object that says so.
    const metrics = () => world.registry.metrics();
    const silent = `safekeeper_operator_clusters{namespace="${world.api.namespace}",cluster="main",reason="ReplicaUnreachable"} 1`;
    await expect.poll(metrics).toContain(silent);

    // The next operator never sees a list of that one.
    await first.stop();
    await world.patch('cluster', { spec: { recovery: { unknownTimeout: '1m' } } });
    world.startOperator();
    const isSeen = ({ metadata, status }: SafekeeperCluster) => status?.observedGeneration === metadata.generation;
    expect((await world.untilCluster('seen', isSeen)).status?.maintenance).toMatchObject(held);
    await world.safekeeper(3).start();
    await world.untilCluster('it may go on again', mayGoOn);
  },
);

test('a pod that has not reported its id may have replicas of all timelines', async () => {
  const network = new PodNetwork();
  await using world = await TestWorld.start(3, place(2), { http: network.openHttp({}) });
  for (const { id, proxy } of world.safekeepers) {
    network.route(`10.0.0.${id}`, proxy.url);
    await createPod(world, `sk-${id}`, `10.0.0.${id}`);
  }
  await world.safekeeper(3).stop();
  const pods = { selector: { matchLabels: LABELS } };
  await world.createCluster({
    safekeepers: undefined,
    discovery: { pods },
    inventory: { timelines: 'UnderReplicated' },
  });
  world.startOperator({ openHttp: network.openHttp });
  const { status } = await world.untilCluster('seen', (skc) => skc.status?.maintenance !== undefined);
  expect(status?.maintenance).toMatchObject({ allowed: false, holding: 2 });
});
