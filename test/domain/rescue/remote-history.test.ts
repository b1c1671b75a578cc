import { expect, test } from 'vitest';
import { type Baseline, withReplacedEnd } from '../../../src/domain/history/baseline.ts';
import { givenUpUploadsEnd, mayStorageDiffer } from '../../../src/domain/rescue/remote-history.ts';

const SEGMENT = 16n << 20n;
const endingAt = (endLsn: bigint, more = {}) => ({ endLsn, ...more }) as Baseline;

test.each([
  [SEGMENT + 100n, true],
  [SEGMENT - 100n, false],
])('a decision that takes the end back from %d to the first segment distrusts remote storage: %s', (end, isDoubted) => {
  const decided = withReplacedEnd(endingAt(end), endingAt(500n, { decidedLsn: 500n }));
  expect(mayStorageDiffer(decided)).toBe(isDoubted);
});

test.each(['Seeding', 'Copying'])(
  'segments that a rescue leaves out in %s are distrusted until they are filled again',
  (phase) => {
    const rescue = { phase, lsn: 500n, unusedRemoteLsn: 2n * SEGMENT };
    const rescued = withReplacedEnd(endingAt(500n), endingAt(500n), givenUpUploadsEnd([], rescue));
    const isDoubtedAt = (end: bigint) => mayStorageDiffer(withReplacedEnd(rescued, { ...rescued, endLsn: end }));
    expect([500n, 2n * SEGMENT - 8n, 2n * SEGMENT].map(isDoubtedAt)).toEqual([true, true, false]);
  },
);

test('a rescue that can still be cancelled has given up no segment', () => {
  expect(givenUpUploadsEnd([], { phase: 'Uploading', lsn: 500n, unusedRemoteLsn: SEGMENT })).toBe(0n);
});

test.each([
  ['Planned', true],
  ['Feeding', true],
  ['Probing', true],
  ['Replaying', true],
  ['Finalizing', true],
  ['Done', false],
])('the uploads of a compute on outdated replicas count as given up in %s: %s', (phase, isGivenUp) => {
  const replicas = [{ status: { lastLogTerm: 3n, commitLsn: SEGMENT + 100n } }];
  expect(givenUpUploadsEnd(replicas, { phase, lsn: 500n, foreignTerm: 3n })).toBe(isGivenUp ? SEGMENT + 100n : 0n);
});
