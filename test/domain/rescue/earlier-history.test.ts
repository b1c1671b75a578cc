import { expect, test } from 'vitest';
import { startOfEarlierHistory } from '../../../src/domain/rescue/branch-facts.ts';

const BEFORE = { startLsn: 400n, readAtMs: 1_000 };
const AFTER = { startLsn: 100n, replacedBytes: 50n };
const RESTARTED_MS = 2_000;

test.each([
  ['the pageserver has restarted', BEFORE, AFTER, RESTARTED_MS, 100n],
  ["the pageserver's start is unknown", BEFORE, AFTER, undefined, 100n],
  [
    'a compute has created it again since a rescue',
    { ...BEFORE, rescue: 'a', replacedBytes: 1n },
    AFTER,
    RESTARTED_MS,
    100n,
  ],
  ['the pageserver has kept running', BEFORE, AFTER, 500, undefined],
  ['a rescue has made the pageserver upload', { ...BEFORE, rescue: 'a' }, AFTER, RESTARTED_MS, undefined],
  ['the history begins where it did', BEFORE, { ...AFTER, startLsn: 400n }, RESTARTED_MS, undefined],
  ['the start of the new history is unknown', BEFORE, { ...AFTER, startLsn: 0n }, RESTARTED_MS, undefined],
  ['no history was replaced', BEFORE, { startLsn: 100n }, RESTARTED_MS, undefined],
])("the LSN after which a timeline's branches are in doubt if %s", (_, before, after, startedMs, expected) => {
  expect(startOfEarlierHistory(before, after, startedMs)).toBe(expected);
});
