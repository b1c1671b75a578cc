import { expect, test } from 'vitest';
import { withAgreedShards } from '../../../src/domain/history/shards.ts';

const BASELINE = { startLsn: 100n, endLsn: 900n };
const KNOWN = { ...BASELINE, shardsAgreeLsn: 300n };
const uploaded = (uploadedLsn: bigint) => ({ isSharded: true, uploadedLsn });

test.each([
  ['follows the lowest upload', BASELINE, uploaded(500n), 500n],
  ['stays within the known commits', BASELINE, uploaded(1_000n), 900n],
  ['does not go back with a stale reading', BASELINE, uploaded(200n), 300n],
  ['stays while the timeline lacks replicas, also in a new baseline', BASELINE, undefined, 300n],
  ['stays while a shard may have a replaced history', { ...BASELINE, replacedEndLsn: 500n }, uploaded(500n), 300n],
  ['moves once every shard has passed a replaced history', { ...BASELINE, replacedEndLsn: 400n }, uploaded(500n), 500n],
])('the LSN at which the shards agree %s', (_, next, ingested, expected) => {
  expect(withAgreedShards(KNOWN, next, ingested).shardsAgreeLsn).toBe(expected);
});

test('nothing is stored for a tenant with one shard', () => {
  expect(withAgreedShards(BASELINE, BASELINE, { isSharded: false, uploadedLsn: 500n })).toBe(BASELINE);
});
