import { expect, test } from 'vitest';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { continueIn, prefixOf } from '../../simulation/neon/log.ts';
import { emptyReplica } from '../../simulation/neon/safekeeper.ts';
import { conditionOf, isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const becomes = (reasons: string) => (timeline: Parameters<typeof reasonsOf>[0]) => reasonsOf(timeline) === reasons;

test('a timeline that one member calls deleted is never restored', async () => {
  const world = await Stage.ready();
  world.wipe(2);
  world.neon.deleteTimeline(world.truth(1), [3]);
  const isBlocked = becomes('TimelineDeleted/-/TimelineDeleted');
  const timeline = await world.untilTimeline(
    1,
    'blocked',
    (timeline) => isBlocked(timeline) && stateOf(timeline, 2) === 'Lost',
  );
  expect(stateOf(timeline, 3)).toBe('Deleted');
  expect(timeline.status?.message).toContain('delete the timeline on safekeeper 1, too');
  await world.pass(25);
  expect(world.pulls()).toEqual([]);
});

test('a member that was created again without its log is hollow, and is not overwritten', async () => {
  const world = await Stage.ready();
  world.exchange(2, 1, undefined);
  await world.untilTimeline(1, 'lost', (timeline) => stateOf(timeline, 2) === 'Lost');
  world.exchange(2, 1, emptyReplica());
  const timeline = await world.untilTimeline(1, 'hollow', becomes('ReplicaHollow/-/ReplicaHollow'));
  expect(timeline.status).toMatchObject({ redundancy: '2/3' });
  expect(stateOf(timeline, 2)).toBe('Hollow');
  expect(world.pulls()).toEqual([]);
});

test('a replica on an older disk is hollow', async () => {
  const world = new Stage();
  for (const id of [1, 2, 3]) world.replica(id).term += 5;
  world.createCluster({ inventory: { verifyInterval: '10s' } });
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  world.exchange(2, 1, { ...world.replica(2), term: 1 });
  const timeline = await world.untilTimeline(1, 'hollow', becomes('ReplicaHollow/-/ReplicaHollow'));
  expect(timeline.status?.message).toContain('its term went back');
  await world.pass(25);
  expect(reasonsOf(world.timeline(1))).toBe('ReplicaHollow/-/ReplicaHollow');
});

test('replicas that a running compute has created again on every safekeeper are no whole timeline', async () => {
  const world = new Stage();
  // The compute was elected twice, and gives the new replicas both terms at once.
  const log = prefixOf(continueIn(5, world.replica(1).log), 9);
  for (const id of [1, 2, 3]) Object.assign(world.replica(id), { term: 5, log, commit: 9 });
  world.createCluster({ inventory: { verifyInterval: '10s' } });
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  for (const id of [1, 2, 3]) world.exchange(id, 1, { ...emptyReplica(), term: 5, log: prefixOf(log, 0) });
  const timeline = await world.untilTimeline(1, 'an alarm', becomes('QuorumLost/-/QuorumLost'));
  expect(timeline.status?.message).toContain('(safekeeper 1: Hollow, 2: Hollow, 3: Hollow)');
});

test('a replica that was restored unnoticed counts again, though it lacks what only the old one had', async () => {
  const world = await Stage.ready();
  // Only the stored status says that it had more.
  world.stop(2);
  const away = await world.untilTimeline(1, 'away', (timeline) => stateOf(timeline, 2) === 'Unreachable');
  const replicas = away.status?.replicas?.map((replica) =>
    replica.safekeeperId === 2 ? { ...replica, flushLsn: 'F/0' } : replica,
  );
  await world.stopOperator();
  world.patch(1, { status: { replicas } });
  world.startOperator();
  world.start(2);
  const hollow = await world.untilTimeline(1, 'hollow', (timeline) => stateOf(timeline, 2) === 'Hollow');
  expect(hollow.status).toMatchObject({ state: 'GracePeriod', message: expect.stringContaining('went back from F/0') });
  const healed = await world.untilTimeline(1, 'redundant', isReady);
  expect(healed.status).toMatchObject({ redundancy: '3/3' });
  expect(world.pulls()).toEqual([]);
});

test('a directory that the recipient cannot load is not overwritten, also after a restart of the operator', async () => {
  const world = await Stage.ready();
  world.exchange(2, 1, { ...world.replica(2), isCorrupt: true });
  const timeline = await world.untilTimeline(1, 'corrupt', becomes('ReplicaCorrupt/-/ReplicaCorrupt'));
  expect(stateOf(timeline, 2)).toBe('Corrupt');
  expect(timeline.status?.history).toMatchObject([{ outcome: 'Failed', reason: 'ReplicaCorrupt' }]);
  expect(world.pulls()).toHaveLength(1);
  await world.stopOperator();
  world.startOperator();
  await world.pass(60);
  expect(world.pulls()).toHaveLength(1);
  expect(world.replica(2).isCorrupt).toBe(true);

  // A person removes it and requests a reconcile.
  world.neon.safekeeper(2).disk.clear();
  world.annotate(1, { 'safekeeper.dev/reconcile-at': 'mended' });
  await world.untilTimelines('healed', 1, isReady);
});

test('a member without its WAL files is neither donor nor witness', async () => {
  const world = await Stage.ready();
  world.damage(1);
  world.wipe(2);
  const timeline = await world.untilTimeline(1, 'blocked', (skt) => stateOf(skt, 1) === 'Damaged');
  expect(reasonsOf(timeline)).toBe('QuorumLost/-/QuorumLost');
  expect(timeline.status?.proposal).toMatchObject({ donor: 3, recipient: 2, forced: true });
  expect(world.pulls()).toEqual([]);

  // A person accepts one loss. The next one looks the same, with the annotation still there.
  const { id } = timeline.status!.proposal!;
  world.annotate(1, { 'safekeeper.dev/force-donor': id });
  await world.untilTimeline(1, 'forced', becomes('ReplicaDamaged/-/ReplicaDamaged'));
  world.wipe(2);
  const again = await world.untilTimeline(1, 'blocked again', becomes('QuorumLost/-/QuorumLost'));
  expect(again.status).toMatchObject({ proposal: { id }, lastHandledForceDonor: id });
  await world.pass(40);
  expect(world.pulls()).toHaveLength(1);
});

test('damage is remembered after a restart of the operator, until a person has repaired it and requests a reconcile', async () => {
  const world = await Stage.ready();
  world.damage(1);
  world.wipe(2);
  await world.untilTimeline(1, 'blocked', (skt) => stateOf(skt, 1) === 'Damaged');

  // A new term does not bring the files back.
  world.stop(1);
  await world.stopOperator();
  world.start(1);
  world.replica(1).term++;
  const asked = world.askedFor(1, /digest/);
  world.startOperator();
  await world.until('its WAL is read', () => world.askedFor(1, /digest/) > asked);
  await world.pass(40);
  expect(stateOf(world.timeline(1), 1)).toBe('Damaged');
  expect(world.pulls()).toEqual([]);

  delete world.replica(1).damage;
  world.annotate(1, { 'safekeeper.dev/reconcile-at': 'mended' });
  await world.untilTimelines('healed', 1, isReady);
});

test('without a quorum only a person can continue, with force-donor', async () => {
  const world = await Stage.ready({ timelines: 2 });
  world.wipe(2, 3);
  const blocked = await world.untilTimeline(1, 'blocked', becomes('QuorumLost/-/QuorumLost'));
  expect(conditionOf(blocked, 'QuorumIntact')?.status).toBe('False');
  const proposal = blocked.status!.proposal!;
  expect(proposal).toMatchObject({ donor: 1, recipient: 2, forced: true });
  // A forced recovery counts the loss from there.
  expect(blocked.status?.replicas?.[1]).toMatchObject({ state: 'Lost', commitLsn: '0/1010028' });
  world.annotate(1, { 'safekeeper.dev/approve': proposal.id });
  await world.untilTimeline(1, 'refused', ({ status }) => status?.lastHandledApprove === proposal.id);
  expect(world.pulls()).toEqual([]);

  world.patch('cluster', { spec: { recovery: { maxLost: '100%' } } });
  world.annotate(1, { 'safekeeper.dev/force-donor': proposal.id });
  const forced = await world.untilTimeline(
    1,
    'forced',
    ({ status }) => status?.history?.at(-1)?.outcome === 'Recovered',
  );
  expect(forced.status?.history?.at(-1)).toMatchObject({ recipient: 2, donor: 1, forced: true });
  // With two of three replicas the normal recovery is possible again.
  await world.untilTimeline(1, 'healed', isReady);
  const events = world.events();
  expect(events.find(({ message }) => message.includes('as a person has decided'))?.reason).toBe('RecoveryStarted');
  expect(reasonsOf(world.timeline(2))).toBe('QuorumLost/-/QuorumLost');
});

test('a timeline without any replica is reported, though its configuration is gone, too', async () => {
  const world = await Stage.ready({ safekeepers: 4, generations: 'Everywhere' });
  world.wipe(1, 2, 3);
  const timeline = await world.untilTimeline(1, 'alarm', becomes('AllReplicasLost/-/AllReplicasLost'));
  expect(timeline.status?.members).toEqual([1, 2, 3]);
  expect(conditionOf(timeline, 'QuorumIntact')).toMatchObject({ status: 'False', reason: 'AllReplicasLost' });
  await world.untilEvents('AllReplicasLost');
});

test('members are never guessed, and a configuration that contradicts the spec is a conflict', async () => {
  const world = new Stage({ safekeepers: 4, timelines: 2, on: [1, 2, 3, 4] });
  world.replica(1, 2).membership = { generation: 1, members: [1, 2, 3] };
  for (const id of [2, 3, 4]) world.exchange(id, 2, undefined);
  world.createCluster();
  world.createTimeline(2, { members: [1, 4] });
  world.startOperator();
  const unknown = await world.untilTimeline(1, 'unknown', becomes('MembersUnknown/-/MembersUnknown'));
  expect(unknown.status?.message).toContain('Set spec.members');
  const conflict = await world.untilTimeline(2, 'conflict', becomes('GenerationConflict/-/GenerationConflict'));
  expect(conflict.status?.message).toContain('spec.members');
  world.patch(1, { spec: { members: [1, 2, 3] } });
  await world.untilTimeline(1, 'Ready', isReady);
});

test('a safekeeper without newer APIs is healed, and one whose dump fails is waited for', async () => {
  const world = await Stage.ready();
  const old = onRequest(/\/v1\/debug/, { kind: 'Answer', status: 404, body: 'Not Found' });
  for (const proxy of world.proxies) proxy.react = old;
  world.wipe(2);
  await world.untilTimeline(1, 'healed', ({ status }) => status?.history?.length === 1 && status.redundancy === '3/3');

  for (const proxy of world.proxies) {
    proxy.react = onRequest(/\/v1\/debug_dump/, { kind: 'Answer', status: 500, body: { msg: 'too busy' } });
  }
  world.wipe(2);
  const waiting = await world.untilTimeline(
    1,
    'it waits',
    (skt) => reasonsOf(skt) === 'ReplicaLost/WaitingForWitnesses/-',
  );
  expect(waiting.status?.message).toMatch(/safekeeper [13] shows that it can read its WAL \(.*too busy\)/);
  expect(world.pulls()).toHaveLength(1);
  for (const proxy of world.proxies) proxy.react = () => undefined;
  await world.untilTimeline(1, 'healed again', isReady);
});
