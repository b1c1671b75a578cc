import { test } from 'vitest';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { conditionOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('the figures of a cluster follow its timelines, whenever the next scan may be', async () => {
  const world = await Stage.ready(
    {},
    { inventory: { interval: '1h', verifyInterval: '1h' }, recovery: { mode: 'Disabled' } },
  );
  world.wipe(2);
  world.annotate(1, { 'safekeeper.dev/reconcile-at': 'now' });
  const isTold = (cluster: SafekeeperCluster) =>
    conditionOf(cluster, 'Ready')?.reason === 'ReplicaLost' && cluster.status?.timelines?.degraded === 1;
  await world.untilCluster('the loss is told', isTold);
});
