import { expect, test } from 'vitest';
import { proposeHistory } from '../../../src/domain/replicas/conflict.ts';
import { branchPointOf } from '../../../src/domain/rescue/branch-point.ts';
import { position } from '../../support/domain/rescues.ts';

const APART = position(2_000n, { highestLsn: 3_000n });
const BASELINE = { startLsn: 100n, endLsn: 500n, term: 2n, terms: [{ term: 1n, lsn: 100n }] };
const CONFLICT = { ...BASELINE, conflict: [1n, 2n].map((term) => ({ term, lsn: 4_000n })) };

test('a branch has all WAL that the shards share', () => {
  const followed = { ...BASELINE, replacedBytes: 50n, replacedSpan: { fromLsn: 400n, untilLsn: 450n } };
  expect(branchPointOf(APART, BASELINE)).toBe(2_000n);
  expect(branchPointOf(APART, followed)).toBe(2_000n);
  expect(branchPointOf(position(2_000n), CONFLICT)).toBe(2_000n);
});

test('a branch begins before WAL in which the shards may differ', () => {
  const resuming = (pageserverLsn: bigint) => ({ phase: 'Resuming', lsn: 1_000n, pageserverLsn });
  expect(branchPointOf(APART, CONFLICT)).toBe(500n);
  expect(branchPointOf(APART, { ...BASELINE, replacedSpan: { fromLsn: 400n, untilLsn: 2_500n } })).toBe(400n);
  expect(branchPointOf(APART, proposeHistory(CONFLICT, [], APART))).toBe(500n);
  expect(branchPointOf(APART, BASELINE, resuming(2_000n))).toBe(1_000n);
  expect(branchPointOf(APART, BASELINE, resuming(1_500n))).toBe(2_000n);
});
