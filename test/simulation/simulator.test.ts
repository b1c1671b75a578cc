import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ASSUMPTIONS } from './checks/findings.ts';
import type { History } from './history.ts';
import { scenario } from './play.ts';
import { PLAIN_SETUP } from './setup.ts';
import { shrink } from './shrink.ts';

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

test('the excuses are the assumptions of the safety page', () => {
  const page = readFileSync(new URL('../../docs/internals/safety.md', import.meta.url), 'utf8');
  const table = page.slice(page.indexOf('\n## Assumptions'));
  expect([...table.matchAll(/^\| \*\*(.+?)\*\*:/gm)].map(([, name]) => name)).toEqual(ASSUMPTIONS);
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
