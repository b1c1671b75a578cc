import { expect, test } from 'vitest';
import { historyOf, relate } from '../../../src/domain/history/history.ts';
import { migrateBaseline } from '../../../src/domain/replicas/timeline-facts.ts';
import { changed, written } from '../../support/domain/rescues.ts';

// test/model/history.ts compares `relate` with the records themselves, in every history of three members.

const logOf = (answer) => answer.status;
const HISTORY = historyOf(logOf(written(1_000, [2, 100], [4, 500])));

test.each([
  ['the same', written(1_000, [2, 100], [4, 500]), 'Extension', 1_000n],
  ['a later term at its end', written(2_000, [2, 100], [4, 500], [5, 1_000]), 'Extension', 1_000n],
  ['a shorter one', written(600, [2, 100], [4, 500]), 'Prefix', 600n],
  [
    'one that has been told of terms behind its end',
    changed(written(300, [2, 100], [9, 700]), { lastLogTerm: 2n }),
    'Prefix',
    300n,
  ],
  ['a tail that was never committed', changed(written(3_000, [2, 100]), { commitLsn: 500n }), 'Prefix', 500n],
  ['a tail that was committed', written(3_000, [2, 100]), 'Other', 500n],
  [
    'the same term at another position',
    changed(written(3_000, [2, 100], [4, 400]), { commitLsn: 400n }),
    'Other',
    400n,
  ],
  ['a later term within it', written(3_000, [2, 100], [4, 500], [5, 900]), 'Other', 900n],
  ['a later term within it that has written nothing', written(900, [2, 100], [4, 500], [5, 900]), 'Other', 900n],
  ['one that was made from remote storage', changed(written(900, [4, 100]), { term: 2n ** 41n }), 'Prefix', 900n],
  ['the same after a compute has gone on', written(3_000, [4, 100], [2 ** 41, 1_000]), 'Extension', 1_000n],
  ['the same without a fence', written(900, [4, 100]), 'Other', 100n],
  [
    'a tail that was never committed, behind a fence',
    changed(written(3_000, [2, 100]), { commitLsn: 500n, term: 2n ** 41n }),
    'Prefix',
    500n,
  ],
  ['one that began later', written(3_000, [1, 700]), 'Other', 700n],
  ['one that began behind its end', written(3_000, [1, 2_000]), 'Other', 1_000n],
  ['one that began earlier', written(3_000, [2, 10]), 'Other', 0n],
])('%s', (_name, answer, kind, sharedLsn) => {
  expect(relate(HISTORY, logOf(answer))).toEqual({ kind, sharedLsn });
});

test('a history keeps its last terms, and a log that left it before them still shows', () => {
  const terms = [2, 3, 4, 5, 6, 7].map((term): [number, number] => [term, 100 * term]);
  const history = historyOf(logOf(written(1_000, ...terms)));
  expect(history.terms.map(({ term }) => term)).toEqual([4n, 5n, 6n, 7n]);
  expect(relate(history, logOf(written(350, ...terms.slice(0, 2))))).toEqual({ kind: 'Prefix', sharedLsn: 350n });
  expect(relate(history, logOf(changed(written(5_000, [2, 200]), { commitLsn: 250n }))).kind).toBe('Prefix');
  expect(relate(history, logOf(written(5_000, [2, 200]))).kind).toBe('Other');
  expect(relate(history, logOf(written(390, [2, 200], [4, 250]))).kind).toBe('Other');
});

test('the record of an earlier release knows the furthest commit and its term from the replicas', () => {
  const replica = (commitLsn: bigint) => ({ commitLsn, flushLsn: commitLsn, term: 9n, lastLogTerm: 4n, generation: 0 });
  const stored = { startLsn: 100n, commitLsn: 600n, generation: 0 };
  const history = migrateBaseline(stored, [replica(600n), replica(1_000n), { commitLsn: 4_000n }]);
  expect(history).toMatchObject({ ...stored, endLsn: 1_000n, term: 4n });
  expect(relate(history, logOf(written(2_000, [2, 100], [4, 500]))).kind).toBe('Extension');
  expect(relate(history, logOf(written(2_000, [2, 100], [5, 900]))).kind).toBe('Other');
  expect(relate(migrateBaseline(stored, []), logOf(written(2_000, [2, 100], [5, 300]))).kind).toBe('Extension');
});
