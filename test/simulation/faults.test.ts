import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { loadSimulator, substituting } from './bundle.ts';
import { MUTANTS } from './mutants.ts';

const simulator = await loadSimulator();
const found = readFileSync(new URL('found.txt', import.meta.url), 'utf8')
  .split('\n\n')
  .slice(1)
  .map((entry) => [...entry.trim().split('\n'), ''].slice(0, 4));

test.each(found)('%s', async (_about, history, undoing, mark) => {
  expect(await simulator.failuresOf(history)).toEqual([]);
  if (mark === 'spent') return;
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
