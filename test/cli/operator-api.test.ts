import { expect, test } from 'vitest';
import { type Clock, systemClock } from '../../src/base/clock.ts';
import { parseOne } from '../../src/status/objects/targets.ts';
import { approve } from '../../src/admin/approve.ts';
import { forceDonor } from '../../src/admin/force-donor.ts';
import { pause, resume } from '../../src/admin/pause.ts';
import { conditionOf, isReady, reasonsOf } from '../support/controllers/conditions.ts';
import { place, TestWorld } from '../support/controllers/test-operator.ts';
import { FakeConsole, NEVER } from '../support/cli/api-objects.ts';

const sessionOf = ({ client, api }: TestWorld, console = new FakeConsole(), clock: Clock = systemClock) => ({
  client,
  namespace: api.namespace,
  console,
  clock,
  signal: NEVER,
});

async function open(recovery: object): Promise<TestWorld> {
  const world = await TestWorld.start(3, place(1));
  await world.createCluster({ recovery });
  await world.createTimeline('1');
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  return world;
}

test('an approved recovery runs, and an equal later loss needs a new approval', async () => {
  await using world = await open({ mode: 'Propose' });
  for (let time = 1; time <= 2; time++) {
    await world.wipe(2);
    const isProposed = (timeline: Parameters<typeof reasonsOf>[0]) => reasonsOf(timeline).endsWith('ApprovalNeeded');
    await world.untilTimeline('1', 'a proposal', isProposed);
    await approve(sessionOf(world), parseOne(['timeline-1']), undefined);
    await world.untilTimeline(
      '1',
      'healed',
      (timeline) => isReady(timeline) && timeline.status?.history?.length === time,
    );
  }
  expect(world.pulls()).toHaveLength(2);
});

test('an accepted loss is restored from the remaining replica', async () => {
  await using world = await open({ maxLost: '100%' });
  await world.wipe(1);
  await world.wipe(2);
  const lost = await world.untilTimeline('1', 'a proposal', ({ status }) => status?.proposal?.forced === true);
  const console = new FakeConsole(() => Promise.resolve(lost.status?.proposal?.id));
  await forceDonor(sessionOf(world, console), parseOne(['timeline-1']), {});
  expect(console.warned.join('\n')).toMatch(/safekeeper 3: Present, WAL until [0-9A-F]+\/[0-9A-F]+/);
  const healed = await world.untilTimeline(
    '1',
    'healed',
    ({ status }) => status?.history?.[0]?.outcome === 'Recovered',
  );
  expect(healed.status?.history?.[0]).toMatchObject({ donor: 3, forced: true });
});

test('a paused cluster restores nothing until it is resumed', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  const session = sessionOf(world, new FakeConsole(), world.clock);
  await pause(session, parseOne(['main']), 2 * 3_600_000);
  await world.untilCluster('paused', (cluster) => conditionOf(cluster, 'Paused')?.status === 'True');
  await world.wipe(2);
  await world.untilTimeline('1', 'lost', (timeline) => !isReady(timeline));
  await world.pass(60);
  expect(world.pulls()).toEqual([]);
  await resume(session, parseOne(['skc/main']));
  await world.untilTimeline('1', 'healed', (timeline) => timeline.status?.history?.length === 1);
});
