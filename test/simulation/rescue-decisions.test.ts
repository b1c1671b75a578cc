import { expect, test } from 'vitest';
import { annotations } from '../../src/api/names.ts';
import { type Hour, hour, TYPICAL } from './hour.ts';

// What a decision binds, how a rescue ends early, and what becomes of branches.

const ONE = { ...TYPICAL, timelines: 1 } as const;
const ALL = [1, 2, 3];

const annotate = ({ world, timelines }: Hour, value: string) =>
  world.resources.annotate(timelines[0]!, annotations.rescue, value);
const phaseOf = (it: Hour, at = 0) => it.entryOf(it.timelines[at]!)?.phase;
const allowsMaintenance = ({ world }: Hour) => world.resources.status.maintenance?.allowed === true;

async function until(it: Hour, holds: () => unknown, seconds = 240): Promise<void> {
  expect(await it.world.within(seconds, () => Boolean(holds())), it.describe()).toBe(true);
}

/** The pageserver has the last minute only in memory. */
async function loseAll(it: Hour): Promise<void> {
  await it.stopComputes();
  await it.world.pass(130);
  it.strike(ALL);
}

test.each(['a person', 'autoRescue'])(
  'a rescue by %s asks again when the pageserver crashes before its upload',
  (who) =>
    hour(ONE, async (it) => {
      const [timeline] = it.timelines;
      it.pageserver.hasRemoteStorage = false;
      it.pageserver.upload();
      await it.world.pass(20);
      await loseAll(it);
      await it.untilPlanned();
      const plan = it.entryOf(timeline!)!;
      expect(plan.walLostBytes).toBe(0);
      if (who === 'a person') it.decide();
      else it.world.resources.edit({ pageservers: { autoRescue: true } });
      await until(it, () => phaseOf(it) === 'Uploading');
      it.pageserver.crash();
      await it.world.pass(400);
      const next = it.entryOf(timeline!)!;
      expect([next.phase, next.id === plan.id, next.walLostBytes > 0, it.pageserver.checkpointTimeout]).toEqual([
        'Planned',
        false,
        true,
        '9m',
      ]);
      expect(next.times!.pageserverStarted! > next.times!.lastKept!).toBe(true);
      await it.decideUntilSafe();
    }),
);

test("another timeline's decision is reported, and stays void", () =>
  hour(TYPICAL, async (it) => {
    const [first, second] = it.timelines;
    await loseAll(it);
    await it.untilPlanned();
    const wrong = it.entryOf(second!)!.decision!;
    annotate(it, wrong);
    await it.world.pass(60);
    const { status } = it.world.resources.objectOf(first!)!;
    expect(status).toMatchObject({ rescue: { phase: 'Planned' }, lastHandledRescue: wrong });
    expect(status!.message).toContain('does not start the planned rescue');
    await it.decideUntilSafe();
  }));

test('a cancelled rescue puts the setting back, and autoRescue does not begin it again', () =>
  hour(ONE, async (it) => {
    await loseAll(it);
    it.world.resources.edit({ pageservers: { autoRescue: true } });
    await until(it, () => it.pageserver.checkpointTimeout !== '9m');
    annotate(it, `${it.entryOf(it.timelines[0]!)!.id} cancel`);
    await it.world.pass(300);
    expect([phaseOf(it), it.pageserver.checkpointTimeout, it.world.neon.holdersOf(it.timelines[0]!)]).toEqual([
      'Planned',
      '9m',
      [],
    ]);
    await it.decideUntilSafe();
  }));

test.each([false, true])(
  'the setting is put back when the object is deleted; the operator is away then: %s',
  (isAway) =>
    hour(TYPICAL, async (it) => {
      const { world, timelines } = it;
      await loseAll(it);
      await it.untilPlanned();
      it.decide(timelines.slice(0, 1));
      await until(it, () => it.pageserver.checkpointTimeout !== '9m');
      if (isAway) world.operator.kill();
      world.kubernetes.delete('safekeepertimelines', world.resources.objectOf(timelines[0]!)!.metadata.name);
      if (isAway) world.operator.start();
      await until(it, () => it.pageserver.checkpointTimeout === '9m', 120);
    }),
);

test.each([{ oldSafekeepers: true }, { oldTombstones: true }])(
  'nothing is taken from safekeepers that would not create it again: %o',
  (setup) =>
    hour({ source: 'Pods', ...setup }, async (it) => {
      let exclusions = 0;
      it.world.neon.on('exclusion', () => {
        exclusions++;
      });
      await it.stopComputes();
      it.strike(ALL, 'Snapshot');
      await it.untilPlanned();
      const { refusal, decision, id } = it.entryOf(it.timelines[0]!)!;
      annotate(it, `${id} delete-outdated`);
      await it.world.pass(120);
      expect([refusal, decision, phaseOf(it), exclusions]).toEqual(['SafekeeperTooOld', undefined, 'Planned', 0]);
    }),
);

test('a rescue takes no pod away that its OrderedReady StatefulSet would not create again', () =>
  hour(TYPICAL, async (it) => {
    const { world, timelines } = it;
    const [first, second] = [world.neon.safekeeper(1), world.neon.safekeeper(2)];
    world.kubernetes.patch('statefulsets', 'safekeeper', { spec: { podManagementPolicy: 'OrderedReady' } });
    await it.stopComputes(timelines.slice(0, 1));
    second.lose(timelines[0]!);
    world.restart(second);
    first.stop();
    first.partition = 'All';
    await until(it, () => it.entryOf(timelines[0]!)?.refusal === 'PodNotRestartable');
    const { process } = second;
    const { id, problem } = it.entryOf(timelines[0]!)!;
    annotate(it, `${id} gone=1`);
    await world.pass(300);
    expect([second.process === process, problem]).toEqual([true, expect.stringContaining('OrderedReady')]);
  }));

