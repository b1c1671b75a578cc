import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { fingerprintOf } from '../../src/domain/fingerprint.ts';
import { parseTypedTimeline } from '../../src/domain/ids.ts';
import { type Lsn, lsn, SEGMENT_BYTES } from '../../src/domain/lsn.ts';
import { INVALID_GENERATION } from '../../src/domain/membership.ts';
import type { Baseline } from '../../src/domain/history/baseline.ts';
import type { Seed } from '../../src/domain/rescue/seed.ts';
import type { RestoreFailure } from '../../src/domain/start/restore-failure.ts';
import { term } from '../../src/domain/term.ts';
import { inheritedStorage } from '../../src/restore/pod/inherited-storage.ts';
import { decodeControlFile } from '../../src/safekeeper/control-file/control-file-codec.ts';
import { segmentFileName, segmentNumber } from '../../src/safekeeper/wal/wal-segment.ts';
import { filesOf, MEMBERS, run, startPeer, temporaryData, TENANT, TIMELINES } from '../support/restore/harness.ts';
import { generateWal } from '../support/safekeeper/wal-generator.ts';

const [FIRST = ''] = TIMELINES;
const ID = parseTypedTimeline(TENANT, FIRST)!;
const [ONE, TWO] = [BigInt(SEGMENT_BYTES), 2n * BigInt(SEGMENT_BYTES)];
const START = lsn(TWO - 100_000n);

/** Segments 1 and 2, and the ends of their records. Record 33 is the one that crosses into the second. */
const WAL = Buffer.alloc(2 * SEGMENT_BYTES);
const ENDS: Lsn[] = [];
const COMMIT_US = 1_900_000_000_000_001n;
/** Record 3 is the only commit. */
const records = Array.from(
  { length: 60 },
  (_, at) => ({ kind: at === 3 ? 'Commit' : 'Data', sizeBytes: 3_000, timeUs: COMMIT_US }) as const,
);
const onRecord = ({ endLsn }: { endLsn: Lsn }) => void ENDS.push(endLsn);
for (const piece of generateWal({ startLsn: START, segmentSize: SEGMENT_BYTES, pgVersion: 170_000, records, onRecord }))
  WAL.set(piece.bytes, Number(piece.lsn - ONE));
const end = (record: number) => ENDS[record]!;

const SEED: Seed = {
  lastCommitUs: 0n,
  lsn: end(5),
  relayUntilLsn: undefined,
  isProbe: true,
  term: term(0n),
  foreignTerm: undefined,
  membership: MEMBERS,
  pgVersion: 17,
  gone: [],
};
/** Term 3 has written from the start, and term 5 behind record 10. */
const RECORD: Baseline = {
  startLsn: START,
  commitLsn: START,
  endLsn: end(12),
  term: term(5n),
  terms: [
    { term: term(3n), lsn: START },
    { term: term(5n), lsn: end(10) },
  ],
  generation: INVALID_GENERATION,
  readAtMs: 0,
};

let remote: ReturnType<typeof temporaryData>;
const objects = () => join(remote.path, TENANT, FIRST);
const storageAt = (path: string) => inheritedStorage({ RESCUE_REMOTE_STORAGE: `{local_path='${path}'}` })!;
const nameOf = (position: bigint) => segmentFileName(segmentNumber(lsn(position), SEGMENT_BYTES), SEGMENT_BYTES);
const bytesUntil = (until: bigint) => WAL.subarray(until < TWO ? 0 : SEGMENT_BYTES, Number(until - ONE));

beforeEach(() => {
  remote = temporaryData();
  mkdirSync(objects(), { recursive: true });
});
afterEach(() => remote[Symbol.dispose]());

function uploadWhole(bytes = WAL.subarray(0, SEGMENT_BYTES)): void {
  writeFileSync(join(objects(), nameOf(ONE)), bytes);
}

function upload(owner: number, writer: number, flushed: number, committed = flushed, damaged?: number): void {
  const hex = (record: number) => end(record).toString(16).toUpperCase().padStart(16, '0');
  const bytes = Buffer.from(bytesUntil(end(flushed)));
  if (damaged !== undefined) bytes[Number(end(damaged) % ONE) - 100]! ^= 1;
  const name = `${nameOf(end(flushed))}_${writer}_${hex(flushed)}_${hex(committed)}_sk${owner}.partial`;
  writeFileSync(join(objects(), name), bytes);
}

