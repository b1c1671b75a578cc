import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { Failure } from '../../src/base/failure.ts';
import { withFingerprints } from '../../src/controllers/timeline/fingerprints.ts';
import { continuityOf } from '../../src/domain/fingerprint.ts';
import { relate } from '../../src/domain/history/history.ts';
import { findConflict } from '../../src/domain/replicas/conflict.ts';
import { NO_MEMBER_FACTS } from '../../src/domain/replicas/timeline-facts.ts';
import { SILENT } from '../support/domain/observations.ts';
import { changed, baselineOf, written } from '../support/domain/rescues.ts';

const MIB = 2 ** 20;
const [START, OLD_END, NEW_END] = [16 * MIB, 17 * MIB, 18 * MIB];
const sha256 = (text: string) => createHash('sha256').update(text).digest('hex');
const upTo = (end: number, more = {}) =>
  changed(written(end, [2, START]), { horizonLsn: BigInt(START), computes: 0, ...more });
const BASELINE = baselineOf(upTo(OLD_END), {
  fingerprint: {
    fromLsn: BigInt(OLD_END - 65_536),
    lsn: BigInt(OLD_END),
    digest: BigInt(`0x${sha256('first').slice(0, 12)}`),
    readAtMs: 1,
  },
});

/** Each safekeeper hashes to what `bytes` says, or fails in that way. */
async function read(answer, bytes: readonly string[], options = {}) {
  const {
    isOffloaded = false,
    baseline = BASELINE,
    hollow = [],
    third = answer,
    isStale = false,
    startedMs = 0,
  } = options;
  const requests: string[] = [];
  const clientOf = (own: string) => ({
    walPlacement: async () => (requests.push('placement'), { isOffloaded }),
    walServiceView: async () => undefined,
    async walDigest(_timeline, { from, until }) {
      requests.push('digest');
      if (own === 'LostFile' && until - from < 100n)
        return { kind: 'Read', sha256: sha256('\0'.repeat(Number(until) - Number(from))) };
      if (own === 'LostFileAndStops' && until - from < 100n) throw new Failure('Unreachable', 'connection refused');
      if (own === 'Timeout') throw new Failure('DeadlineExceeded', 'it took too long');
      return own === 'Unreadable' ? { kind: own } : { kind: 'Read', sha256: sha256(own) };
    },
  });
  const ids = [1n, 2n, 3n];
  const before = upTo(OLD_END).status;
  const context = {
    cluster: {
      safekeepers: new Map(ids.map((id, at) => [id, { client: clientOf(bytes[at]!) }])),
      inventory: { views: new Map(ids.map((id) => [id, { process: startedMs }])) },
    },
    record: {
      isStale,
      memberFacts: { ...NO_MEMBER_FACTS, hollow },
      positions: { baseline, replicas: new Map(ids.map((id) => [id, before])) },
    },
    status: {},
    clock: { wallTimeMs: () => 2, monotonicMs: () => 2 },
  };
  const observation = new Map(ids.map((id) => [id, { id, answer: id === 3n ? third : answer }]));
  const hashed = await withFingerprints(context as never, observation as never, new AbortController().signal);
  const kinds = [...hashed.values()].map(({ answer }) =>
    answer.kind === 'Status' ? relate(baseline, answer.status).kind : answer.kind,
  );
  const logs = [...hashed.values()].flatMap(({ answer }) => answer.status ?? []);
  return { requests, kinds, hasConflict: findConflict(baseline, logs, true, { wallTimeMs: 2 }) !== undefined };
}

const all = (value: string) => [value, value, value];

test('an idle timeline costs no request, also without a fingerprint', async () => {
  expect((await read(upTo(OLD_END), all('first'))).requests).toEqual([]);
  expect((await read(upTo(OLD_END), all('first'), { baseline: baselineOf(upTo(OLD_END)) })).requests).toEqual([]);
});

