import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ControlFile } from '../../src/safekeeper/control-file/control-file.ts';
import { lsn } from '../../src/domain/lsn.ts';
import { placeTimeline, TENANT } from '../agent/test-agent.ts';
import { eventually } from '../support/eventually.ts';
import { isReady, place, reasonsOf, TestWorld, timelineId } from './test-operator.ts';

const idsOf = (digit: string) => ({ tenantId: TENANT, timelineId: timelineId(digit) });
const START_LSN = lsn(0x470_0028n);
/** What a compute makes of a timeline that no safekeeper has: it may write at once, or not. */
const TIMELINES = {
  Empty: { snapshot: 'uninitialized' },
  WithLaterStart: {
    snapshot: 'gen0_v9',
    change: (file: ControlFile): ControlFile => ({
      ...file,
      timelineStartLsn: START_LSN,
      localStartLsn: START_LSN,
      termHistory: [{ term: file.term, lsn: START_LSN }],
    }),
  },
  Whole: { snapshot: 'gen0_v9' },
};
const QUORUM_LOST = 'QuorumLost/-/QuorumLost';
const modeOf = (timelines: string) => ({ inventory: { timelines, verifyInterval: '10s' } });

/** Waits until the operator has read every replica of the timeline, and remembers it. */
async function untilChecked(world: TestWorld, digit: string): Promise<void> {
  const count = () => world.askedFor(1, new RegExp(`^GET .*/${timelineId(digit)}$`));
  const before = count();
  // The second check begins after the first one has ended.
  await eventually('checked', () => count() >= before + 2);
}

/** Lets the operator see nothing until `show`, so that it sees all changes at once. */
function hide(world: TestWorld): void {
  for (const { proxy } of world.safekeepers) proxy.react = () => ({ kind: 'Answer', status: 503, body: {} });
}

function show(world: TestWorld): void {
  for (const { proxy } of world.safekeepers) proxy.react = () => undefined;
}

/** Restarts all safekeepers, without or with another timeline, and lets nobody see only some of them changed. */
async function replace(
  world: TestWorld,
  digit: string,
  how: 'Lost' | 'Empty' | 'WithLaterStart' | 'Whole',
): Promise<void> {
  hide(world);
  for (const safekeeper of world.safekeepers) {
    await safekeeper.stop();
    rmSync(join(safekeeper.dataDirectory, TENANT, timelineId(digit)), { recursive: true, force: true });
    if (how !== 'Lost') await placeTimeline(safekeeper.dataDirectory, { ...TIMELINES[how], ...idsOf(digit) });
    await safekeeper.start();
  }
  show(world);
}

test.each(['Empty', 'WithLaterStart'] as const)(
  'a timeline without an object that was lost everywhere and created again is an alarm until a person accepts it: %s',
  async (how) => {
    await using world = await TestWorld.start(3, place(2));
    await world.createCluster(modeOf('UnderReplicated'));
    const first = world.startOperator();
    await world.untilCluster('Ready', isReady);
    await untilChecked(world, '2');
    await replace(world, '2', how);
    const alarm = await world.untilTimeline('2', 'an alarm', (skt) => reasonsOf(skt) === QUORUM_LOST);
    expect(alarm.status?.message).toContain('delete this object (kubectl delete ');
    expect(alarm.status?.message).toContain(how === 'Empty' ? 'older than they were' : 'created again');
    await world.untilCluster('it tells', (skc) => reasonsOf(skc) === QUORUM_LOST);
    await first.stop();
    world.startOperator();
    await world.pass(60);
    expect(reasonsOf(await world.timeline('2'))).toBe(QUORUM_LOST);
    expect(await world.timelines()).toHaveLength(1);
    await world.deleteTimeline('2');
    await world.untilCluster('accepted', isReady);
    await world.pass(30);
    expect(await world.timelines()).toEqual([]);
    expect(world.pulls()).toEqual([]);
  },
);