/** The last record that is taken. */
async function taken(seed: Partial<Seed> = {}, record: Partial<Baseline> = {}): Promise<number | undefined> {
  const { signal } = new AbortController();
  const tail = await storageAt(remote.path)(ID, { ...SEED, ...seed }, { ...RECORD, ...record }, signal);
  return tail && ENDS.indexOf(tail.endLsn);
}

test('nothing is taken from an empty bucket, from before the seed, or from behind a gap', async () => {
  expect(await taken()).toBeUndefined();
  upload(1, 3, 5);
  upload(2, 5, 50);
  expect(await taken()).toBeUndefined();
});

test('whole segments count up to their last whole record, and the furthest partial one continues them', async () => {
  uploadWhole();
  upload(3, 5, 20);
  expect(await taken()).toBe(32);
  upload(1, 5, 40);
  upload(2, 5, 50, 45);
  expect(await taken()).toBe(50);
});

test('a damaged record ends the WAL, unless another safekeeper has uploaded it', async () => {
  upload(1, 5, 30, 30, 15);
  expect(await taken()).toBe(14);
  upload(2, 5, 20);
  expect(await taken()).toBe(20);
});

test('a whole segment of another history does not hide the partial one', async () => {
  uploadWhole(Buffer.alloc(SEGMENT_BYTES, 7));
  upload(1, 5, 20);
  expect(await taken()).toBe(20);
});

test("WAL is taken only if it has the pageserver's last commit, also from an earlier segment", async () => {
  const [same, other] = [{ lastCommitUs: COMMIT_US }, { lastCommitUs: COMMIT_US + 1n }];
  upload(1, 5, 20);
  expect([await taken(same), await taken(other)]).toEqual([20, undefined]);
  upload(2, 5, 50);
  expect(await taken({ ...same, lsn: end(40) })).toBeUndefined();
  uploadWhole();
  expect([await taken(same), await taken(other)]).toEqual([50, undefined]);
  expect([await taken({ ...same, lsn: end(40) }), await taken({ ...other, lsn: end(40) })]).toEqual([50, undefined]);
  expect(await taken({ ...same, lsn: end(1) })).toBeUndefined();
  // Where the timeline has begun again, WAL may have no commit before its start, but not another one.
  expect([await taken({ ...other, lsn: START }), await taken(other, { startLsn: SEED.lsn })]).toEqual([50, undefined]);
});

test('WAL is not taken if it has other bytes where the operator has seen later commits', async () => {
  const seen = (from: number, until: number, salt = '') => {
    const hash = createHash('sha256').update(WAL.subarray(Number(end(from) - ONE), Number(end(until) - ONE)));
    return { fingerprint: fingerprintOf({ fromLsn: end(from), lsn: end(until) }, hash.update(salt).digest('hex'), 0) };
  };
  upload(1, 5, 20);
  expect([await taken({}, seen(8, 12)), await taken({}, seen(8, 12, 'other'))]).toEqual([20, undefined]);
  // Neither a fingerprint that the pageserver has passed counts, nor one that the WAL does not reach.
  expect([await taken({}, seen(1, 5, 'other')), await taken({}, seen(15, 21, 'other'))]).toEqual([20, 20]);
  uploadWhole();
  upload(2, 5, 50);
  expect([await taken({}, seen(8, 12)), await taken({}, seen(8, 12, 'other'))]).toEqual([50, undefined]);
  expect([await taken({}, seen(30, 40)), await taken({}, seen(30, 40, 'other'))]).toEqual([50, 32]);
});

test("damage at the operator's fingerprint does not cost the WAL before it", async () => {
  const digest = createHash('sha256').update(WAL.subarray(Number(end(10) - ONE), Number(end(18) - ONE)));
  upload(1, 5, 30, 30, 15);
  const fingerprint = fingerprintOf({ fromLsn: end(10), lsn: end(18) }, digest.digest('hex'), 0);
  expect(await taken({}, { fingerprint })).toBe(14);
});

test('WAL that has only zeros before the seed is taken without a stored start, but not WAL with a hole before it', async () => {
  const withZeros = (from: Lsn, until: Lsn) =>
    Buffer.from(WAL.subarray(0, SEGMENT_BYTES)).fill(0, Number(from - ONE), Number(until - ONE));
  const seed = { lastCommitUs: COMMIT_US + 1n };
  uploadWhole(withZeros(end(4), end(5)));
  expect(await taken(seed)).toBe(32);
  uploadWhole(withZeros(end(3), end(4)));
  expect(await taken(seed)).toBeUndefined();
});

