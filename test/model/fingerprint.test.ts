import { expect, test } from 'vitest';
import { type Bounds, exploreHistories, safeIsTrue } from './history.ts';

const FALSE_SAFE = 'the status says Safe without the commits';
const ALL_GO_BACK = { elections: 2, records: 2, rollsBack: 3, opening: 'Backup' } as const;
const violationOf = (bounds: Bounds) => exploreHistories(bounds, safeIsTrue).violation;

test.each<Bounds>([ALL_GO_BACK, { elections: 2, records: 1, rollsBack: 3 }])(
  'a repeated term passes for Safe, unless the baseline has a fingerprint: %o',
  (bounds) => {
    expect(violationOf(bounds)).toBe(FALSE_SAFE);
    expect(violationOf({ ...bounds, fingerprint: 'LastRecord' })).toBeUndefined();
  },
);

test('a fingerprint has to reach back to bytes that are unique', () => {
  const bounds = { ...ALL_GO_BACK, hasPlainRecords: true };
  expect(violationOf({ ...bounds, fingerprint: 'LastRecord' })).toBe(FALSE_SAFE);
  expect(violationOf({ ...bounds, fingerprint: 'FromLastUniqueRecord' })).toBeUndefined();
});

test('a replica with an uncommitted tail says no, and yet only lags', () => {
  const bounds = { elections: 2, records: 2, rollsBack: 0, fingerprint: 'LastRecord' } as const;
  expect(violationOf({ ...bounds, asksTails: true })).toBe('a sound timeline raises an alarm');
  expect(violationOf(bounds)).toBeUndefined();
});

// A known limit: "What the searches find" in docs/internals/model-check.md.
test.each<[string, Bounds]>([
  ['the old compute', { elections: 2, records: 2, rollsBack: 3, computes: 2, opening: 'Commits' }],
  ['a later leader', { elections: 3, records: 2, rollsBack: 1, opening: 'Commits' }],
])('where %s appends to the other history, only a digest of all WAL shows that', (_who, bounds) => {
  expect(violationOf({ ...bounds, fingerprint: 'LastRecord' })).toBe(FALSE_SAFE);
  expect(violationOf({ ...bounds, fingerprint: 'All' })).toBeUndefined();
});
