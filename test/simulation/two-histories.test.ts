import { expect, test } from 'vitest';
import { annotations } from '../../src/api/names.ts';
import { storyOf } from '../../src/status/model/rescue-story.ts';
import { Hour, hour, TYPICAL } from './hour.ts';
import { json, type Server } from './machine/network.ts';
import { PAGESERVER_URL } from './neon/pageserver.ts';
import { TENANT_ID, Timeline } from './neon/timeline.ts';
import { Terminal } from './person/terminal.ts';

/** One protected timeline with a compute. autoRescue is on, and must not decide any of this. */
async function play(script: (it: Hour) => Promise<void>): Promise<void> {
  const it = new Hour({ ...TYPICAL, timelines: 1 }, 1);
  const { world } = it;
  it.timelines[0]!.remoteEnd = 0;
  it.pageserver.hasRemoteStorage = false;
  world.resources.edit({ protection: { restartPods: true }, pageservers: { autoRescue: true } });
  await world.time.run(async () => {
    try {
      world.operator.start();
      await it.restartComputes(10);
      expect(await world.within(400, () => world.resources.condition('Protected') === 'True')).toBe(true);
      await script(it);
    } finally {
      world.shutDown();
    }
  });
  expect(world.bugs).toEqual([]);
}

test.each([
  ['the first', 'before', 'stopped'],
  ['the first', 'after', 'stopped'],
  ['the second', 'before', 'stopped'],
  ['the second', 'after', 'writing'],
  ['half of the first', 'before', 'stopped'],
] as const)(
  'two committed histories wait for a person: the pageserver has %s, whose replica returns %s the operator; the compute is %s',
  (has, when, compute) =>
    play(async (it) => {
      const { world, pageserver } = it;
      const { neon, operator, resources } = world;
      const timeline = it.timelines[0]!;
      operator.kill();
      pageserver.upload();
      await world.pass(10);
      world.backUp();
      await world.pass(30);
      pageserver.takesNoWal = has === 'half of the first';
      await world.pass(30);
      await it.stopComputes();
      // Its control file has the commits. Otherwise they look like a tail, which cold-start.test.ts is about.
      delete neon.safekeeper(3).replica(timeline)!.saved;
      for (const each of world.inService) world.deletePod(each);
      if (has === 'the second') pageserver.crash();
      for (const id of [1, 2]) world.rollBack(neon.safekeeper(id));
      await it.restartComputes(120);
      if (compute === 'stopped') await it.stopComputes();
      if (when === 'before') world.restart(neon.safekeeper(3));
      operator.start();
      await world.pass(60);
      const replicas = world.inService.map((each) => each.replica(timeline));
      if (when === 'after') world.restart(neon.safekeeper(3));
      await it.untilPlanned();

      // Neither a new operator nor restore chooses.
      operator.start();
      for (const each of world.inService) {
        world.deletePod(each);
        await world.pass(5);
        world.restart(each);
        await world.pass(40);
      }
      expect(world.inService.map((each, at) => each.replica(timeline) === replicas[at])).toEqual([true, true, true]);
      const plan = it.entryOf(timeline)!;
      expect([resources.saysSafe, plan.phase, plan.walLostBytes > 0], it.describe()).toEqual([false, 'Planned', true]);

      const before = pageserver.of(timeline).memory;
      await it.decideUntilSafe();
      expect(pageserver.of(timeline).memory).toBeGreaterThanOrEqual(before);
      pageserver.takesNoWal = false;
      const kept = pageserver.of(timeline).memory;
      await it.restartComputes(70);
      expect(world.inService.filter((each) => pageserver.contradicts(timeline, each.replica(timeline)!)).length).toBe(
        0,
      );
      expect([resources.saysSafe, pageserver.of(timeline).memory > kept], it.describe()).toEqual([true, true]);
    }),
);

