import { expect, test } from 'vitest';
import { deal, type Player } from './deal.ts';
import { entryOf, parseEntries } from './entries.ts';
import { Thread } from './thread.ts';

const ENTRIES = [1, 2, 3, 4, 5, 6].map(entryOf);

/** Even seeds fail, 3 is excused, and later seeds end sooner. */
function player(): Player {
  return {
    async judge({ seed = 0 }) {
      for (let turn = seed; turn < ENTRIES.length; turn++) await new Promise(setImmediate);
      return {
        failure: seed % 2 === 0 ? { kind: 'even', detail: 'two\n  lines' } : undefined,
        excuses: new Set(seed === 3 ? (['Clocks agree'] as const) : []),
        counts: { seconds: 600, requests: seed, writes: 0, fences: 1, copies: 2 },
        isRecommended: seed <= 4,
      };
    },
    explain: async ({ title }) => `${title} explained`,
  };
}

async function linesOf(playerCount: number, shrunkMax: number): Promise<string[]> {
  const lines: string[] = [];
  await deal(ENTRIES, Array.from({ length: playerCount }, player), shrunkMax, (line) => lines.push(line));
  return lines;
}

test.each([1, 2, 6])('%i players shrink the same failures, and give the same summary', async (playerCount) => {
  expect(await linesOf(playerCount, 2)).toEqual([
    'Seed 2 explained',
    'Seed 4 explained',
    'Outside the assumption "Clocks agree": 1 histories',
    'FAILED 3 times, even: SEEDS=2,4,6',
    'Harm: 3, Dead end: 0, Second best: 0',
    'Passed without any excuse: 1 of 4 histories with the recommended set-up, 1 of 2 others',
    '3 of 6 histories failed (1.0 hours, 21 requests, 6 raised terms, 12 copies)',
  ]);
});

test('second best and a known seed are printed, and fail nothing; that seed fails with any other fault', async () => {
  const [seed, known] = [7, 'a sound timeline is retired'] as const;
  const played = async (kind: string) => {
    const lines: string[] = [];
    const judge = async () => ({ ...(await player().judge(entryOf(1))), failure: { kind, detail: '' } });
    const print = (line: string) => lines.push(line);
    const failing = await deal([entryOf(seed)], [{ ...player(), judge }], 1, print, new Map([[seed, known]]));
    return [failing.size, lines.find((line) => line.includes(kind))?.split(' 1 times')[0]];
  };
  expect(await played(known)).toEqual([0, 'KNOWN']);
  expect(await played('an incident takes too much advice')).toEqual([0, 'Second best']);
  expect(await played('another')).toEqual([1, 'FAILED']);
});

test('without shrinking, each failure gets a line when it is found', async () => {
  expect((await linesOf(6, 0)).slice(0, 3)).toEqual([6, 4, 2].map((seed) => `Seed ${seed}: even: two lines`));
});

test.each([
  ['cannot load', 'throw new Error()'],
  ['throws', 'module.exports.judge = async () => { throw new Error() }'],
  ['exits', 'module.exports.judge = () => process.exit(0)'],
  ['waits for nothing', 'module.exports.judge = () => new Promise(() => {})'],
])('a thread that %s fails the campaign', async (_what, code) => {
  const thread = new Thread(code);
  await expect(deal(ENTRIES, [thread], 0, () => undefined)).rejects.toThrow('Seed 1: its thread has crashed');
  await thread.close();
});

test('saved histories follow a comment, and may have further lines', () => {
  expect(parseEntries('# Comment\n\nOne\n7\n\n\nTwo\n{"seed":1}\n[]\n')).toEqual([
    { title: 'One', history: '7' },
    { title: 'Two', history: '{"seed":1}' },
  ]);
  expect(() => parseEntries('# Comment\n\nOne\n')).toThrow('"One"');
  expect(() => parseEntries('# Comment\n')).toThrow('no history');
});
