import { expect, test } from 'vitest';
import { loadSimulator, substituting } from './bundle.ts';
import { MUTANTS } from './mutants.ts';

const simulator = await loadSimulator();

test('without the fence a history fails', async () => {
  const mutant = MUTANTS['The fence']!;
  const hit = await (await loadSimulator(mutant.edits)).hunt(mutant);
  expect(hit).toBeDefined();
  expect(await simulator.failuresOf(hit!.seed)).toEqual([]);
});

test.each(Object.entries(MUTANTS))('"%s" can still be switched off', async (_rule, { edits }) => {
  await expect(substituting(edits)).resolves.toBeDefined();
});