test.each(['nothing else', 'the operator', 'operator and pageserver'])(
  'commits that only two lost disks had are unknown, and left to a person, when %s died',
  (dead) =>
    play(async (it) => {
      const { world, pageserver } = it;
      const timeline = it.timelines[0]!;
      pageserver.upload();
      await world.pass(70);
      pageserver.takesNoWal = true;
      timeline.compute!.delayedTo = [1];
      if (dead !== 'nothing else') world.operator.kill();
      await world.pass(2);
      world.neon.killComputeSilently(timeline);
      for (const each of world.inService.slice(1)) world.deletePod(each);
      await world.pass(30);
      if (dead === 'operator and pageserver') pageserver.crash();
      pageserver.takesNoWal = false;
      if (!world.operator.isRunning) world.operator.start();
      await world.pass(20);
      for (const each of world.inService.slice(1)) world.wipe(each);
      await it.untilPlanned();
      await world.pass(120);
      const plan = it.entryOf(timeline)!;
      expect(world.neon.safekeeper(1).replica(timeline)!.log.end).toBeLessThan(timeline.acknowledged.end);
      expect(plan).toMatchObject({ phase: 'Planned', walLostBytes: 0 });
      expect(
        storyOf(plan, world.time.wallMs)
          .flatMap(({ texts }) => texts)
          .join(),
      ).toContain('had later commits');
    }),
);

test('a new compute that gets the term of the lost one does not pass for it', () =>
  hour({ ...TYPICAL, timelines: 1, isProtected: false }, async (it) => {
    await it.stopComputes();
    it.strike([1, 2, 3], 'Snapshot', () => it.pageserver.crash());
    await it.untilPlanned();
    await it.restartComputes(240);
    expect(it.entryOf(it.timelines[0]!)?.walReplacedBytes, it.describe()).toBeGreaterThan(0);
    expect(it.world.resources.saysSafe).toBe(false);
    await it.decideUntilSafe();
  }));

test.each([
  ['has crashed', 'stopped'],
  ['has crashed', 'writing'],
  ['runs', 'stopped'],
  ['runs', 'writing'],
])(
  'one term with two histories is told apart by its bytes: the pageserver %s, and the compute is %s',
  (state, compute) =>
    play(async (it) => {
      const { world, pageserver } = it;
      const timeline = it.timelines[0]!;
      const historyOf = () =>
        world.neon
          .safekeeper(1)
          .replica(timeline)!
          .log.history.map(({ term, start }) => [term, start]);
      await it.stopComputes();
      await world.pass(5);
      pageserver.upload();
      world.backUp();
      await it.restartComputes(20);
      await it.stopComputes();
      const [lastCommitMs, terms] = [world.time.wallMs, historyOf()];
      await world.pass(200);

      world.operator.kill();
      it.strike([1, 2, 3], 'Snapshot', () => state === 'has crashed' && pageserver.crash());
      await it.restartComputes(60);
      if (compute === 'stopped') await it.stopComputes();
      expect(historyOf()).toEqual(terms);
      world.operator.start();
      await world.pass(10);
      expect(await world.within(120, () => world.resources.saysSafe), it.describe()).toBe(false);
      await it.untilPlanned();
      const plan = it.entryOf(timeline)!;
      expect(plan.walLostBytes, it.describe()).toBeGreaterThan(0);
      expect(plan.survivor !== undefined, it.describe()).toBe(state === 'has crashed');
      if (state === 'has crashed') {
        const { lostAfter, lostUntil } = plan.times;
        expect(Date.parse(lostAfter)).toBeLessThan(lastCommitMs - 20_000);
        expect(Date.parse(lostUntil) - lastCommitMs).toSatisfy((ms: number) => ms > -3_000 && ms < 75_000);
      }

      const kept = pageserver.of(timeline).memory;
      await it.decideUntilSafe();
      await it.restartComputes(70);
      expect([world.resources.saysSafe, pageserver.of(timeline).memory > kept], it.describe()).toEqual([true, true]);
      expect(pageserver.corrupted.size).toBe(0);
    }),
);

// A real Neon has shown this order of answers.
test('no plan gives up the history of the pageserver, if it first answers while the replicas are read', () =>
  play(async (it) => {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    await it.stopComputes();
    await world.pass(5);
    pageserver.upload();
    world.backUp();
    await it.restartComputes(20);
    await it.stopComputes();
    await world.pass(200);
    world.operator.kill();
    it.strike([1, 2, 3], 'Snapshot', () => pageserver.crash());
    await it.restartComputes(60);

    const after = (ms: number) => new Promise<void>((resolve) => world.time.after(ms, resolve));
    let onDigest = () => {};
    const digestAsked = new Promise<void>((resolve) => (onDigest = resolve));
    let isFirstDigest = true;
    world.network.proxyOf = (origin) => ({
      async serve(request, server) {
        if (origin === PAGESERVER_URL) await digestAsked;
        else if (request.isFingerprint && isFirstDigest) {
          isFirstDigest = false;
          await after(2_000);
          onDigest();
          await after(1_000);
        }
        return await server(request);
      },
    });
    const survivors = new Set<number | undefined>();
    world.time.every(
      1,
      () => it.entryOf(timeline)?.phase === 'Planned' && survivors.add(it.entryOf(timeline)!.survivor),
    );
    world.operator.start();
    await it.untilPlanned();
    expect([...survivors], it.describe()).not.toContain(undefined);
  }));