/** The first segment of a history that has records of this size behind the seed. */
function forkedSegment(sizeBytes: number): Buffer {
  const bytes = Buffer.alloc(2 * SEGMENT_BYTES);
  const forked = [...records.slice(0, 6), ...Array.from({ length: 4 }, () => ({ kind: 'Data', sizeBytes }) as const)];
  const options = { startLsn: START, segmentSize: SEGMENT_BYTES, pgVersion: 170_000, onRecord: () => undefined };
  for (const piece of generateWal({ ...options, records: forked })) bytes.set(piece.bytes, Number(piece.lsn - ONE));
  return bytes.subarray(0, SEGMENT_BYTES);
}

test.each([
  ['a record that is cut off', 200_000],
  ['sound records', 30_000],
])('an old whole segment with %s behind the seed gives way to a partial one', async (_, sizeBytes) => {
  uploadWhole(forkedSegment(sizeBytes));
  upload(1, 5, 15);
  expect(await taken()).toBe(15);
});

test('a whole segment does not give way to a partial one that is damaged, or older', async () => {
  uploadWhole();
  upload(1, 5, 20, 20, 15);
  expect(await taken()).toBe(32);
  uploadWhole(forkedSegment(200_000));
  const later = new Date(Date.now() + 60_000);
  utimesSync(join(objects(), nameOf(ONE)), later, later);
  expect(await taken()).toBeUndefined();
});

test.each([
  ['the same segment', 30, undefined, 30],
  ['an earlier segment', 50, undefined, 50],
  ['the same segment, with other bytes', 30, 2, 15],
  ['an earlier segment, with other bytes', 50, 2, 32],
])(
  "a safekeeper's later, shorter upload of %s hides its first only if they differ",
  async (_, first, differing, last) => {
    if (first > 32) uploadWhole();
    upload(1, 5, first);
    for (const name of readdirSync(objects())) utimesSync(join(objects(), name), 1_000, 1_000);
    upload(1, 5, 15, 15, differing);
    expect(await taken()).toBe(last);
  },
);

test('of an earlier term only what it had committed is taken', async () => {
  upload(1, 3, 30, 8);
  expect(await taken()).toBe(8);
  upload(2, 5, 25, 14);
  expect(await taken()).toBe(25);
  expect(await taken({ term: term(6n) })).toBe(14);
  upload(3, 6, 16);
  expect(await taken()).toBe(16);
});

test.each<[string, number, number, Partial<Seed>, Partial<Baseline>]>([
  ['is older than the writer at the seed', 2, 9, {}, {}],
  ['has committed where a later term has written', 3, 20, {}, {}],
  ['is of a later term that lacks known commits', 6, 11, {}, {}],
  ['is of the foreign compute', 6, 20, { foreignTerm: term(6n) }, {}],
  ['is older than the last rescue', 4, 20, {}, { terms: [], rescue: 'a' }],
  ['has WAL from before the last rescue', 9, 20, {}, { startLsn: end(2), rescue: 'a' }],
  ['is the copy of a relay', 0, 20, {}, { terms: [], term: term(0n) }],
])('a partial segment that %s is left', async (_, writer, flushed, seed, record) => {
  upload(1, writer, flushed);
  expect(await taken(seed, record)).toBeUndefined();
});

test('one that was written since the last rescue is taken', async () => {
  upload(1, 5, 20);
  expect(await taken({}, { rescue: 'a' })).toBe(20);
});

async function restoreWith(data: string, seed: Seed, storage: string | undefined) {
  await using first = await startPeer(1, []);
  await using second = await startPeer(2, []);
  const positions = () => ({ baseline: RECORD, replicas: new Map() });
  const timeline = { id: ID, hasGeneration: true, isDeleted: false, acceptedLoss: 'x', positions, seed };
  let failure: RestoreFailure | undefined;
  await run(data, [first, second], {
    readTold: async () => ({ timelines: new Map([[`${TENANT}/${FIRST}`, timeline]]), expectsTimelines: false }),
    repair: [ID],
    onPartial: 'wait',
    isManaged: true,
    findRemoteTail: storage === undefined ? undefined : storageAt(storage),
    onFailure: (each: RestoreFailure | undefined) => (failure = each),
  } as never);
  return { files: filesOf(data, FIRST), failure };
}

