import { expect, test } from 'vitest';
import { loadSimulator } from './bundle.ts';

const [FIRST, LAST, BATCH_SIZE] = [26, 200, 5];

const simulator = await loadSimulator();
const firsts = Array.from({ length: (LAST - FIRST + 1) / BATCH_SIZE }, (_, batch) => FIRST + batch * BATCH_SIZE);

test.each(firsts)('no history fails, from seed %i on', async (first) => {
  expect(await simulator.reportOf(first, BATCH_SIZE)).toBe('');
});
