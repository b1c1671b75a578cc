import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ASSUMPTIONS } from './checks/findings.ts';
import { type History, historyOf } from './history.ts';
import { play, scenario } from './play.ts';
import { PLAIN_SETUP } from './setup.ts';
import { shrink } from './shrink.ts';

test.each([3, 4, 5])('seed %i gives the same run again, line by line', async (seed) => {
  const [first, second]: [string[], string[]] = [[], []];
  const outcome = await play(historyOf(seed), (line) => first.push(line));
  expect(await play(historyOf(seed), (line) => second.push(line))).toEqual(outcome);
  expect(second).toEqual(first);
});

test('a history shrinks to what its failure needs', async () => {
  const history: History = {
    seed: 1,
    setup: { ...PLAIN_SETUP, inventory: 'None', source: 'Pods' },
    steps: (['stop', 'wipe', 'pause', 'clock', 'create'] as const).map((kind) => [kind, 0, 5]),
  };
  const fails = async ({ setup, steps }: History) => setup.inventory === 'None' && /wipe.*clock/.test(steps.join());
  const { setup, steps } = await shrink(history, fails);
  expect(setup).toEqual({ ...PLAIN_SETUP, inventory: 'None' });
  expect(steps.map(([kind]) => kind)).toEqual(['wipe', 'clock']);
});

test('every excuse is an assumption on the safety page', () => {
  const page = readFileSync(new URL('../../docs/internals/safety.md', import.meta.url), 'utf8');
  expect(ASSUMPTIONS.filter((name) => !page.includes(`| **${name}**:`))).toEqual([]);
});

test.each(['wipe', 'wipeAndRestore'] as const)('%s is healed by one copy for each timeline', async (loss) => {
  await scenario({ timelines: 2 }, async (world, referee) => {
    const copiers: string[] = [];
    world.neon.on('copy', ({ by }) => copiers.push(by));
    world[loss](world.neon.safekeeper(2));
    expect(referee.unfinishedWork()).not.toEqual([]);
    await world.pass(60);
    expect(copiers).toEqual(loss === 'wipe' ? ['operator', 'operator'] : ['restore', 'restore']);
    expect(referee.unfinishedWork()).toEqual([]);
  });
});
