import { expect, test } from 'vitest';
import { awaitsPageserver } from '../../../src/domain/replicas/pageserver-position.ts';

/** A compute has filled a replica up to `endLsn`, after the pageserver had been found ahead of it, at 400. */
function awaits(endLsn: bigint, lowestLsn: bigint, highestLsn: bigint, continuity = 'Yes'): boolean {
  const sharedCommit = { continuity, lsn: lowestLsn - 10n, askedLsn: lowestLsn };
  const status = { timelineStartLsn: 100n, commitLsn: endLsn, flushLsn: endLsn, compute: 'Streaming', sharedCommit };
  return awaitsPageserver({ id: 1, status }, new Map(), {
    lowestLsn,
    highestLsn,
    shortfall: { lsn: 400n, absent: [] },
  });
}

test("a refilled replica is proven by the pageserver's last commit", () => {
  expect(awaits(500n, 400n, 400n)).toBe(false);
  expect(awaits(500n, 400n, 400n, 'Unknown')).toBe(true);
});

test("the first shard's commit is no proof for a shard at another position", () => {
  expect(awaits(500n, 300n, 400n)).toBe(true);
  expect(awaits(500n, 400n, 500n)).toBe(true);
});

test('a refilled replica is proven once every shard has read from it', () => {
  expect(awaits(500n, 450n, 500n, 'Unknown')).toBe(false);
});

test('a replica that ends between two shards needs no such proof', () => {
  expect(awaits(350n, 300n, 400n)).toBe(false);
});