test('an idle timeline is checked once after its safekeepers have restarted', async () => {
  const restarted = { isStale: true, startedMs: 2 };
  expect(await read(upTo(OLD_END), all('second'), restarted)).toMatchObject({ kinds: all('Other'), hasConflict: true });
  expect(await read(upTo(OLD_END), all('first'), restarted)).toMatchObject({
    kinds: all('Extension'),
    hasConflict: false,
  });
  expect((await read(upTo(OLD_END), all('first'), { ...restarted, isOffloaded: true })).requests).toEqual(
    all('placement'),
  );
  expect((await read(upTo(OLD_END), all('first'), { ...restarted, isStale: false })).requests).toEqual([]);
});

test("an idle timeline costs no request after the operator's own restart", async () => {
  expect((await read(upTo(OLD_END), all('first'), { isStale: true })).requests).toEqual([]);
});

test('an offloaded timeline is not woken, and raises no alarm', async () => {
  expect(await read(upTo(NEW_END), all('second'), { isOffloaded: true })).toEqual({
    requests: all('placement'),
    kinds: all('Extension'),
    hasConflict: false,
  });
});

test.each([
  ['the same bytes', all('first'), all('Extension')],
  ['other bytes in the same term', all('second'), all('Other')],
  ['other bytes on a majority', ['second', 'second', 'first'], ['Other', 'Other', 'Extension']],
  ['damage on one replica', ['first', 'second', 'first'], all('Extension')],
  ['WAL that was removed', all('Unreadable'), all('Extension')],
  ['a safekeeper that does not hash its own WAL', ['first', 'first', 'Timeout'], ['Extension', 'Extension', 'Unknown']],
])('a timeline has grown, with %s', async (_what, bytes, kinds) => {
  expect((await read(upTo(NEW_END), bytes)).kinds).toEqual(kinds);
});

test.each([
  ['it was seen hollow', { hollow: [1n] }],
  ['the third replica does not respond', { third: SILENT }],
])('a lost WAL file is no second history, but other bytes are, if %s', async (_what, options) => {
  expect((await read(upTo(NEW_END), ['LostFile', 'first', 'first'], options)).hasConflict).toBe(false);
  expect((await read(upTo(NEW_END), ['second', 'first', 'first'], options)).hasConflict).toBe(true);
});

test('a hollow replica whose safekeeper stops before its other bytes are explained is no second history', async () => {
  expect(await read(upTo(NEW_END), ['LostFileAndStops', 'first', 'first'], { hollow: [1n] })).toMatchObject({
    kinds: ['Unknown', 'Extension', 'Extension'],
    hasConflict: false,
  });
});

test('damage on one replica is no second history while the newest WAL has not reached the third', async () => {
  const options = { third: upTo(NEW_END - 100) };
  expect((await read(upTo(NEW_END), ['second', 'first', 'first'], options)).hasConflict).toBe(false);
});

test('remote storage that hangs, or that has a replaced history, raises no alarm', async () => {
  const later = upTo(40 * MIB, { horizonLsn: BigInt(39 * MIB), commitLsn: BigInt(OLD_END) });
  expect((await read(later, all('Timeout'))).kinds).toEqual(all('Extension'));
  const baseline = { ...BASELINE, replacedEndLsn: BigInt(NEW_END) };
  expect((await read(later, all('second'), { baseline })).kinds).toEqual(all('Extension'));
});

test.each([
  ['the same time', 5n, undefined, 'Yes'],
  ['an earlier time', 4n, undefined, 'No'],
  ['a later time, which it has learned here', 7n, 3n, 'No'],
  ['a later time from an earlier transaction', 7n, 7n, 'Unknown'],
  ['a later time, and none before', 7n, undefined, 'Unknown'],
])('a commit at time 5, where the pageserver has %s', (_what, latestUs, earlierUs, expected) => {
  expect(continuityOf({ timeUs: latestUs, earlierUs }, [{ timeUs: 5n }])).toBe(expected);
});
