import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { TENANT } from '../../support/agent/test-agent.ts';
import { isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { place, TestWorld, timelineId } from '../../support/controllers/test-operator.ts';

/** A file that safekeeper 1 needs, and a way to put it back. */
function loseFile(world: TestWorld, digit: string): () => void {
  const directory = join(world.safekeeper(1).dataDirectory, TENANT, timelineId(digit));
  const path = join(directory, readdirSync(directory).find((name) => name.endsWith('.partial'))!);
  const bytes = readFileSync(path);
  rmSync(path);
  return () => writeFileSync(path, bytes);
}

test('a safekeeper that answers without its WAL files is reported, also by the next operator, until it has them again', async () => {
  await using world = await TestWorld.start(3, place(2));
  await world.createCluster({ inventory: { verifyInterval: '10s' } });
  const operator = world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  const restore = loseFile(world, '1');
  const damaged = await world.untilTimeline('1', 'damaged', (skt) => stateOf(skt, 1) === 'Damaged');
  expect(reasonsOf(damaged)).toBe('ReplicaDamaged/-/ReplicaDamaged');
  expect(damaged.status).toMatchObject({ redundancy: '2/3' });
  expect(damaged.status?.message).toMatch(/Safekeeper 1: .*missing.* 0000/);
  const cluster = await world.untilCluster('degraded', ({ status }) => status?.timelines?.degraded === 1);
  expect(cluster.status?.conditions).toContainEqual(expect.objectContaining({ reason: 'ReplicaDamaged' }));
  await operator.stop();
  world.startOperator();
  await world.pass(60);
  expect(stateOf(await world.timeline('1'), 1)).toBe('Damaged');
  restore();
  await world.annotate('1', { 'safekeeper.dev/reconcile-at': 'restored' });
  await world.untilTimelines('whole', 2, isReady);
  expect(world.pulls()).toEqual([]);
});
