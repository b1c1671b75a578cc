import { expect, test } from 'vitest';
import { isHealthy, rescueOf } from './checks/truth.ts';
import { NAMESPACE } from './machine/kubernetes.ts';
import { json, type Request } from './machine/network.ts';
import { emptyReplica } from './neon/safekeeper.ts';
import type { Person } from './person/person.ts';
import { Terminal } from './person/terminal.ts';
import { scenario } from './play.ts';
import type { Setup } from './setup.ts';
import { handOver } from './steps/members.ts';
import type { World } from './world.ts';

// Troubles that random histories lack. The referee judges each piece of advice.

/** After `script` the person has to reach "Safe". Returns the world as it is then. */
async function attend(setup: Partial<Setup>, script: (world: World, person: Person) => Promise<void>): Promise<World> {
  let [end, isSafe]: [World | undefined, boolean] = [undefined, false];
  await scenario(
    { isProtected: true, source: 'Pods', busy: 1, ...setup },
    async (world, referee, person) => {
      await world.pass(70);
      await script(world, person);
      isSafe = await person.attend(() => referee.findings.failures.size > 0);
      isSafe &&= world.neon.liveTimelines.every((each) => isHealthy(world, each));
      end = world;
    },
    process.env['TRACE'] ? console.log : undefined,
  );
  expect(isSafe, end!.resources.describe()).toBe(true);
  return end!;
}

function forbid({ network }: World, isForbidden: (request: Request) => boolean): void {
  const { proxyOf } = network;
  network.proxyOf = (origin) => ({
    serve: async (request, server) =>
      isForbidden(request)
        ? json({ reason: 'Forbidden' }, 403)
        : await (proxyOf(origin)?.serve(request, server) ?? server(request)),
  });
}

async function loseDisks(world: World, ...ids: number[]): Promise<void> {
  for (const id of ids) world.wipe(world.neon.safekeeper(id));
  await world.pass(40);
}

test.each(['Automatic', 'Propose'])('%s: a compute that restore cannot test leads to a rescue', async (mode) => {
  const end = await attend({}, async (world) => {
    world.resources.edit({ recovery: { mode } });
    forbid(world, ({ method, body }) => method === 'PATCH' && body?.includes('peer_horizon_lsn') === true);
    world.neon.killComputeSilently(world.neon.timelines[0]!);
    await loseDisks(world, 2, 3);
  });
  // The dead compute's connection times out after ten minutes, which ends the doubt, too.
  expect(new Date(rescueOf(end, end.neon.timelines[0]!)!.since!).getUTCMinutes()).toBeLessThan(10);
  expect(rescueOf(end, end.neon.timelines[0]!)).toMatchObject({ phase: 'Done', survivor: 1 });
});

test('a survivor is copied to pods without volumes', async () => {
  const end = await attend({ volume: 'EmptyDir', busy: 0 }, (world) => loseDisks(world, 2, 3));
  expect(rescueOf(end, end.neon.timelines[0]!)).toMatchObject({ phase: 'Done', survivor: 1 });
});

test('all disks are lost before anybody has named the pageserver', async () => {
  const end = await attend({ pageserver: true }, async (world) => {
    world.resources.edit({ pageservers: null });
    await world.pass(10);
    await loseDisks(world, 1, 2, 3);
  });
  expect(end.neon.timelines[0]!.hasLostCommits).toBe(false);
});

test('refusals that quote a status name the context in its commands', async () => {
  await scenario({}, async (world, _referee, { terminal }) => {
    await loseDisks(world, 1, 2, 3);
    const { name } = world.resources.objectOf(world.neon.timelines[0]!)!.metadata;
    world.operator.kill();
    const status = { message: 'Run `kubectl get pods -n neon`.', rescue: null };
    world.kubernetes.patch('safekeepertimelines', name, { status });
    for (const verb of ['approve', 'rescue'])
      expect((await terminal.runPlugin([verb, name, '-n', 'neon'])).text).toContain(status.message);
  });
});

test('warnings name the context in their commands', async () => {
  await scenario({}, async (world, _referee, { terminal }) => {
    world.resources.edit({ paused: true });
    const { name } = world.resources.objectOf(world.neon.timelines[0]!)!.metadata;
    const strays: string[] = [];
    terminal.onStray = (call) => strays.push(call);
    const { text } = await terminal.runPlugin(['resume', `skt/${name}`, '-n', 'neon']);
    expect(text).toContain('nothing is restored yet: `kubectl safekeepers resume skc/main -n neon`');
    expect(strays).toEqual([]);
  });
});

test('an operator that may not list nodes asks for a free one first', async () => {
  const end = await attend({ nodes: 'Parallel' }, async (world, person) => {
    for (const node of ['spare-1', 'spare-2', 'spare-3']) world.nodes!.deleteObject(node);
    forbid(world, ({ path }) => path === '/api/v1/nodes' && !person.terminal.isBusy);
    world.nodes!.scrap('node-3');
    await world.pass(100);
  });
  expect(end.nodes!.hostOf(end.neon.safekeeper(3))).toMatch(/^added/);
});

