import { expect, test } from 'vitest';
import { annotations } from '../../src/api/names.ts';
import { type Hour, hour, TYPICAL } from './hour.ts';
import { prefixOf } from './neon/log.ts';
import { NO_MEMBERSHIP } from './neon/membership.ts';
import { Timeline } from './neon/timeline.ts';

// "Branches of a retired timeline" in docs/internals/rescue.md.

/** In this set-up the operator cannot prove which history the pageserver has, and so refuses the rescue. */
const REFUSED = { ...TYPICAL, timelines: 1, isProtected: false, oldSafekeepers: true, hidesBytes: true } as const;

async function until(it: Hour, holds: () => unknown): Promise<void> {
  expect(await it.world.within(300, () => Boolean(holds())), it.describe()).toBe(true);
}

const stateOf = ({ world }: Hour, timeline: Timeline) => world.resources.objectOf(timeline)?.status?.state;

/** Leaves the first timeline with a refused rescue, and with WAL that only the pageserver's memory has. Returns the first history. */
async function refuseRescue(it: Hour) {
  const [parent] = it.timelines as [Timeline];
  const history = parent.acknowledged;
  parent.rowBytes = '\0'.repeat(8);
  await it.stopComputes();
  it.strike([1, 2, 3], 'Snapshot');
  await it.untilPlanned();
  await it.restartComputes(190);
  await it.stopComputes();
  expect(it.entryOf(parent)?.refusal).toBe('WalBehindGap');
  return history;
}

async function createBranch(it: Hour): Promise<Timeline> {
  const { world, pageserver } = it;
  const [parent] = it.timelines as [Timeline];
  const branch = new Timeline(100, parent.membership);
  pageserver.branch(branch, parent);
  world.neon.timelines.push(branch);
  for (const each of world.inService)
    each.install(branch, { term: 1, log: branch.acknowledged, commit: 1, horizon: 1, membership: NO_MEMBERSHIP });
  await until(it, () => stateOf(it, branch));
  return branch;
}

async function retire(it: Hour): Promise<void> {
  const [parent] = it.timelines as [Timeline];
  it.world.resources.annotate(parent, annotations.rescue, `${it.entryOf(parent)!.id} retire`);
  await until(it, () => it.entryOf(parent)?.phase === 'Retired');
}

/** Fails if the cluster is called safe while a crash of the pageserver would break the branch. */
async function untilSafe(it: Hour): Promise<void> {
  await until(it, () => it.world.resources.saysSafe && it.world.resources.status.timelines?.redundant === 1);
  const { uploaded, memory } = it.pageserver.of(it.timelines[0]!);
  expect(uploaded).toBe(memory);
}

test.each([
  ['before', true],
  ['before', false],
  ['after', true],
  ['after', false],
] as const)(
  'a branch that is created %s the retirement survives a crash (upload on request: %s)',
  (when, flushesOnRequest) =>
    hour({ ...REFUSED, flushesOnRequest }, async (it) => {
      await refuseRescue(it);
      if (when === 'after') await retire(it);
      const branch = await createBranch(it);
      if (when === 'before') await retire(it);
      const position = it.pageserver.of(it.timelines[0]!);
      expect(await it.world.within(60, () => position.uploaded === position.memory)).toBe(true);
      await untilSafe(it);
      it.pageserver.crash();
      await it.world.pass(60);
      expect(it.pageserver.cannotServe(branch)).toBe(false);
      expect(it.pageserver.checkpointTimeout).toBe('9m');
    }),
);

test('a branch of a retired timeline gets no upload while that timeline is paused', () =>
  hour({ ...REFUSED, flushesOnRequest: true }, async (it) => {
    const { world, pageserver } = it;
    const [parent] = it.timelines as [Timeline];
    const isUploaded = () => pageserver.of(parent).uploaded === pageserver.of(parent).memory;
    await refuseRescue(it);
    await retire(it);
    world.resources.editObject(parent, { paused: true });
    const branch = await createBranch(it);
    expect(await world.within(90, isUploaded)).toBe(false);
    expect(stateOf(it, branch)).toBe('PageserverHasLastCopy');
    world.resources.editObject(parent, { paused: false });
    expect(await world.within(5, isUploaded)).toBe(true);
  }));

test('a branch is not safe while the upload cannot be forced, nor after the crash that breaks it', () =>
  hour({ ...REFUSED, flushesOnRequest: false }, async (it) => {
    const { world, pageserver } = it;
    await refuseRescue(it);
    // The operator could not put this value back, so it must not change it.
    pageserver.checkpointTimeout = '600500ms';
    const branch = await createBranch(it);
    await retire(it);
    expect(await world.within(120, () => world.resources.saysSafe)).toBe(false);
    expect([stateOf(it, branch), pageserver.checkpointTimeout]).toEqual(['PageserverHasLastCopy', '600500ms']);

    pageserver.checkpointTimeout = '9m';
    for (const each of world.inService) {
      each.lose(it.timelines[0]!);
      world.restartContainer(each);
    }
    pageserver.crash();
    expect(await world.within(180, () => world.resources.saysSafe)).toBe(false);
    expect(stateOf(it, branch)).toBe('BranchInDoubt');
  }));

test('a branch stops being safe when the object of its lost parent is deleted', () =>
  hour({ ...REFUSED, flushesOnRequest: false }, async (it) => {
    const { world, pageserver } = it;
    const [parent] = it.timelines as [Timeline];
    await refuseRescue(it);
    pageserver.checkpointTimeout = '600500ms';
    const branch = await createBranch(it);
    for (const each of world.inService) {
      each.lose(parent);
      world.restartContainer(each);
    }
    await world.pass(40);
    expect([stateOf(it, parent), stateOf(it, branch)]).toEqual(['AllReplicasLost', 'AllReplicasPresent']);
    parent.isGivenUp = true;
    world.resources.deleteObject(parent);
    expect(await world.within(60, () => world.resources.saysSafe)).toBe(false);
    expect(world.resources.describe(branch)).toContain('No safekeeper of this cluster has that parent');

    pageserver.checkpointTimeout = '9m';
    await untilSafe(it);
    await world.pass(60);
  }));

test('a branch that begins in WAL without data is safe once it is detached', () =>
  hour({ ...REFUSED, flushesOnRequest: false }, async (it) => {
    const { world, pageserver } = it;
    const [parent] = it.timelines as [Timeline];
    const history = await refuseRescue(it);
    const position = pageserver.of(parent);
    position.uploaded = position.memory - 1;
    parent.emptyRecord = prefixOf(history, position.memory);
    const branch = await createBranch(it);
    await retire(it);
    await world.pass(120);
    expect(world.resources.describe(branch)).toContain(`timeline/${branch.id}/detach_ancestor`);
    expect(pageserver.checkpointTimeout).toBe('9m');
    pageserver.detach(branch);
    await it.untilSafe(60);
  }));
