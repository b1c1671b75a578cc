import { expect, test } from 'vitest';
import { loadSimulator, substituting } from './bundle.ts';
import { MUTANTS } from './mutants.ts';

const SEED_COUNT = 200;
const BATCH_SIZE = 20;

const simulator = await loadSimulator();
const batches = Array.from({ length: SEED_COUNT / BATCH_SIZE }, (_, batch) =>
  Array.from({ length: BATCH_SIZE }, (_, offset) => 1 + batch * BATCH_SIZE + offset),
);

test.each(batches)('no history fails, from seed %i on', async (...seeds) => {
  const report: string[] = [];
  const failing = await simulator.runCampaign(seeds, 1, (line) => report.push(line));
  expect(failing.size, report.join('\n')).toBe(0);
});

// Faults that random histories have found.
test.each([
  // Only one member was read between the backup and the rollback.
  [1201486069, 'commits that were seen and are gone from all members'],
  [1201485657, 'a barred replica of a busy timeline'],
  [1201485876, 'replicas that were all created again, without their configuration'],
  [1201486318, 'a peer that loses its disk during a restore'],
  [1201486080, 'two pods that wait'],
  [779874762, 'a clock that is set in the middle of a storm, and a restart'],
  [613699566, 'a witness without its WAL files that is ahead behind the fence'],
  [613700469, 'a deletion that only the storage controller reports, before the tenant is detached'],
  [613702615, 'a directory that cannot be loaded, a lost disk and two restarts'],
  [1204740905, 'two members that are replaced, and one that is taken from the list'],
  [1204744172, 'two of five members that are restored at once'],
  [1288562607, 'a storm that takes a timeline which was never seen whole, and two restarts'],
  [1360798396, 'a replica that restore has refilled without its uncommitted WAL'],
  [1117227406, 'a storm, a replaced member that was the last holder, and a restart'],
  [238606720, 'a rollout while the successor of a replaced safekeeper has never responded'],
])('seed %i: %s', async (seed) => {
  expect(await simulator.failuresOf(seed)).toEqual([]);
});

test('without the fence a history fails', async () => {
  const mutant = MUTANTS['The fence']!;
  const hit = await (await loadSimulator(mutant.edits)).hunt(mutant);
  expect(hit).toBeDefined();
  expect(await simulator.failuresOf(hit!.seed)).toEqual([]);
});

test.each(Object.entries(MUTANTS))('"%s" can still be switched off', async (_rule, { edits }) => {
  await expect(substituting(edits)).resolves.toBeDefined();
});