test('a probe becomes a relay that has the partial segment, owns no remote object, and outlasts a start', async () => {
  using data = temporaryData();
  uploadWhole();
  upload(1, 5, 50, 40);
  const before = readdirSync(objects());
  const { files } = await restoreWith(data.path, { ...SEED, term: term(6n) }, remote.path);
  const directory = join(data.path, TENANT, FIRST);
  expect([...files.keys()].sort()).toEqual([`${nameOf(TWO)}.partial`, 'safekeeper.control']);
  expect(decodeControlFile(readFileSync(join(directory, 'safekeeper.control')))).toMatchObject({
    termHistory: [{ term: 0n, lsn: SEED.lsn }],
    commitLsn: end(40),
    partialBackup: [],
  });
  const expected = Buffer.concat([bytesUntil(end(40))], SEGMENT_BYTES);
  expect(readFileSync(join(directory, `${nameOf(TWO)}.partial`)).equals(expected)).toBe(true);
  expect(readdirSync(objects())).toEqual(before);
  expect((await restoreWith(data.path, SEED, '/not/mounted')).failure).toBeUndefined();
});

test('storage that fails gets no seed planted and is reported, and no other seed reads it', async () => {
  using data = temporaryData();
  const missing = join(remote.path, 'not-mounted');
  const failed = await restoreWith(data.path, SEED, missing);
  expect(failed.files.has('safekeeper.control')).toBe(false);
  expect(failed.failure).toMatchObject({
    reason: 'RemoteWalUnreadable',
    message: expect.stringContaining(missing),
    timelines: [FIRST],
  });
  const plain = await restoreWith(data.path, { ...SEED, isProbe: undefined }, missing);
  expect([[...plain.files.keys()], plain.failure]).toEqual([['safekeeper.control'], undefined]);
});

test("a probe that lacks the pageserver's last commit fails if remote storage has later WAL", async () => {
  const seed = { ...SEED, lastCommitUs: undefined };
  upload(1, 3, 5);
  expect(await taken(seed)).toBeUndefined();
  upload(2, 5, 20);
  using data = temporaryData();
  const { files, failure } = await restoreWith(data.path, seed, remote.path);
  expect(files.has('safekeeper.control')).toBe(false);
  expect(failure).toMatchObject({ reason: 'RemoteWalUnreadable', message: expect.stringMatching(/its CRDs\.$/) });
  uploadWhole();
  await expect(taken(seed)).rejects.toThrow('CRDs');
});

test('a probe fails in a container without access to remote storage', async () => {
  using data = temporaryData();
  const { files, failure } = await restoreWith(data.path, SEED, undefined);
  expect([files.has('safekeeper.control'), failure?.reason]).toEqual([false, 'RemoteWalUnreadable']);
});

test("the safekeeper's credentials get their names back only when a rescue asks", async () => {
  const environment: NodeJS.ProcessEnv = {
    RESCUE_REMOTE_STORAGE: `{local_path='${remote.path}'}`,
    RESCUE_ENV_AWS_ACCESS_KEY_ID: 'key',
    RESCUE_ENV_NODE_OPTIONS: '--inspect',
  };
  const find = inheritedStorage(environment)!;
  const own = () => Object.keys(environment).filter((name) => !name.startsWith('RESCUE_'));
  expect(own()).toEqual([]);
  await find(ID, SEED, RECORD, new AbortController().signal);
  expect(own()).toEqual(['AWS_ACCESS_KEY_ID']);
});

test('only one probe at a time holds a segment in memory', async () => {
  using data = temporaryData();
  await using first = await startPeer(1, []);
  await using second = await startPeer(2, []);
  const ids = Array.from({ length: 8 }, (_, at) => parseTypedTimeline(TENANT, `${at + 1}`.repeat(32))!);
  const positions = () => ({ baseline: RECORD, replicas: new Map() });
  const told = { hasGeneration: true, isDeleted: false, acceptedLoss: 'x', positions, seed: SEED };
  const timelines = new Map(ids.map((id) => [`${TENANT}/${id.timelineId}`, { ...told, id }]));
  const isPlanted = ({ timelineId }) => existsSync(join(data.path, TENANT, timelineId, 'safekeeper.control'));
  const held: number[] = [];
  await run(data.path, [first, second], {
    readTold: async () => ({ timelines, expectsTimelines: false }),
    repair: ids,
    onPartial: 'wait',
    isManaged: true,
    findRemoteTail: async () => void held.push(held.length + 1 - ids.filter(isPlanted).length),
  } as never);
  expect(held).toEqual(ids.map(() => 1));
});
