import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { loadSimulator, substituting } from './bundle.ts';

const PARTS = 3;
/** Set by `make test-unmended`, which tests the histories, not the product. */
const IS_UNMENDED = process.env.UNMENDED !== undefined;

/** Plays one part of found.txt, counted from 1. Each part has a test file of its own, so that they share the cores. */
export async function testFoundHistories(part: number): Promise<void> {
  const found = readFileSync(new URL('found.txt', import.meta.url), 'utf8')
    .split('\n\n')
    .slice(1)
    .map((entry) => [...entry.trim().split('\n'), ''].slice(0, 4))
    .filter((_entry, at) => at % PARTS === part - 1);

  if (IS_UNMENDED) {
    test.each(found.filter((entry) => entry[3] !== 'spent'))('%s', async (about, history, undoing) => {
      const unmended = await loadSimulator(JSON.parse(undoing));
      expect(await unmended.failuresOf(history), `"${about}" without its mend`).not.toEqual([]);
    });
    return;
  }

  const simulator = await loadSimulator();
  test.each(found)('%s', async (about, history, undoing, mark) => {
    expect(await simulator.failuresOf(history), about).toEqual([]);
    if (mark !== 'spent') await expect(substituting(JSON.parse(undoing))).resolves.toBeDefined();
  });
}
