import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { onRequest, type Reaction } from '../../support/controllers/proxy.ts';
import { place, TestWorld } from '../../support/controllers/test-operator.ts';

async function readyWith(spec: Record<string, unknown> = {}): Promise<TestWorld> {
  const world = await TestWorld.start(3, place(1));
  await world.createCluster(spec);
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  return world;
}

const tempEntries = (world: TestWorld, id: number): string[] => {
  const temp = join(world.safekeeper(id).dataDirectory, 'tmp');
  return existsSync(temp) ? readdirSync(temp) : [];
};

test.each<[string, RegExp, Reaction, string]>([
  ['a donor whose stream breaks', /\/snapshot\//, { kind: 'Break', afterBytes: 5_000 }, 'donor'],
  [
    'a recipient without room in the middle',
    /pull_timeline/,
    { kind: 'Answer', status: 500, body: { msg: 'No space left on device (os error 28)' } },
    'recipient',
  ],
])(
  '%s: the attempt fails with one message, and the next one succeeds after a pause',
  async (_what, pattern, reaction, side) => {
    await using world = await readyWith();
    world.safekeeper(side === 'donor' ? 1 : 2).proxy.react = onRequest(pattern, reaction, 1);
    await world.wipe(2);
    const failed = await world.untilTimeline(
      '1',
      'it failed',
      ({ status }) => status?.recovery?.nextAttemptAt !== undefined,
    );
    expect(reasonsOf(failed)).toBe('ReplicaLost/RetryBackoff/-');
    expect(failed.status?.history).toMatchObject([
      { outcome: 'Failed', reason: 'RecoveryFailed', recipient: 2, donor: 1 },
    ]);
    expect(failed.status?.message).toMatch(/^At risk: Attempt 1 failed: .+/);
    expect(tempEntries(world, 2)).toEqual([]);
    const healed = await world.untilTimeline('1', 'healed', isReady);
    expect(healed.status?.history?.map(({ outcome }) => outcome)).toEqual(['Recovered', 'Failed']);
    expect(healed.status?.recovery).toBeUndefined();
    const reasons = await world.eventReasons();
    expect(reasons.filter((reason) => reason === 'RecoveryFailed')).toHaveLength(1);
  },
);

test('a donor that cannot copy its uploaded partial segment is named, with the way out', async () => {
  await using world = await TestWorld.start(3, place(1, 'resident_partial_uploaded'));
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  for (const { proxy } of world.safekeepers)
    proxy.react = onRequest(/\/snapshot\//, { kind: 'Break', afterBytes: 100_000 });
  await world.wipe(2);
  const failed = await world.untilTimeline(
    '1',
    'it failed',
    ({ status }) => status?.recovery?.nextAttemptAt !== undefined,
  );
  expect(failed.status?.message).toMatch(/remote storage has lost .*_sk4\.partial.*POST .*\/backup_partial_reset/);
});

test('a silent donor is given up after stallTimeout', async () => {
  await using world = await readyWith({ recovery: { stallTimeout: '5s' } });
  world.safekeeper(1).proxy.react = onRequest(/\/snapshot\//, { kind: 'Stall', afterBytes: 5_000 }, 1);
  await world.wipe(2);
  const pulling = await world.untilTimeline(
    '1',
    'bytes are shown',
    ({ status }) => (status?.recovery?.bytesDone ?? 0) > 0,
  );
  expect(pulling.status?.recovery?.bytesExpected).toBeGreaterThan(0);
  const failed = await world.untilTimeline(
    '1',
    'it failed',
    ({ status }) => status?.recovery?.nextAttemptAt !== undefined,
  );
  expect(failed.status?.message).toContain('without progress');
  await eventually('the temp directory is gone', () => tempEntries(world, 2).length === 0);
  await world.untilTimeline('1', 'healed', isReady);
});

test('an operator that stops in the middle of a pull leaves nothing on the recipient', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster();
  const operator = world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  world.safekeeper(1).proxy.react = onRequest(/\/snapshot\//, { kind: 'Stall', afterBytes: 5_000 });
  await world.wipe(2);
  await eventually('a snapshot arrives', () => tempEntries(world, 2).length > 0);
  await operator.stop();
  await eventually('the temp directory is gone', () => tempEntries(world, 2).length === 0);
});