test.each(['stopped', 'writing'])('a rollback that only the pageserver shows is found, with a %s compute', (compute) =>
  play(async (it) => {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    world.operator.kill();
    await world.pass(5);
    world.backUp();
    await world.pass(10);
    await it.stopComputes();
    for (const each of world.inService) world.deletePod(each);
    for (const each of world.inService) world.rollBack(each);
    const kept = pageserver.of(timeline).memory;
    await it.restartComputes(60);
    if (compute === 'stopped') await it.stopComputes();
    expect([pageserver.of(timeline).memory, timeline.acknowledged.end > kept]).toEqual([kept, true]);

    world.operator.start();
    await world.pass(10);
    const { text } = await new Terminal(world).runPlugin(['-n', 'neon']);
    for (const view of [world.resources.describe(timeline), world.resources.describe(), text]) {
      expect(view).toContain('Two different histories');
      expect(view).not.toContain('bring it back');
    }
    await it.untilPlanned();
    expect(it.entryOf(timeline)!.walLostBytes).toBeGreaterThan(0);
    await it.decideUntilSafe();
    await it.restartComputes(70);
    expect([world.resources.saysSafe, pageserver.of(timeline).memory > kept], it.describe()).toEqual([true, true]);
    expect(pageserver.corrupted.size).toBe(0);
  }),
);

test.each([
  'alone',
  'with the operator',
  'during the rescue',
  'before a compute starts',
  'before a compute overtakes it',
])('commits that only the pageserver had are a known loss when it crashes %s', (how) =>
  play(async (it) => {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    pageserver.upload();
    world.operator.kill();
    await world.pass(5);
    world.backUp();
    await world.pass(how === 'before a compute starts' ? 400 : 40);
    await it.stopComputes();
    for (const each of world.inService) world.deletePod(each);
    world.operator.start();
    await world.pass(10);
    for (const each of world.inService) world.rollBack(each);
    await it.untilPlanned();
    await world.pass(40);
    if (how === 'during the rescue') {
      it.decide();
      await world.within(10, () => it.entryOf(timeline)?.phase === 'Uploading');
    }
    pageserver.crash();
    if (how === 'with the operator') world.operator.start();
    if (how.startsWith('before a compute')) await it.restartComputes(1);
    expect(await world.within(120, () => world.resources.saysSafe), it.describe()).toBe(false);
    expect(it.entryOf(timeline)?.walLostBytes, it.describe()).toBeGreaterThan(0);
    await it.decideUntilSafe();
    const kept = pageserver.of(timeline).memory;
    await it.restartComputes(70);
    expect([world.resources.saysSafe, pageserver.of(timeline).memory > kept], it.describe()).toEqual([true, true]);
  }),
);

/** All volumes go back, but not behind the record. Returns the disks from before. */
async function rollBackUnseen(it: Hour, { isElected = false, lateCount = 0 } = {}) {
  const { world, pageserver } = it;
  pageserver.upload();
  world.operator.kill();
  await world.pass(5);
  world.backUp();
  await world.pass(20);
  await (isElected ? it.restartComputes(20) : world.pass(20));
  await it.stopComputes();
  for (const each of world.inService) world.deletePod(each);
  const disks = new Map(world.inService.map((each) => [each, each.disk]));
  world.operator.start();
  await world.pass(10);
  for (const each of world.inService.slice(lateCount)) world.rollBack(each);
  await it.untilPlanned();
  return disks;
}

async function crashWithout({ world, pageserver }: Hour, count: number): Promise<void> {
  const away = world.inService.slice(0, count);
  for (const each of away) world.deletePod(each);
  await world.pass(40);
  pageserver.crash();
  await world.pass(40);
  for (const each of away) world.restart(each);
}

