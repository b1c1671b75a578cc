import { expect, test } from 'vitest';
import { hasLastWriter, wasAtRest } from '../../../src/domain/rescue/last-commits.ts';

const PLAN = { lsn: 900n, committedLsn: 900n, pageserverLsn: 900n, absent: [] };
const WATCH = { lastRead: { atMs: 1_000, endLsn: 900n }, roundMs: 60_000, pageserverStartedMs: 1, wallTimeMs: 90_000 };

test.each([
  ['all was watched', {}, {}, true],
  ['another operator has read it', {}, { lastRead: undefined }, false],
  ['the read is old', {}, { wallTimeMs: 300_000 }, false],
  ['the pageserver has restarted', {}, { pageserverStartedMs: 2_000 }, false],
  ['the pageserver does not say when it started', {}, { pageserverStartedMs: Number.NaN }, false],
  ['the pageserver has more', { pageserverLsn: 901n }, {}, false],
  ['a survivor has more', { lsn: 901n }, {}, false],
  ['remote storage has more, which is left out', { unusedRemoteLsn: 901n }, {}, false],
  ['a member is away', { absent: [3n] }, {}, false],
])('whether a timeline was at rest when %s', (_, plan, watch, expected) => {
  expect(wasAtRest({ ...PLAN, ...plan } as never, { ...WATCH, ...watch } as never)).toBe(expected);
});

test.each([
  ['has reached a new replica', {}, true],
  ['is only listed by a survivor', { flushLsn: 900n }, false],
  ['has left again', { computes: 0 }, false],
  ['has begun the timeline again', { termHistory: [{ term: 4n, lsn: 500n }] }, false],
  ['is of another term', { term: 5n, termHistory: [{ term: 5n, lsn: 1n }] }, false],
])('whether a compute that %s is the last writer', (_, changes, expected) => {
  const status = { flushLsn: 1n, computes: 1, hasMetCompute: true, term: 4n, termHistory: [{ term: 4n, lsn: 1n }] };
  const input = {
    baseline: { startLsn: 1n, commitLsn: 900n, term: 4n },
    replicas: [{ status: { ...status, ...changes } }],
  };
  expect(hasLastWriter(input as never)).toBe(expected);
});