/** The second timeline branches off WAL of the first that the pageserver loses in its crash. */
async function loseBranchPoint(it: Hour, stopped = it.timelines): Promise<void> {
  const { pageserver, world, timelines } = it;
  pageserver.hasRemoteStorage = false;
  pageserver.upload();
  await world.pass(20);
  pageserver.branch(timelines[1]!, timelines[0]!);
  await it.stopComputes(stopped);
  it.strike(ALL, 'Empty', () => pageserver.crash());
  await it.untilPlanned();
  expect(it.entryOf(timelines[0]!)).toMatchObject({ lostBranches: [timelines[1]!.id] });
  expect(it.entryOf(timelines[1]!)).toMatchObject({ waitsFor: timelines[0]!.id });
}

test('a branch whose branch point is lost is retired, also when its ancestor has written past it', () =>
  hour(TYPICAL, async (it) => {
    const { world, timelines } = it;
    await loseBranchPoint(it);
    it.decide();
    await until(it, () => phaseOf(it) === 'Done' && phaseOf(it, 1) === 'Retired' && allowsMaintenance(it));
    await it.restartComputes(120);
    world.operator.kill();
    world.kubernetes.delete('safekeepertimelines', world.resources.objectOf(timelines[0]!)!.metadata.name);
    world.operator.start();
    await world.pass(120);
    expect([world.resources.objectOf(timelines[1]!)!.status!.state, world.neon.holdersOf(timelines[1]!)]).toEqual([
      'Retired',
      [],
    ]);
    expect([allowsMaintenance(it), world.resources.status.message]).toEqual([
      true,
      expect.stringMatching(/^Safe.*1 retired/),
    ]);
  }));

test("a branch is rescued once its ancestor's compute has brought the branch point back", () =>
  hour(TYPICAL, async (it) => {
    await loseBranchPoint(it, it.timelines.slice(1));
    it.decide();
    await it.untilSafe(400);
    expect(it.timelines.map((each) => it.entryOf(each))).toMatchObject([
      { phase: 'Done', compute: 'Resumed' },
      { phase: 'Done' },
    ]);
  }));

test("a branch is in doubt if the bytes of its ancestor's compute cannot be compared", () =>
  hour({ ...TYPICAL, hidesBytes: true }, async (it) => {
    const branch = it.timelines[1]!;
    await loseBranchPoint(it, [branch]);
    it.decide();
    await until(it, () => it.world.resources.describe(branch).includes('pg_postmaster_start_time'));
    expect([it.entryOf(it.timelines[0]!), it.world.resources.saysSafe]).toMatchObject([
      { phase: 'Done', compute: 'Started' },
      false,
    ]);
    it.world.resources.annotate(branch, annotations.rescue, `${it.entryOf(it.timelines[0]!)!.id} keep-branch`);
    await it.untilSafe(400);
  }));

test('a branch that the pageserver has deleted needs nobody', () =>
  hour(TYPICAL, async (it) => {
    await it.stopComputes();
    it.pageserver.deleted.add(it.timelines[1]!);
    it.strike([2, 3]);
    await until(it, () => phaseOf(it) === 'Planned' && phaseOf(it, 1) === 'Retired');
    await it.decideUntilSafe();
    await until(it, () => allowsMaintenance(it));
  }));

test('the seed of a rescue is not planted again after the next loss', () =>
  hour(ONE, async (it) => {
    const { world } = it;
    const [timeline] = it.timelines;
    const hasSeedInRoster = () => world.resources.status.protection!.identities.some((each) => each.acceptedLosses);
    await it.stopComputes();
    it.strike(ALL);
    await it.untilPlanned();
    it.decide();
    const dieInResuming = () => {
      if (phaseOf(it) !== 'Resuming') return;
      world.kubernetes.observers.delete(dieInResuming);
      world.operator.kill();
    };
    world.kubernetes.observers.add(dieInResuming);
    await world.within(240, () => phaseOf(it) === 'Resuming');
    expect(hasSeedInRoster()).toBe(true);
    await it.restartComputes(30);
    await it.stopComputes();
    for (const safekeeper of world.inService) world.deletePod(safekeeper);
    world.operator.start();
    await world.pass(30);
    expect(hasSeedInRoster()).toBe(false);
    for (const safekeeper of world.inService) world.restart(safekeeper, new Map());
    await world.pass(60);
    expect(ALL.filter((id) => world.neon.safekeeper(id).replica(timeline!) !== undefined)).toEqual([]);
    await it.decideUntilSafe();
  }));

test('a lost quorum and its rescue ask the storage controller once for each timeline, because it throttles', () =>
  hour({ ...TYPICAL, generations: 'Everywhere', storageController: true }, async (it) => {
    const asked: string[] = [];
    await it.stopComputes();
    it.world.network.observers.add(({ url }) => url.endsWith('/locate') && asked.push(url));
    it.strike(ALL);
    await it.untilPlanned();
    const untilPlanned = asked.splice(0).length;
    await it.world.pass(60);
    await it.decideUntilSafe();
    expect(untilPlanned).toBeGreaterThanOrEqual(it.timelines.length);
    expect(asked.length).toBeLessThanOrEqual(it.timelines.length);
  }));

test.each([false, true])('a plan says whether its survivor was compared (digests fail: %s)', async (hidesBytes) => {
  await hour({ ...TYPICAL, timelines: 1, hidesBytes }, async (it) => {
    await it.stopComputes();
    it.strike([2, 3]);
    await it.untilPlanned();
    const { survivor, isUnproven = false } = it.entryOf(it.timelines[0]!)!;
    expect([survivor, isUnproven]).toEqual([1, hidesBytes]);
  });
});
