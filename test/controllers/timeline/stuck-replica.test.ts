import { expect, test } from 'vitest';
import type { Reaction } from '../../simulation/machine/proxy.ts';
import { isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const STATUS = /^GET \/v1\/tenant\/\w+\/timeline\/\w+$/;

/** Its status after a compute has written 100 MiB, and still streams. */
function asAhead(body: string): string {
  return body
    .replace('"walreceivers":[]', '"walreceivers":[{"conn_id":7,"status":"Streaming"}]')
    .replace(/"(flush|commit)_lsn":"0\/\w+"/g, '"$1_lsn":"0/B000000"');
}

/** Changes the statuses that these safekeepers report. */
function putAhead(world: Stage, ids: readonly number[]): void {
  for (const id of ids) {
    world.proxy(id).react = ({ method, path }): Reaction | undefined =>
      STATUS.test(`${method} ${path}`) ? { kind: 'Rewrite', rewrite: asAhead } : undefined;
  }
}

test('a safekeeper that answers but takes no WAL is reported, until it goes on', async () => {
  const world = await Stage.ready({}, { inventory: { verifyInterval: '10s' }, recovery: { unknownTimeout: '5s' } });
  putAhead(world, [1, 3]);
  const stuck = await world.untilTimeline(1, 'reported', (skt) => reasonsOf(skt) === 'ReplicaStuck/-/ReplicaStuck');
  expect(stuck.status?.message).toContain('Safekeeper 2 responds, but has accepted no WAL for');
  const cluster = await world.untilCluster('its cluster says so', ({ status }) => status?.timelines?.blocked === 1);
  // Without another one commits would stop.
  expect(cluster.status?.maintenance).toMatchObject({ allowed: false, holding: 1 });
  putAhead(world, [2]);
  await world.untilTimelines('Ready again', 1, isReady);
  expect(world.pulls()).toEqual([]);
});

test('the cluster reports it when timelines have no objects', async () => {
  const world = new Stage();
  const inventory = { timelines: 'None', verifyInterval: '10s' };
  world.createCluster({ inventory, recovery: { unknownTimeout: '30s' } });
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  putAhead(world, [1, 3]);
  await world.untilCluster('reported', (skc) => reasonsOf(skc) === 'ReplicaStuck/-/ReplicaStuck');
  putAhead(world, [2]);
  await world.untilCluster('Ready again', isReady);
  expect(world.timelines()).toEqual([]);
});
