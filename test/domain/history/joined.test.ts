import { expect, test } from 'vitest';
import { possibleJoinsOf, withJoin } from '../../../src/domain/history/joined.ts';
import { baselineOf, written } from '../../support/domain/rescues.ts';

const known = baselineOf(written(500, [1, 100]));
const logOf = (...values: Parameters<typeof written>) => written(...values).status;
const showing = (join: object) => ({ ...logOf(900, [1, 100], [2, 500]), sharedCommit: { continuity: 'Yes', join } });
const at = (lsn: bigint, more = {}) => ({ lowestLsn: lsn, highestLsn: lsn, isSharded: false, ...more });
const JOINED = showing({ kind: 'Joined', forkLsn: 500n, lsn: 700n });

test('a join is looked for only where the pageserver may have had more of another history', () => {
  const continued = logOf(900, [1, 100], [2, 500]);
  expect(possibleJoinsOf(known, continued, at(900n))).toEqual([]);
  expect(possibleJoinsOf(known, continued, at(900n, { shortfall: { lsn: 500n } }))).toEqual([]);
  expect(possibleJoinsOf(known, continued, at(900n, { shortfall: { lsn: 700n } }))).toEqual([500n]);
  expect(possibleJoinsOf(known, logOf(900, [1, 100], [2, 300]), at(900n))).toEqual([300n]);
});

test('a join is looked for at the first election that the operator has missed, and at the last four', () => {
  const joinsOf = (...starts: number[]) =>
    possibleJoinsOf(
      known,
      logOf(900, [1, 100], ...starts.map((lsn, count): [number, number] => [count + 2, lsn])),
      at(900n, { shortfall: { lsn: 700n } }),
    );
  expect(joinsOf(500, 600, 700)).toEqual([500n, 600n]);
  expect(joinsOf(500, 520, 540, 560, 580, 600)).toEqual([500n, 540n, 560n, 580n, 600n]);
});

test('a fingerprint that cannot be read after a loss proves nothing, so a join is looked for in its term', () => {
  const fingerprint = { fromLsn: 400n, lsn: 500n, digest: 7n, readAtMs: 0 };
  const baseline = baselineOf(written(500, [1, 100], [2, 300]), { fingerprint });
  const joinsOf = (fingerprints: object[] | undefined, ingested = at(900n, { shortfall: { lsn: 700n } })) =>
    possibleJoinsOf(baseline, { ...logOf(900, [1, 100], [2, 300]), fingerprints }, ingested);
  expect(joinsOf([])).toEqual([300n]);
  expect(joinsOf([fingerprint])).toEqual([]);
  expect(joinsOf(undefined)).toEqual([]);
  expect(joinsOf([], at(900n))).toEqual([]);
});

test('a known join is checked where it is, also after the baseline has switched to the new history', () => {
  const log = logOf(900, [1, 100], [2, 400], [3, 500]);
  const replacedSpan = { fromLsn: 300n, untilLsn: 500n, untilMs: 0 };
  const baseline = { ...baselineOf({ kind: 'Status', status: log }), replacedBytes: 200n, replacedSpan };
  expect(possibleJoinsOf(baseline, log, at(900n))).toEqual([400n, 500n]);
  const later = { ...baseline, replacedSpan: { ...replacedSpan, untilLsn: 600n } };
  expect(possibleJoinsOf(later, log, at(900n))).toEqual([400n]);
  expect(possibleJoinsOf({ ...later, joinedLsn: 700n }, log, at(900n))).toEqual([400n, 500n, 700n]);
});

test('a replica that begins after the join says nothing about it', () => {
  const late = { ...showing({ kind: 'OneHistory' }), timelineStartLsn: 800n };
  const baseline = withJoin({ baseline: known, ingested: at(900n) }, known, [late, JOINED]);
  expect(withJoin({ baseline, ingested: at(900n) }, baseline, [late])?.joinedLsn).toBe(700n);
});

test('a join outlasts the replicas that have shown it', () => {
  const baseline = withJoin({ baseline: known, ingested: at(900n) }, known, [JOINED]);
  expect(baseline).toMatchObject({ joinedLsn: 700n, replacedBytes: 200n });
  for (const logs of [[], [showing({ kind: 'Unknown' })]])
    for (const ingested of [at(900n), undefined])
      expect(withJoin({ baseline, ingested }, known, logs)?.joinedLsn).toBe(700n);
});

test.each([
  ['the pageserver has gone back', at(700n), []],
  ['a replica proves one history', at(900n), [JOINED, showing({ kind: 'OneHistory' })]],
])('a join is forgotten when %s, but not the loss of the old commits', (_when, ingested, logs) => {
  const baseline = { ...known, joinedLsn: 700n, replacedBytes: 200n };
  expect(withJoin({ baseline, ingested }, baseline, logs)).toEqual({ ...known, replacedBytes: 200n });
});

test('with several shards, only a pageserver that has gone back undoes a join', () => {
  const baseline = { ...known, joinedLsn: 500n };
  const joinedLsnAt = (ingested: object) =>
    withJoin({ baseline, ingested }, baseline, [showing({ kind: 'OneHistory' })])?.joinedLsn;
  expect(joinedLsnAt(at(900n, { isSharded: true }))).toBe(500n);
  expect(joinedLsnAt(at(900n, { isSharded: undefined }))).toBe(500n);
  expect(joinedLsnAt(at(400n, { isSharded: true, highestLsn: 900n }))).toBe(500n);
  expect(joinedLsnAt(at(500n, { isSharded: true }))).toBeUndefined();
});
