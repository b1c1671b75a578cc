import { expect, test } from 'vitest';
import { findConflict, proposeHistory, unprovenForkOf } from '../../../src/domain/replicas/conflict.ts';
import { position, baselineOf, written } from '../../support/domain/rescues.ts';

const logOf = (answer) => answer.status;

// The baseline is from the replica itself, as for an operator that has never seen the timeline before.
test.each([
  ['a later term', written(2_000, [2, 100], [3, 500]), 500n],
  ['the only term', written(2_000, [3, 100]), 100n],
])('a pageserver within a record of %s has another history', (_name, answer, forkLsn) => {
  const conflictIf = (withinRecordLsn?: bigint) =>
    findConflict(baselineOf(answer), [logOf(answer)], true, {
      wallTimeMs: 0,
      ingested: position(1_000n, { withinRecordLsn }),
    });
  expect(conflictIf(1_000n)).toMatchObject({ endLsn: forkLsn, conflict: [{ lsn: 1_000n }, { term: 3n, lsn: 2_000n }] });
  expect(conflictIf()).toBeUndefined();
});

test.each([
  ['are one side of the conflict', 500n, 1_000n, 500n],
  ['reach further than both sides', 500n, 5_000n, 500n + 3_000n],
  ['began elsewhere', 300n, 400n, 500n + 100n],
])('a plan counts replaced commits once if they %s', (_name, fromLsn, untilLsn, replacedBytes) => {
  const [old, next] = [written(1_000, [2, 100]), written(2_000, [2, 100], [3, 500])];
  const logs = [old, next].map(logOf);
  const replacedSpan = { fromLsn, untilLsn, untilMs: 0 };
  const conflict = { ...findConflict(baselineOf(next), logs, true, { wallTimeMs: 0 })!, replacedSpan };
  expect(proposeHistory(conflict, logs, position(2_000n))).toMatchObject({ endLsn: 2_000n, replacedBytes });
});

test.each([
  ['another term', 2],
  ['the same term', 1],
])('commits on a replica that was begun again in %s conflict with those of the old timeline', (_name, term) => {
  const old = written(2_000, [1, 100], [3, 700]);
  const conflictWith = (again) => findConflict(baselineOf(old), [old, again].map(logOf), true, { wallTimeMs: 0 });
  const conflict = conflictWith(written(900, [term, 500]));
  expect(conflict).toMatchObject({ endLsn: 500n, terms: [{ term: 1n, lsn: 100n }] });
  expect(conflict?.conflict).toContainEqual({ term: BigInt(term), lsn: 900n });
  expect(conflict?.conflict).toContainEqual({ term: 1n, lsn: 2_000n });
  expect(conflictWith(written(500, [term, 500]))).toBeUndefined();
});

test.each([
  ['both shards are past the end of the other history', 1_500n, 1_800n, true],
  ['the furthest shard is at the end of the other history', 800n, 900n, false],
  ['the slowest shard is at the end of the other history', 900n, 1_500n, false],
])(
  "the first shard's commit chooses a history for all shards only if none disputes it: %s",
  (_name, lowestLsn, highestLsn, isKept) => {
    const [old, next] = [written(900, [1, 100]), written(2_000, [1, 100], [2, 500])];
    const conflict = findConflict(baselineOf(next), [old, next].map(logOf), true, { wallTimeMs: 0 });
    const proven = { ...logOf(next), sharedCommit: { continuity: 'Yes', askedLsn: lowestLsn, lsn: 700n } };
    const chosen = proposeHistory(conflict, [proven], { lowestLsn, highestLsn });
    expect(chosen).toMatchObject({ decidedLsn: 500n });
    expect(unprovenForkOf(chosen)).toBe(isKept ? undefined : 500n);
  },
);
