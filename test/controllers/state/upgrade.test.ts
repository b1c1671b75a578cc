import { expect, test } from 'vitest';
import type { SafekeeperTimelineStatus } from '../../../src/api/timeline-status.ts';
import { prefixOf } from '../../simulation/neon/log.ts';
import { expectFence } from '../../support/domain/fences.ts';
import { readJsonFixture } from '../../support/fixtures.ts';
import { isReady } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

/**
 * Statuses as versions without `status.fence` left them when they were stopped in the middle of a third attempt to restore
 * safekeeper 2. They had announced a fence that was never raised, or had none.
 */
test.each(['fenced-by-terms', 'fenced-by-grace'])('an upgrade in the middle of a recovery: %s', async (name) => {
  const before = readJsonFixture('stored-statuses', `${name}.json`) as SafekeeperTimelineStatus;
  const world = new Stage();
  // As far as the stored replicas: 0/4800030.
  const log = (world.truth(1).acknowledged = prefixOf(world.replica(1).log, 897));
  // `WhenIdle` was the default of those versions, which their objects hold.
  world.createCluster({ recovery: { fencing: 'WhenIdle' } });
  world.createTimeline(1);
  world.patch(1, { status: before });
  for (const { safekeeperId, term = 1 } of before.replicas ?? [])
    Object.assign(world.replica(safekeeperId), { term: Number(term), log, commit: log.end });
  const compute = await world.startCompute(1);
  // Or it would create the replica again.
  compute.cutOffFrom = [2];
  world.wipe(2);
  world.startOperator();
  const { status } = await world.untilTimeline(1, 'healed', isReady);
  expect(status?.history).toMatchObject([{ outcome: 'Recovered', fencing: 'ByTerms' }, ...(before.history ?? [])]);
  expect(status?.recovery).toBeUndefined();
  expectFence(BigInt(status?.fencedTerm ?? 0), world.neon.time.wallMs);
  expect([world.pulls().length, compute.elections]).toEqual([1, 2]);
});
