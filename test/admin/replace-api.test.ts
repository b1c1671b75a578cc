import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { CLUSTER_RESOURCE } from '../../src/api/names.ts';
import type { SafekeeperCluster } from '../../src/api/resources.ts';
import { EXIT, exitCodeOf } from '../../src/cli/process/errors.ts';
import { replace } from '../../src/admin/replace.ts';
import { safekeeperId } from '../support/agent/test-agent.ts';
import { FakeConsole, NEVER, ObjectsWorld } from '../support/cli/api-objects.ts';
import { patchStatus } from '../support/kube/patch-status.ts';
import { clusterObject, present, REDUNDANT, redundantStatus, timelineObject } from '../support/status/objects.ts';

let world: ObjectsWorld;
let console: FakeConsole;

beforeEach(async () => {
  world = await ObjectsWorld.open();
  console = new FakeConsole(() => Promise.resolve('3'));
});

afterEach(() => world[Symbol.asyncDispose]());

/** A cluster of four whose third safekeeper is gone. */
async function putCluster(change: Partial<SafekeeperCluster['spec']> = {}, isThirdGone = true): Promise<void> {
  const object = clusterObject('main', REDUNDANT);
  const safekeepers = [1, 2, 3, 4].map((id) => ({ id, url: `http://sk-${id}:7676` }));
  const reachable = (id: number) => id !== 3 || !isThirdGone;
  await world.put({
    ...object,
    spec: { safekeepers, ...change },
    status: {
      ...object.status,
      observedGeneration: 1,
      safekeepers: safekeepers.map((each) => ({ ...each, reachable: reachable(each.id), timelines: 20, lost: 0 })),
    },
  });
}

const putTimeline = (name: string, generation = '0') =>
  world.put(
    timelineObject(name, {
      ...redundantStatus(),
      members: [1, 2, 3],
      replicas: [1, 2, 3].map((id) => ({ ...present(id), generation })),
    }),
  );

const run = (flags: Partial<Parameters<typeof replace>[2]> = { by: safekeeperId(4) }, id = 3) =>
  replace(world.session(console), safekeeperId(id), flags);

const entries = async () => (await world.cluster('main')).spec.replace;

