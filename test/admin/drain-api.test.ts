import { afterEach, beforeEach, expect, test } from 'vitest';
import type { SafekeeperCluster } from '../../src/api/resources.ts';
import { EXIT, exitCodeOf } from '../../src/cli/process/errors.ts';
import { drain } from '../../src/admin/drain.ts';
import { replace } from '../../src/admin/replace.ts';
import { safekeeperId } from '../support/agent/test-agent.ts';
import { FakeConsole, ObjectsWorld } from '../support/cli/api-objects.ts';
import { clusterObject, present, REDUNDANT, redundantStatus, timelineObject } from '../support/status/objects.ts';

let world: ObjectsWorld;
let console: FakeConsole;

beforeEach(async () => {
  world = await ObjectsWorld.open();
  console = new FakeConsole(() => Promise.resolve('3'));
});

afterEach(() => world[Symbol.asyncDispose]());

const CONTROLLER = { storageController: { url: 'http://storage-controller:1234' } };

/** A cluster of four with one timeline on the first three. */
async function prepare(change: Partial<SafekeeperCluster['spec']>, generation: string, away?: number): Promise<void> {
  const object = clusterObject('main', REDUNDANT);
  const safekeepers = [1, 2, 3, 4].map((id) => ({ id, url: `http://sk-${id}:7676` }));
  const seen = safekeepers.map((each) => ({ ...each, reachable: each.id !== away, timelines: 1, lost: 0 }));
  const status = { ...object.status, observedGeneration: 1, safekeepers: seen };
  await world.put({ ...object, spec: { safekeepers, ...change }, status });
  const replicas = [1, 2, 3].map((id) => ({ ...present(id), generation }));
  await world.put(timelineObject('a', { ...redundantStatus(), members: [1, 2, 3], replicas }));
}

const run = (flags: Parameters<typeof drain>[2] = { to: safekeeperId(4) }) =>
  drain(world.session(console), safekeeperId(3), flags);

const entries = async () => (await world.cluster('main')).spec.drain;

test('drain says what it means, writes it, and takes it back', async () => {
  await prepare(CONTROLLER, '2');
  await run();
  expect(await entries()).toEqual([{ safekeeper: 3, to: 4 }]);
  expect(console.warned.join('\n')).toContain('moves 1 timeline from safekeeper 3 to 4. That takes about 1');
  await run({ undo: true });
  expect(await entries()).toBeUndefined();
});

test('a mistyped id takes nothing back, and the answer says so', async () => {
  const drained = [{ safekeeper: 2, to: 4 }];
  await prepare({ ...CONTROLLER, drain: drained }, '2');
  await run({ undo: true });
  await replace(world.session(console), safekeeperId(3), { undo: true });
  const title = 'safekeepercluster.safekeeper.dev/main unchanged: safekeeper 3 is not';
  expect(console.printed).toEqual([`${title} drained, only 2`, `${title} replaced`]);
  expect(await entries()).toEqual(drained);
});

test('what was to move to a safekeeper that is drained goes on to the next one', async () => {
  await prepare({ ...CONTROLLER, drain: [{ safekeeper: 2, to: 3 }] }, '2');
  await run();
  expect(await entries()).toEqual([
    { safekeeper: 2, to: 4 },
    { safekeeper: 3, to: 4 },
  ]);
});

test('drain says which timelines cannot move there', async () => {
  await prepare(CONTROLLER, '2');
  await run({ to: safekeeperId(2) });
  expect(console.warned.join('\n')).toContain(
    '1 timeline cannot move to safekeeper 2, which is already one of its members. When the other timelines have moved, name another safekeeper',
  );
});

test.each<[string, Parameters<typeof prepare>, string]>([
  ['a safekeeper that does not answer', [CONTROLLER, '2', 3], 'replace 3 --by 4 -n '],
  ['it to one that does not answer', [CONTROLLER, '2', 4], 'safekeeper 4 is unreachable'],
  ['what nothing keeps from answering', [CONTROLLER, '0'], 'Their computes could go on using that safekeeper'],
  ['without a storage controller', [{}, '2'], 'set spec.storageController'],
])('drain refuses %s', async (_, setting, problem) => {
  await prepare(...setting);
  const error: unknown = await run().catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ message: expect.stringContaining(problem) });
  expect(exitCodeOf(error)).toBe(EXIT.refused);
  expect(await entries()).toBeUndefined();
});