test.each(['OrderedReady', 'Parallel'] as const)('%s: two disks are given up against the order', async (nodes) => {
  const end = await attend({ nodes, pageserver: true }, async (world, { terminal }) => {
    for (const node of ['node-1', 'node-2']) world.nodes!.scrap(node);
    await world.pass(150);
    for (const id of ['2', '1']) {
      const { code, text } = await terminal.runPlugin(['repair', id, '--new-disk', '--accept-loss', '-n', 'neon']);
      expect(code, text).toBe(0);
      await world.pass(3);
    }
  });
  expect(new Set(end.inService.map((each) => end.nodes!.hostOf(each))).size).toBe(3);
});

test.each(['damaged', 'corrupt'])('a node dies for good beside a %s replica', async (fault) => {
  const end = await attend({ nodes: 'Parallel', pageserver: true, busy: 0 }, async (world) => {
    const second = world.neon.safekeeper(2);
    const replica = second.replica(world.neon.timelines[0]!)!;
    world.nodes!.scrap('node-3');
    if (fault === 'corrupt') replica.isCorrupt = true;
    else replica.damage = { atMs: world.time.nowMs, position: replica.commit };
    world.restartContainer(second);
    await world.pass(40);
  });
  expect(end.neon.timelines[0]!.hasLostCommits).toBe(false);
});

test('a quota refuses all pods, and a new operator has none to try', async () => {
  const end = await attend({ nodes: 'Parallel', busy: 0 }, async (world) => {
    world.protection!.obstacles.exceedsQuota = true;
    for (const each of world.inService) world.deletePod(each);
    world.operator.start();
    await world.pass(40);
  });
  expect(end.protection!.obstacles.exceedsQuota).toBe(false);
});

const plugin = (world: World, ...words: string[]) => new Terminal(world).runPlugin([...words, '-n', NAMESPACE]);

/** Every answer to "To do" until the cluster is safe again. */
async function watchTodo(world: World): Promise<string[]> {
  const answers = new Set<string>();
  await world.within(30, () => !world.resources.saysSafe);
  for (let count = 0; count < 200 && !world.resources.saysSafe; count++, await world.pass(0.5)) {
    const { text } = await plugin(world, 'status');
    answers.add(/To do: +(.*?)\n +May stop one/s.exec(text)![1]!);
  }
  expect(world.resources.saysSafe).toBe(true);
  return [...answers];
}

const HEEDING = { isProtected: true, source: 'Pods', busy: 1, failurePolicy: 'Fail', restartPods: true } as const;

test.each([
  ['Parallel', '--all'],
  ['OrderedReady', '--all'],
  ['OrderedReady', '2'],
] as const)('%s: nothing is to be done while the pods of repair %s start', async (nodes, which) => {
  await scenario({ ...HEEDING, nodes }, async (world) => {
    await world.pass(70);
    expect((await plugin(world, 'repair', which, '--yes')).code).toBe(0);
    expect(await watchTodo(world)).toEqual(['Nothing.']);
  });
});

test('hollow replicas on two safekeepers with an emptyDir are repaired in their pods', async () => {
  const end = await attend({ volume: 'EmptyDir', timelines: 2, busy: 0 }, async (world) => {
    world.resources.edit({ recovery: { maxLost: '100%' } });
    for (const [at, timeline] of world.neon.timelines.entries()) {
      world.neon.safekeeper(at + 1).disk.set(timeline, emptyReplica());
      world.restartContainer(world.neon.safekeeper(at + 1));
    }
    await world.pass(240);
    expect((await plugin(world, 'status')).text).toContain('stop the computes of all timelines that lack a replica');
  });
  expect(end.neon.timelines.some((each) => each.hasLostCommits)).toBe(false);
});

test('a former member with the latest WAL is taken back, and the timeline goes on from it', async () => {
  const end = await attend({ source: 'List', isProtected: false, safekeepers: 4 }, async (world) => {
    const { neon, resources } = world;
    const timeline = neon.timelines[0]!;
    const [from, to] = [timeline.members[2]!, [1, 2, 3, 4].find((id) => !timeline.members.includes(id))!];
    world.backUp();
    await world.pass(20);
    timeline.compute = undefined;
    neon.safekeeper(to).install(timeline, { ...neon.safekeeper(from).replica(timeline)! });
    handOver(timeline, from, to);
    neon.setComputeList(timeline, timeline.members);
    await world.pass(70);
    resources.editObject(timeline, { members: timeline.members });
    await world.pass(70);
    for (const id of timeline.members) world.rollBack(neon.safekeeper(id));
    await world.pass(70);
    const { text } = await plugin(world, 'status');
    expect(text).toMatch(/Recommended: .*Keep the replica of safekeeper \d.*\n +Alternative, only if .* Its price: /s);
  });
  expect(end.neon.timelines[0]!.hasLostCommits).toBe(false);
});
