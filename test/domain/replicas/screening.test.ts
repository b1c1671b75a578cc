import { expect, test } from 'vitest';
import { compareSummary, hasStraggler } from '../../../src/domain/replicas/screening.ts';

const KNOWN = { generation: 1, term: 5n, lastLogTerm: 5n, flushLsn: 1_000n, commitLsn: 1_000n };
const SUMMARY = { generation: 1, term: 5n, timelineStartLsn: 40n, flushLsn: 1_000n };
const POSITIONS = {
  baseline: { startLsn: 40n, commitLsn: 900n },
  replicas: new Map([
    [1n, KNOWN],
    [2n, KNOWN],
    [3n, { commitLsn: 7n }],
  ]),
};

test.each([
  ['nothing', {}, 'Same'],
  ['more WAL', { flushLsn: 1_001n }, 'Advanced'],
  ['less WAL', { flushLsn: 999n }, 'Different'],
  ['a newer term', { term: 6n, flushLsn: 1_001n }, 'Different'],
  ['an older term', { term: 4n }, 'Different'],
  ['another generation', { generation: 2 }, 'Different'],
  ['another start', { timelineStartLsn: 900n }, 'Different'],
])('%s', (_, change, expected) => {
  expect(compareSummary(POSITIONS, 1n, { ...SUMMARY, ...change })).toBe(expected);
});

test('a replica without a known position is different, and an unknown start is not', () => {
  expect([3n, 4n].map((id) => compareSummary(POSITIONS, id, SUMMARY))).toEqual(['Different', 'Different']);
  expect(compareSummary({ ...POSITIONS, baseline: undefined }, 1n, SUMMARY)).toBe('Same');
});

test('a straggler is more than a segment behind, whether it has moved or not', () => {
  const straggles = (...ends) => hasStraggler(POSITIONS, new Map(ends.map((end, at) => [BigInt(at + 1), end])), 100);
  expect([straggles(1_100n), straggles(5_000n, 4_900n)]).toEqual([false, false]);
  expect([straggles(1_101n), straggles(5_000n, 4_899n)]).toEqual([true, true]);
});
