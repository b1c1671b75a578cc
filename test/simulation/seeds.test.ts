import { expect, test } from 'vitest';
import { loadSimulator } from './bundle.ts';

const simulator = await loadSimulator();

test.each([1, 6, 11, 16, 21])('no history fails, from seed %i on', async (first) => {
  expect(await simulator.reportOf(first, 5)).toBe('');
});

test.each(['3', '4', '5'])('seed %s gives the same run again, line by line', async (seed) => {
  const [first, second]: [string[], string[]] = [[], []];
  await simulator.replay(seed, (line) => first.push(line));
  await simulator.replay(seed, (line) => second.push(line));
  expect(second).toEqual(first);
});