test.each(['All', 'UnderReplicated'])(
  'with timelines: %s a timeline that is created again after it was seen lost stays an alarm until the old disks are back',
  async (timelines) => {
    await using world = await TestWorld.start(3, place(1));
    await world.createCluster(modeOf(timelines));
    world.startOperator();
    await world.untilCluster('Ready', isReady);
    await untilChecked(world, '1');
    await replace(world, '1', 'Lost');
    await world.untilTimeline('1', 'lost', (skt) => reasonsOf(skt) === 'AllReplicasLost/-/AllReplicasLost');
    await replace(world, '1', 'Empty');
    await world.untilTimeline('1', 'created again', (skt) => reasonsOf(skt) === QUORUM_LOST);
    await world.pass(60);
    expect(reasonsOf(await world.timeline('1'))).toBe(QUORUM_LOST);
    await replace(world, '1', 'Whole');
    await world.untilTimeline('1', 'back', isReady);
  },
);

test('a timeline that was deleted and created again is no alarm, nor is one whose safekeepers were restarted', async () => {
  await using world = await TestWorld.start(3, place(2));
  await world.createCluster(modeOf('UnderReplicated'));
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  await world.untilCluster('both are remembered', ({ status }) => status?.baselines?.length === 2);
  const path = `/v1/tenant/${TENANT}/timeline/${timelineId('2')}?only_local=true`;
  hide(world);
  await Promise.all(world.safekeepers.map(({ url }) => fetch(`${url}${path}`, { method: 'DELETE' })));
  show(world);
  // Safekeepers forget the deletion when they restart, so the operator must have heard of it.
  await world.untilCluster('deleted', ({ status }) => status?.baselines?.length === 1);
  await replace(world, '2', 'WithLaterStart');
  await world.untilCluster('created', (skc) => isReady(skc) && skc.status?.timelines?.total === 2);
  await untilChecked(world, '1');
  await untilChecked(world, '2');
  expect(await world.eventReasons()).not.toContain('QuorumLost');
  expect(isReady(await world.cluster())).toBe(true);
});

test('with timelines: None the cluster reports a timeline that was created again, until it is created again itself', async () => {
  await using world = await TestWorld.start(3, place(2));
  await world.createCluster(modeOf('None'));
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  await untilChecked(world, '2');
  await replace(world, '2', 'WithLaterStart');
  await world.untilCluster('alarm', (skc) => reasonsOf(skc) === QUORUM_LOST);
  const about = `Timeline ${TENANT}/${timelineId('2')}: `;
  const messages = async () => (await world.events()).map(({ message }) => message);
  await expect.poll(messages).toContainEqual(expect.stringMatching(`${about}.*created again`));
  await world.deleteCluster();
  await world.createCluster(modeOf('None'));
  await world.untilCluster('accepted', isReady);
  await untilChecked(world, '2');
  expect(isReady(await world.cluster())).toBe(true);
});

test.each(['UnderReplicated', 'None'])(
  'with timelines: %s the next operator notices what was created again while none ran, and so does the one after it',
  async (timelines) => {
    await using world = await TestWorld.start(3, place(2));
    await world.createCluster(modeOf(timelines));
    const first = world.startOperator();
    await world.untilCluster('both are remembered', ({ status }) => status?.baselines?.length === 2);
    await first.stop();
    await replace(world, '2', 'WithLaterStart');
    const second = world.startOperator();
    await world.untilCluster('alarm', (skc) => reasonsOf(skc) === QUORUM_LOST);
    await second.stop();
    world.startOperator();
    await world.pass(60);
    const { status } = await world.untilCluster('the same alarm', (skc) => reasonsOf(skc) === QUORUM_LOST);
    expect(status?.timelines).toMatchObject({ total: 2, redundant: 1, blocked: 1 });
    await replace(world, '2', 'Whole');
    await world.untilCluster('the old disks are back', isReady);
  },
);
