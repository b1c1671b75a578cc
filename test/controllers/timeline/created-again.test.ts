import { expect, test } from 'vitest';
import { emptyReplica, type Replica } from '../../simulation/neon/safekeeper.ts';
import { TENANT_ID, timelineId } from '../../simulation/neon/timeline.ts';
import { isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

/** What a compute makes of a timeline that no safekeeper has: it may write at once, or not. */
const CREATED = {
  Empty: emptyReplica(),
  WithLaterStart: {
    ...emptyReplica(),
    term: 1,
    start: 5,
    log: { history: [{ term: 1, start: 5 }], end: 9 },
    commit: 9,
    horizon: 9,
  },
};
const QUORUM_LOST = 'QuorumLost/-/QuorumLost';
const modeOf = (timelines: string) => ({ inventory: { timelines, verifyInterval: '10s' } });

/** Waits until the operator has read every replica of the timeline, and remembers it. */
async function untilChecked(world: Stage, number: number): Promise<void> {
  const count = () => world.askedFor(1, new RegExp(`^GET .*/${timelineId(number)}$`));
  const before = count();
  // The second check begins after the first one has ended.
  await world.until('checked', () => count() >= before + 2);
}

/** Restarts all safekeepers with another replica, or without any. Returns the one that they had. */
function replace(world: Stage, number: number, replica: Replica | undefined): Replica {
  return [1, 2, 3].map((id) => world.exchange(id, number, replica))[0]!;
}

test.each(['Empty', 'WithLaterStart'] as const)(
  'a timeline without an object that was lost everywhere and created again is an alarm until a person accepts it: %s',
  async (how) => {
    const world = await Stage.ready({ timelines: 2 }, modeOf('UnderReplicated'));
    await untilChecked(world, 2);
    replace(world, 2, CREATED[how]);
    const alarm = await world.untilTimeline(2, 'an alarm', (skt) => reasonsOf(skt) === QUORUM_LOST);
    expect(alarm.status?.message).toContain('If you delete this object instead');
    expect(alarm.status?.message).toContain(how === 'Empty' ? 'all were rolled back' : 'created again');
    await world.untilCluster('it tells', (skc) => reasonsOf(skc) === QUORUM_LOST);
    await world.stopOperator();
    world.startOperator();
    await world.pass(60);
    expect(reasonsOf(world.timeline(2))).toBe(QUORUM_LOST);
    expect(world.timelines()).toHaveLength(1);
    world.deleteTimeline(2);
    await world.untilCluster('accepted', isReady);
    await world.pass(30);
    expect(world.timelines()).toEqual([]);
    expect(world.pulls()).toEqual([]);
  },
);

test.each(['All', 'UnderReplicated'])(
  'with timelines: %s a timeline that is created again after it was seen lost stays an alarm until the old disks are back',
  async (timelines) => {
    const world = await Stage.ready({}, modeOf(timelines));
    await untilChecked(world, 1);
    const whole = replace(world, 1, undefined);
    await world.untilTimeline(1, 'lost', (skt) => reasonsOf(skt) === 'AllReplicasLost/-/AllReplicasLost');
    replace(world, 1, CREATED.Empty);
    await world.untilTimeline(1, 'created again', (skt) => reasonsOf(skt) === QUORUM_LOST);
    await world.pass(60);
    expect(reasonsOf(world.timeline(1))).toBe(QUORUM_LOST);
    replace(world, 1, whole);
    await world.untilTimeline(1, 'back', isReady);
  },
);

test('a timeline that was deleted and created again is no alarm, nor is one whose safekeepers were restarted', async () => {
  const world = await Stage.ready({ timelines: 2 }, modeOf('UnderReplicated'));
  await world.untilCluster('both are remembered', ({ status }) => status?.baselines?.length === 2);
  world.neon.deleteTimeline(world.truth(2));
  // Safekeepers forget the deletion when they restart, so the operator must have heard of it.
  await world.untilCluster('deleted', ({ status }) => status?.baselines?.length === 1);
  replace(world, 2, CREATED.WithLaterStart);
  await world.untilCluster('created', (skc) => isReady(skc) && skc.status?.timelines?.total === 2);
  await untilChecked(world, 1);
  await untilChecked(world, 2);
  expect(world.eventReasons()).not.toContain('QuorumLost');
  expect(isReady(world.cluster())).toBe(true);
});

test('with timelines: None the cluster reports a timeline that was created again, until it is created again itself', async () => {
  const world = await Stage.ready({ timelines: 2 }, modeOf('None'));
  await untilChecked(world, 2);
  replace(world, 2, CREATED.WithLaterStart);
  await world.untilCluster('alarm', (skc) => reasonsOf(skc) === QUORUM_LOST);
  const about = `Timeline ${TENANT_ID}/${timelineId(2)}: `;
  await world.until('an event', () => world.events().some(({ message }) => message.match(`${about}.*created again`)));
  world.deleteCluster();
  world.createCluster(modeOf('None'));
  await world.untilCluster('accepted', isReady);
  await untilChecked(world, 2);
  expect(isReady(world.cluster())).toBe(true);
});

test.each(['UnderReplicated', 'None'])(
  'with timelines: %s the next operator notices what was created again while none ran, and so does the one after it',
  async (timelines) => {
    const world = new Stage({ timelines: 2 });
    world.createCluster(modeOf(timelines));
    world.startOperator();
    await world.untilCluster('both are remembered', ({ status }) => status?.baselines?.length === 2);
    await world.stopOperator();
    const whole = replace(world, 2, CREATED.WithLaterStart);
    world.startOperator();
    await world.untilCluster('alarm', (skc) => reasonsOf(skc) === QUORUM_LOST);
    await world.stopOperator();
    world.startOperator();
    await world.pass(60);
    const { status } = await world.untilCluster('the same alarm', (skc) => reasonsOf(skc) === QUORUM_LOST);
    expect(status?.timelines).toMatchObject({ total: 2, redundant: 1, blocked: 1 });
    // They lack what the new compute has committed, and the pageserver has.
    replace(world, 2, whole);
    await world.pass(60);
    await world.untilCluster('the old disks are no cure', (skc) => reasonsOf(skc) === QUORUM_LOST);
  },
);
