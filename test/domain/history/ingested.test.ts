import { expect, test } from 'vitest';
import { dependsOnMemory } from '../../../src/domain/history/ingested.ts';

test.each([
  ['all replicas begin after the upload', [9_000n, 9_000n, 9_500n], 8_192n, true],
  ['one replica has the WAL since the upload', [9_000n, 8_192n, 9_000n], 8_192n, false],
  ['only a page header lies in between', [8_216n, 8_216n, 8_216n], 8_192n, false],
  ['the pageserver has not reported its upload since its start', [9_000n, 9_000n, 9_000n], 0n, false],
  ['no replica has responded', [], 8_192n, false],
])('whether only the pageserver has some WAL if %s', (_, starts, uploadedLsn, expected) => {
  expect(dependsOnMemory(starts, { lowestLsn: 9_500n, highestLsn: 9_500n, uploadedLsn })).toBe(expected);
});
