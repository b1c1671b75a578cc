import { expect, test } from 'vitest';
import { relate } from '../../src/domain/history/history.ts';
import { type Bounds, exploreHistories, termsAgreeWithBytes } from './history.ts';

const SOUND = { elections: 3, records: 2, rollsBack: 0 } as const;
const ROLLED_BACK = { elections: 2, records: 1, rollsBack: 3 } as const;

test.each([SOUND, ROLLED_BACK])('terms tell what the records would: %o', (bounds) => {
  const { states, violation } = exploreHistories(bounds, termsAgreeWithBytes);
  expect(violation).toBeUndefined();
  expect(states).toBeGreaterThan(1_000);
});

test.each<[string, string, Bounds]>([
  [
    'the terms',
    'a log is trusted with records that it lacks',
    { ...SOUND, relate: (history, log) => relate({ ...history, terms: [] }, log) },
  ],
  [
    'the term of the commit',
    'a sound log is called another history',
    { ...SOUND, relate: (history, log) => relate({ ...history, term: history.terms.at(-1)!.term }, log) },
  ],
  [
    'the verdict on a fork',
    'contradicting commits pass',
    { ...ROLLED_BACK, relate: (history, log) => ({ ...relate(history, log), kind: 'Prefix' }) },
  ],
])('without %s, %s', (_what, violation, bounds) => {
  expect(exploreHistories(bounds, termsAgreeWithBytes).violation).toBe(violation);
});
