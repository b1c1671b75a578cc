import { expect, test } from 'vitest';
import { branchesAfterCommit, dependsOnMemory } from '../../../src/domain/history/ingested.ts';

test.each([
  ['all replicas begin after the upload', [9_000n, 9_000n, 9_500n], 8_192n, true],
  ['one replica has the WAL since the upload', [9_000n, 8_192n, 9_000n], 8_192n, false],
  ['only a page header lies in between', [8_216n, 8_216n, 8_216n], 8_192n, false],
  ['the pageserver has not reported its upload since its start', [9_000n, 9_000n, 9_000n], 0n, false],
  ['no replica has responded', [], 8_192n, false],
])('whether only the pageserver has some WAL if %s', (_, starts, uploadedLsn, expected) => {
  expect(dependsOnMemory(starts, { lowestLsn: 9_500n, highestLsn: 9_500n, uploadedLsn })).toBe(expected);
});

test.each([
  ['no replica knows that its WAL is committed', 200n, [300n, 300n], 500n, [400n]],
  ['one replica does', 200n, [300n, 400n], 500n, []],
  ['the pageserver has uploaded its WAL', 400n, [300n, 300n], 500n, []],
  ["the pageserver's upload is unknown", undefined, [300n, 300n], 500n, []],
  ['no replica has its WAL', 200n, [300n, 300n], 392n, []],
])('whether a crash would stop a branch, if %s', (_case, uploadedLsn, commits, flushLsn, expected) => {
  const logs = commits.map((commitLsn) => ({ commitLsn, flushLsn }));
  const ingested = { lowestLsn: 500n, highestLsn: 500n, uploadedLsn, branches: [{ timelineId: 'b', lsn: 400n }] };
  expect(branchesAfterCommit(logs, ingested).map(({ lsn }) => lsn)).toEqual(expected);
});