const CRASHES: Record<string, (it: Hour) => Promise<void>> = {
  async 'that lasts, and a new operator'({ world, pageserver }) {
    pageserver.isDown = true;
    await world.pass(60);
    world.operator.start();
    await world.pass(60);
    pageserver.start();
  },
  'while one safekeeper is away': (it) => crashWithout(it, 1),
  'while all safekeepers are away': (it) => crashWithout(it, 3),
  async 'before the third disk returns'({ world, pageserver }) {
    world.operator.kill();
    pageserver.crash();
    world.rollBack(world.inService[0]!);
    await world.pass(30);
    world.operator.start();
  },
  async 'while the spec does not name it'({ world, pageserver }) {
    world.resources.edit({ pageservers: null });
    await world.pass(60);
    pageserver.crash();
    world.resources.edit({ pageservers: { urls: [PAGESERVER_URL] } });
  },
  async 'in a rescue that is then cancelled'(it) {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    it.decide();
    await world.within(10, () => it.entryOf(timeline)?.phase === 'Uploading');
    pageserver.isDown = true;
    world.resources.annotate(timeline, annotations.rescue, `${it.entryOf(timeline)!.id} cancel`);
    await world.pass(60);
    pageserver.start();
  },
  async 'and a compute that no operator sees'(it) {
    it.world.operator.kill();
    it.pageserver.crash();
    await it.restartComputes(80);
    await it.stopComputes();
    it.world.operator.start();
  },
};

test.each(Object.keys(CRASHES))('a loss that only the pageserver showed outlasts its crash %s', (how) =>
  play(async (it) => {
    const { world } = it;
    await rollBackUnseen(it, { lateCount: how.includes('third disk') ? 1 : 0 });
    await CRASHES[how]!(it);
    expect(await world.within(120, () => world.resources.saysSafe), it.describe()).toBe(false);
    expect(it.entryOf(it.timelines[0]!)?.walLostBytes, it.describe()).toBeGreaterThan(0);
    await it.decideUntilSafe();
  }),
);

test.each(['runs', 'has crashed'])('the right disks return with an unseen election, and the pageserver %s', (state) =>
  play(async (it) => {
    const { world, pageserver } = it;
    const timeline = it.timelines[0]!;
    const disks = await rollBackUnseen(it, { isElected: true });
    const kept = pageserver.of(timeline).memory;
    const author = pageserver.of(timeline).authors[kept];
    if (state === 'has crashed') pageserver.crash();
    await world.pass(90);
    for (const each of world.inService) world.deletePod(each);
    await world.pass(30);
    for (const [each, disk] of disks) world.restart(each, disk);
    await world.pass(60);
    expect(world.neon.holdersOf(timeline).length, it.describe()).toBe(3);
    await (state === 'runs' ? it.untilSafe() : it.decideUntilSafe());
    // The disks have not saved their last commit position, so only a compute lets the pageserver have that WAL again.
    await it.restartComputes(10);
    expect(pageserver.of(timeline).memory).toBeGreaterThan(kept);
    expect(pageserver.of(timeline).authors[kept]).toBe(author);
  }),
);

/** All but the pageserver stop. It is ahead of the backups, which are ahead of the record. */
async function stopUnseen(it: Hour): Promise<void> {
  const { world, pageserver } = it;
  pageserver.upload();
  world.operator.kill();
  await world.pass(5);
  world.backUp();
  await world.pass(40);
  await it.stopComputes();
  for (const each of world.inService) world.deletePod(each);
}

async function expectKnownLoss(it: Hour): Promise<void> {
  expect(await it.world.within(100, () => it.world.resources.saysSafe), it.describe()).toBe(false);
  expect(it.entryOf(it.timelines[0]!)?.walLostBytes, it.describe()).toBeGreaterThan(0);
  await it.decideUntilSafe();
}

test.each(['old disks', 'old disks and a compute', 'intact disks'])(
  'what the pageserver showed before the safekeepers return outlasts it and the operator: %s',
  (what) =>
    play(async (it) => {
      const { world, pageserver } = it;
      await stopUnseen(it);
      world.operator.start();
      await world.pass(100);
      pageserver.crash();
      world.operator.start();
      await world.pass(20);
      if (what === 'intact disks') {
        for (const each of world.inService) world.restart(each);
        return await it.untilSafe(60);
      }
      for (const each of world.inService) world.rollBack(each);
      if (what.endsWith('compute')) await it.restartComputes(1);
      await expectKnownLoss(it);
    }),
);

