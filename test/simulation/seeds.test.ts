import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { loadSimulator, substituting } from './bundle.ts';
import { MUTANTS } from './mutants.ts';

const SEED_COUNT = 200;
const BATCH_SIZE = 20;

const simulator = await loadSimulator();
const found = readFileSync(new URL('found.txt', import.meta.url), 'utf8')
  .split('\n\n')
  .slice(1)
  .map((entry) => entry.split('\n'));
const batches = Array.from({ length: SEED_COUNT / BATCH_SIZE }, (_, batch) =>
  Array.from({ length: BATCH_SIZE }, (_, offset) => 1 + batch * BATCH_SIZE + offset),
);

test.each(batches)('no history fails, from seed %i on', async (...seeds) => {
  const report: string[] = [];
  const failing = await simulator.runCampaign(seeds, 1, (line) => report.push(line));
  expect(failing.size, report.join('\n')).toBe(0);
});

test.each(found)('%s', async (_about, history, undoing) => {
  expect(await simulator.failuresOf(history)).toEqual([]);
  expect(await (await loadSimulator(JSON.parse(undoing))).failuresOf(history), 'without its mend').not.toEqual([]);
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
