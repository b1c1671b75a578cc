import { expect, test } from 'vitest';
import { Stage } from '../../support/controllers/stage.ts';

test.each(['UnderReplicated', 'None'])(
  '%s: missing WAL files are noticed without an object, too',
  async (timelines) => {
    const world = await Stage.ready({ timelines: 2 }, { inventory: { verifyInterval: '10s', timelines } });
    world.damage(1, 2);
    const cluster = await world.untilCluster('degraded', ({ status }) => status?.timelines?.degraded === 1);
    expect(cluster.status?.conditions).toContainEqual(expect.objectContaining({ reason: 'ReplicaDamaged' }));
    expect(world.timelines()).toHaveLength(timelines === 'None' ? 0 : 1);
  },
);