test.each([2, 3])('a branch point shows the loss when %i old disks return to a compute', (count) =>
  play(async (it) => {
    const { world, pageserver } = it;
    await stopUnseen(it);
    const branch = new Timeline(100, it.timelines[0]!.membership);
    pageserver.branch(branch, it.timelines[0]!);
    pageserver.crash();
    world.operator.start();
    await world.pass(70);
    for (const each of world.inService.slice(0, count)) world.rollBack(each);
    await it.restartComputes(100);
    for (const each of world.inService.slice(count)) world.rollBack(each);
    await expectKnownLoss(it);
    world.neon.timelines.push(branch);
    for (const each of world.inService)
      each.install(branch, { term: 1, log: branch.acknowledged, commit: 1, horizon: 1, membership: branch.membership });
    await world.pass(60);
    expect(world.resources.status.message, it.describe()).toContain('1 retired');
  }),
);

test('a tenant that is still attaching when the safekeepers return is read soon after', () =>
  play(async (it) => {
    const { world, pageserver } = it;
    await stopUnseen(it);
    const { serve } = pageserver;
    let slug = 'Attaching';
    const attach: Server = (request) =>
      request.path === '/v1/tenant' ? json([{ id: TENANT_ID, generation: 1, state: { slug } }]) : serve(request);
    Object.assign(pageserver, { serve: attach });
    world.operator.start();
    await world.pass(10);
    for (const each of world.inService) world.rollBack(each);
    await world.pass(30);
    slug = 'Active';
    await world.pass(40);
    expect(world.resources.describe(it.timelines[0])).toContain('QuorumLost');
  }));

test('WAL that the pageserver took before a rollback of two seconds does not vouch for the new history', () =>
  play(async (it) => {
    const { world } = it;
    await world.pass(47);
    world.backUp();
    await world.pass(2);
    await it.stopComputes();
    it.strike([1, 2, 3], 'Snapshot');
    await it.restartComputes(15);
    expect(world.resources.describe(it.timelines[0])).toContain('QuorumLost');
  }));

test.each([
  [1, 0],
  [2, 0],
  [1, 60],
  [2, 60],
  [2, 600],
])('compute %i on old disks is not taken over if they are lost too, in an outage of %i s', (starts, downS) =>
  hour({ ...TYPICAL, timelines: 1, isProtected: false }, async (it) => {
    const { world, pageserver } = it;
    await it.stopComputes();
    it.strike([1, 2, 3], 'Snapshot');
    for (let start = 0; start < starts; start++) await it.restartComputes(10);
    await world.pass(120);
    await it.untilPlanned();
    for (const each of world.inService) world.deletePod(each);
    if (downS > 0) world.operator.start();
    await world.pass(downS);
    expect(it.entryOf(it.timelines[0]!)?.foreignTerm, it.describe()).toBeDefined();
    if (downS > 60) expect(it.describe()).toContain('Bring them back');
    it.strike([1, 2, 3]);
    await it.untilPlanned();
    await it.decideUntilSafe();
    await world.pass(30);
    expect(pageserver.corrupted.size, it.describe()).toBe(0);
  }),
);

test('a compute that one rescue has refused is refused by the next one too', () =>
  hour({ ...TYPICAL, timelines: 1, isProtected: false }, async (it) => {
    await it.stopComputes();
    it.strike([1, 2, 3], 'Snapshot');
    await it.restartComputes(10);
    await it.restartComputes(130);
    await it.decideUntilSafe();
    expect(it.entryOf(it.timelines[0]!)).toMatchObject({ compute: 'Foreign' });
    it.strike([1, 2, 3]);
    await it.untilPlanned();
    await it.decideUntilSafe();
    await it.world.pass(30);
    expect(it.pageserver.corrupted.size, it.describe()).toBe(0);
  }));

test.each([
  ['runs', 'None'],
  ['is down', 'All'],
] as const)('a compute on old disks that no plan has stored is not taken over: the operator %s', (state, inventory) =>
  hour({ ...TYPICAL, timelines: 1, isProtected: false, inventory }, async (it) => {
    const { world, pageserver } = it;
    await it.stopComputes();
    await world.pass(200);
    if (state === 'is down') world.operator.kill();
    it.strike([1, 2, 3], 'Snapshot');
    // The first compute repeats the term of the baseline, at the same LSN.
    await it.restartComputes(10);
    await it.restartComputes(130);
    it.strike([1, 2, 3]);
    world.operator.start();
    await world.pass(30);
    world.resources.edit({ inventory: { timelines: 'All' } });
    await it.untilPlanned();
    await it.decideUntilSafe();
    await world.pass(30);
    expect(pageserver.corrupted.size, it.describe()).toBe(0);
    expect(it.entryOf(it.timelines[0]!)).toMatchObject({ compute: 'Foreign' });
  }),
);
