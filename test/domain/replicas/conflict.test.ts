import { expect, test } from 'vitest';
import { findConflict } from '../../../src/domain/replicas/conflict.ts';
import { position, baselineOf, written } from '../../support/domain/rescues.ts';

const logOf = (answer) => answer.status;

// The baseline is from the replica itself, as for an operator that has never seen the timeline before.
test.each([
  ['a later term', written(2_000, [2, 100], [3, 500]), 500n],
  ['the only term', written(2_000, [3, 100]), 100n],
])('a pageserver within a record of %s has another history', (_name, answer, forkLsn) => {
  const conflictIf = (isWithinRecord: boolean) =>
    findConflict(baselineOf(answer), [logOf(answer)], true, {
      wallTimeMs: 0,
      ingested: position(1_000n, { isWithinRecord }),
    });
  expect(conflictIf(true)).toMatchObject({ endLsn: forkLsn, conflict: [{ lsn: 1_000n }, { term: 3n, lsn: 2_000n }] });
  expect(conflictIf(false)).toBeUndefined();
});