describe('replace', () => {
  test('says what it means, and writes it when the id is confirmed', async () => {
    await putCluster();
    await putTimeline('a');
    await run();
    expect(await entries()).toEqual([{ safekeeper: 3, by: 4 }]);
    const said = console.warned.join('\n');
    expect(said).toContain('Safekeeper 4 gets a copy of 20 timelines of safekeeper 3.');
    expect(said).toContain('If safekeeper 3 ever starts again, acknowledged commits may be lost.');
    expect(said).toContain('starting a new safekeeper with the id 3 and an empty disk instead.');
    await run({ undo: true });
    expect(await entries()).toBeUndefined();
  });

  test.each<[string, () => Promise<void>, string]>([
    ['a safekeeper that still answers', () => putCluster({}, false), 'safekeeper 3 still responds'],
    [
      'for a successor that is itself being replaced',
      () => putCluster({ replace: [{ safekeeper: 4, by: 1 }] }),
      'safekeeper 4 is itself being replaced',
    ],
    [
      'members that only a storage controller can change, without one',
      async () => {
        await putCluster();
        for (let each = 0; each < 20; each++) await putTimeline(`t${each}`, '2');
      },
      'set spec.storageController',
    ],
  ])('refuses %s', async (_, prepare, problem) => {
    await prepare();
    const error: unknown = await run().catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ message: expect.stringContaining(problem) });
    expect(exitCodeOf(error)).toBe(EXIT.refused);
  });

  test('refuses a successor that has all timelines already', async () => {
    await putCluster();
    for (const name of ['a', 'b']) await putTimeline(name);
    const error: unknown = await run({ by: safekeeperId(2) }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ message: expect.stringContaining('safekeeper 2 is already a member') });
    expect(exitCodeOf(error)).toBe(EXIT.refused);
    expect(await entries()).toBeUndefined();
  });

  test('counts timelines that its successor has already as not copied', async () => {
    await putCluster();
    for (let each = 0; each < 15; each++) await putTimeline(`t${each}`);
    for (let each = 15; each < 20; each++) {
      const replicas = [1, 3, 4].map((id) => ({ ...present(id), generation: '0' }));
      await world.put(timelineObject(`t${each}`, { ...redundantStatus(), members: [1, 3, 4], replicas }));
    }
    await run();
    const said = console.warned.join('\n');
    expect(said).toContain('copy of 15 timelines');
    expect(said).toContain('5 timelines are on safekeeper 4 already');
  });

  test('gives the places of an earlier one to the new successor when that one is gone, too', async () => {
    await putCluster({ replace: [{ safekeeper: 2, by: 3 }] });
    await run();
    expect(await entries()).toEqual([
      { safekeeper: 2, by: 4 },
      { safekeeper: 3, by: 4 },
    ]);
  });

  test('leaves timelines with configurations to the storage controller, also those that it has moved', async () => {
    await putCluster({ storageController: { url: 'http://storage-controller:1234' } });
    for (const name of ['a', 'b']) await putTimeline(name, '2');
    await run();
    const said = console.warned.join('\n');
    expect(said).toContain('The storage controller moves 20 timelines from safekeeper 3 to 4.');
    expect(said).toContain('If safekeeper 3 starts again with its old disk');
    const replacement = { safekeepers: [3], hasMoved: true, computeHasList: true, neonSafekeepers: 'sk-1:5454' };
    const replicas = [1, 2, 4].map((id) => ({ ...present(id), generation: '4' }));
    await world.put(timelineObject('c', { ...redundantStatus(), members: [1, 2, 4], replicas, replacement }));
    await run({ undo: true });
    expect(await entries()).toBeUndefined();
    expect(console.printed.join('\n')).toContain('1 timeline had already moved to the successor, and stays there');
  });

  test.each([
    ['status', { status: { message: 'news' } }, undefined],
    ['spec', { spec: { paused: true } }, 'the object has been modified'],
  ])('a new %s while somebody reads', async (_, change, problem) => {
    await putCluster();
    console = new FakeConsole(async () => {
      const { metadata } = await world.cluster('main');
      if ('status' in change) await patchStatus(world.client, CLUSTER_RESOURCE, metadata, change, NEVER);
      else await world.client.mergePatch(CLUSTER_RESOURCE, metadata, change, NEVER);
      return '3';
    });
    if (problem === undefined) await run();
    else await expect(run()).rejects.toThrow(problem);
    expect(await entries()).toEqual(problem === undefined ? [{ safekeeper: 3, by: 4 }] : undefined);
  });

  test('writes nothing without a confirmation', async () => {
    await putCluster();
    console = new FakeConsole(() => Promise.resolve('4'));
    await expect(run()).rejects.toThrow('not confirmed');
    console = new FakeConsole();
    await expect(run()).rejects.toThrow('add --yes');
    expect(await entries()).toBeUndefined();
  });

  test('cannot be taken back or changed once a copy is there', async () => {
    await putCluster({ replace: [{ safekeeper: 3, by: 4 }] });
    const replacement = { safekeepers: [3], hasMoved: true, computeHasList: false, neonSafekeepers: 'sk-1:5454' };
    await world.put(timelineObject('a', { ...redundantStatus(), members: [1, 2, 4], replacement }));
    await expect(run({ undo: true })).rejects.toThrow('safekeeper 4 has 1 timeline of safekeeper 3 already');
    await expect(run({ by: safekeeperId(1) })).rejects.toThrow('safekeeper 4 has 1 timeline of safekeeper 3 already');
    expect(await entries()).toEqual([{ safekeeper: 3, by: 4 }]);
  });
});
