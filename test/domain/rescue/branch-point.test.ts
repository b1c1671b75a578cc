import { expect, test } from 'vitest';
import { proposeHistory } from '../../../src/domain/replicas/conflict.ts';
import {
  branchesThatMayMix,
  branchPointOf,
  doubtAboutShards,
  newBranchIdOf,
} from '../../../src/domain/rescue/branch-point.ts';
import { position, TIMELINE } from '../../support/domain/rescues.ts';

const APART = position(2_000n, { highestLsn: 3_000n });
const BASELINE = { startLsn: 100n, endLsn: 500n, term: 2n, terms: [{ term: 1n, lsn: 100n }] };
const CONFLICT = { ...BASELINE, conflict: [1n, 2n].map((term) => ({ term, lsn: 4_000n })) };

test('a branch has all WAL that the shards share', () => {
  const followed = { ...BASELINE, replacedBytes: 50n, replacedSpan: { fromLsn: 400n, untilLsn: 450n } };
  expect(branchPointOf(APART, { baseline: BASELINE })).toBe(2_000n);
  expect(branchPointOf(APART, { baseline: followed })).toBe(2_000n);
  expect(branchPointOf(position(2_000n), { baseline: CONFLICT })).toBe(2_000n);
});

test('a branch begins before WAL in which the shards may differ', () => {
  const resuming = (pageserverLsn: bigint) => ({ phase: 'Resuming', lsn: 1_000n, pageserverLsn });
  expect(branchPointOf(APART, { baseline: CONFLICT })).toBe(500n);
  expect(branchPointOf(APART, { baseline: { ...BASELINE, replacedSpan: { fromLsn: 400n, untilLsn: 2_500n } } })).toBe(
    400n,
  );
  expect(branchPointOf(APART, { baseline: proposeHistory(CONFLICT, [], APART) })).toBe(500n);
  expect(branchPointOf(APART, { baseline: BASELINE }, resuming(2_000n))).toBe(1_000n);
  expect(branchPointOf(APART, { baseline: BASELINE }, resuming(1_500n))).toBe(2_000n);
});

test('if a compute could have started on outdated replicas, a branch begins where the shards last agreed', () => {
  const baseline = { ...BASELINE, shardsAgreeLsn: 300n };
  const doubted = { baseline, hadOutdatedVoters: true };
  expect(branchPointOf(APART, { baseline })).toBe(2_000n);
  expect(doubtAboutShards(APART, { baseline })).toBeUndefined();
  expect(branchPointOf(APART, doubted)).toBe(300n);
  expect(doubtAboutShards(APART, doubted)).toEqual({ kind: 'Earlier', lsn: 300n, laterLsn: 2_000n });
  expect(branchPointOf(position(2_000n), doubted)).toBe(2_000n);
  expect(doubtAboutShards(position(300n, { highestLsn: 3_000n }), doubted)).toBeUndefined();
});

test('a branch is unproven if the shards were never seen to agree', () => {
  for (const hadOutdatedVoters of [true, false]) {
    const doubted = { baseline: BASELINE, hadOutdatedVoters };
    expect(branchPointOf(APART, doubted)).toBe(2_000n);
    expect(doubtAboutShards(APART, doubted)).toEqual({ kind: 'Unproven', laterLsn: 2_000n });
    expect(doubtAboutShards(position(2_000n), doubted)).toBeUndefined();
  }
});

test('existing branches are in doubt if they begin after the shards last agreed, except for the advised one', () => {
  const agreed = { ...BASELINE, shardsAgreeLsn: 300n };
  const doubtedOf = (known: object) => {
    const advised = { timelineId: newBranchIdOf(TIMELINE, APART, known), lsn: 2_000n };
    const branches = [{ timelineId: 'early', lsn: 300n }, { timelineId: 'late', lsn: 301n }, advised];
    return branchesThatMayMix(TIMELINE, { ...APART, branches }, known);
  };
  expect(doubtedOf({ baseline: agreed })).toEqual([]);
  expect(doubtedOf({ baseline: agreed, hadOutdatedVoters: true })).toEqual(['late']);
  expect(doubtedOf({ baseline: BASELINE })).toEqual(['early', 'late']);
});

test('the id of the advised branch follows the advised LSN, but not while a person chooses the LSN', () => {
  const idsOf = (more: object) =>
    new Set([BASELINE, CONFLICT].map((each) => newBranchIdOf(TIMELINE, APART, { baseline: { ...each, ...more } })));
  expect(idsOf({ shardsAgreeLsn: 300n }).size).toBe(2);
  expect(idsOf({}).size).toBe(1);
});
