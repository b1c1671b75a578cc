import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { formatLsn, lsn } from '../../src/domain/lsn.ts';
import { decodeControlFile } from '../../src/safekeeper/control-file/control-file-codec.ts';
import {
  FIRST_IS_CONTRECORD,
  LONG_HEADER,
  LONG_PAGE_HEADER_BYTES,
  SHORT_PAGE_HEADER_BYTES,
  WAL_PAGE_BYTES,
  walPageMagic,
} from '../../src/safekeeper/wal/wal-page.ts';
import { placeTimeline, readTar, startTestAgent, TENANT } from '../support/agent/test-agent.ts';
import { readGzipFixture } from '../support/fixtures.ts';
import { expectFence } from '../support/domain/fences.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';
import { seededRandom } from '../support/seeded-random.ts';
import { generateWal, randomRecords, SYSTEM_ID } from '../support/safekeeper/wal-generator.ts';
import { runHere } from '../support/cli/run-here.ts';

const TIMELINE = `a${'7'.padStart(31, '0')}`;
const NAME = `${TENANT}/${TIMELINE}`;
/** As a safekeeper names the last segment of the recorded timeline, which ends at 0/53A00A0. */
const PARTIAL = '000000010000000000000053_1_00000000053A00A0_00000000053A00A0_sk1.partial';
const PARTIAL_BYTES = 0xa00a0;
const PG_VERSION = 160_009;

let directory: string;
let objects: string;
let file: string;
/** Of the recorded timeline. */
let segments: Map<string, Buffer>;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'remote-snapshot-'));
  file = join(directory, 'timeline.tar');
  objects = join(directory, 'remote', TENANT, TIMELINE);
  mkdirSync(objects, { recursive: true });
  segments = await readTar(readGzipFixture('snapshots', 'resident_14_segments.tar.gz'));
  segments.delete('safekeeper.control');
  for (const [name, content] of segments) {
    if (name.endsWith('.partial')) writeFileSync(join(objects, PARTIAL), content.subarray(0, PARTIAL_BYTES));
    else writeFileSync(join(objects, name), content);
  }
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

async function snapshot(...more: string[]) {
  const from = `file://${join(directory, 'remote')}`;
  const ran = await runHere(['snapshot', NAME, '--from', from, '--for', '3', '--to', file, ...more]);
  const last = ran.errors.trimEnd().split('\n').at(-1) ?? '';
  return { ...ran, said: last.startsWith('{') ? (JSON.parse(last) as Record<string, unknown>) : {} };
}

/**
 * Writes page headers into the first segment of a timeline that begins at `offset`, like a safekeeper: the page of the
 * first record seems to continue an earlier one, if need be with no bytes.
 */
function addHeaders(segment: Buffer, startLsn: bigint, offset: number): void {
  for (const page of new Set([0, offset - (offset % WAL_PAGE_BYTES)])) {
    const isFirst = page === 0;
    const hasRecord = offset - page < WAL_PAGE_BYTES;
    const headerBytes = isFirst ? LONG_PAGE_HEADER_BYTES : SHORT_PAGE_HEADER_BYTES;
    segment.writeUInt16LE(walPageMagic(PG_VERSION)!, page);
    segment.writeUInt16LE((isFirst ? LONG_HEADER : 0) | (hasRecord ? FIRST_IS_CONTRECORD : 0), page + 2);
    segment.writeUInt32LE(1, page + 4);
    segment.writeBigUInt64LE(startLsn + BigInt(page), page + 8);
    segment.writeUInt32LE(hasRecord ? offset - page - headerBytes : 0, page + 16);
  }
  segment.writeBigUInt64LE(SYSTEM_ID, 24);
  segment.writeUInt32LE(segment.length, 32);
  segment.writeUInt32LE(WAL_PAGE_BYTES, 36);
}

/** The segments of the archive, by number. */
async function archived(): Promise<string[]> {
  return [...(await readTar(readFileSync(file))).keys()].slice(1).map((name) => name.slice(22));
}

test('a timeline that every safekeeper has lost comes back from what they had uploaded', async () => {
  const made = await snapshot();
  expect(made.code, made.errors).toBe(0);
  expect(made.said).toMatchObject({ segments: 14, flushLsn: '0/53A00A0', fromLsn: '0/4600000', missing: [] });
  await using first = await startTestAgent({ id: 1 });
  await using second = await startTestAgent({ id: 2 });
  const data = join(directory, 'data');
  mkdirSync(data);
  const install = (peer: string, ...more: string[]) =>
    runHere(['install', file, '--data-dir', data, '--id', '3', '--peer', first.url, '--peer', peer, ...more]);

  const refused = await install(second.url);
  expect([refused.code, readdirSync(data)], refused.errors).toEqual([3, expect.not.arrayContaining([TENANT])]);
  expect(refused.errors).toContain('--all-lost');
  const unsure = await install(REFUSING_URL, '--all-lost', '--unknown-timeout', '1s');
  expect([unsure.code, readdirSync(data)], unsure.errors).toEqual([3, expect.not.arrayContaining([TENANT])]);

  const installed = await install(second.url, '--all-lost');
  expect(installed.code, installed.errors).toBe(0);
  const live = join(data, TENANT, TIMELINE);
  expectFence(decodeControlFile(readFileSync(join(live, 'safekeeper.control'))).term);
  for (const [name, content] of segments) expect(readFileSync(join(live, name)).equals(content), name).toBe(true);
});

test('with a replica left, --all-lost accepts no older archive', async () => {
  await snapshot('--since', '0/5000000');
  const prepare = async (data: string) => {
    await placeTimeline(data, {
      snapshot: 'resident_14_segments',
      timelineId: TIMELINE,
      change: (controlFile) => ({
        ...controlFile,
        term: 9n as typeof controlFile.term,
        termHistory: [{ term: 9n as typeof controlFile.term, lsn: controlFile.timelineStartLsn }],
      }),
    });
  };
  await using first = await startTestAgent({ id: 1, prepare });
  await using second = await startTestAgent({ id: 2, prepare });
  const data = join(directory, 'data');
  mkdirSync(data);
  const peers = ['--peer', first.url, '--peer', second.url];
  const { code, errors } = await runHere(['install', file, '--data-dir', data, '--id', '3', ...peers, '--all-lost']);
  expect(code, errors).toBe(3);
  expect(errors).toContain('too old');
});

test('without a partial segment the archive ends with the last whole record', async () => {
  rmSync(join(objects, PARTIAL));
  const { code, errors, said } = await snapshot();
  expect(code, errors).toBe(0);
  expect(said['segments']).toBe(13);
  expect(await archived()).toEqual([
    '46',
    '47',
    '48',
    '49',
    '4A',
    '4B',
    '4C',
    '4D',
    '4E',
    '4F',
    '50',
    '51',
    '52.partial',
  ]);
  // What follows is new WAL, and safekeepers upload only segments from this position on.
  const [control] = (await readTar(readFileSync(file))).values();
  expect(formatLsn(decodeControlFile(control!).backupLsn)).toBe('0/5200000');
});

test('says what is missing, and begins behind gaps or where it is told to', async () => {
  rmSync(join(objects, '00000001000000000000004A'));
  const behind = await snapshot();
  expect(behind.said).toMatchObject({ fromLsn: '0/4B00000', missing: ['before 0/4B00000 remote storage has gaps'] });
  const short = await snapshot('--force', '--since', '0/5200010');
  expect(short.said).toMatchObject({ fromLsn: '0/5200000', segments: 2 });
  expect(short.said['missing']).toContain('WAL from 0/4B00000 to 0/5200000 is in remote storage only');
  expect(await archived()).toEqual(['52', '53.partial']);
});

test.each([
  ['behind the header', 0x28, true],
  ['on its first page', 0x340, true],
  ['on a later page', 0x12340, true],
  ['without a page header, as after a creation over HTTP', 0x12340, false],
])('the first segment of a timeline that begins %s is enough', async (_, offset, hasHeaders) => {
  for (const name of readdirSync(objects)) rmSync(join(objects, name));
  const segment = Buffer.alloc(1024 * 1024);
  const segmentLsn = BigInt(16 * segment.length);
  const startLsn = lsn(segmentLsn + BigInt(offset));
  const records = randomRecords(seededRandom(1), 10_000, 5_000);
  const options = { startLsn, segmentSize: segment.length, pgVersion: PG_VERSION, records, onRecord: () => {} };
  for (const piece of generateWal(options)) {
    const at = Number(piece.lsn - segmentLsn);
    if (at < segment.length) segment.set(piece.bytes, at);
  }
  if (hasHeaders) addHeaders(segment, segmentLsn, offset);
  else segment.fill(0, 0, offset);
  writeFileSync(join(objects, '000000010000000000000010'), segment);
  const { code, errors, said } = await snapshot();
  expect(code, errors).toBe(0);
  expect(said).toMatchObject({ segments: 1, flushLsn: expect.stringMatching(/^0\/10F[A-F]/) as string });
  const [control] = (await readTar(readFileSync(file))).values();
  expect(decodeControlFile(control!).timelineStartLsn).toBe(startLsn);
});

test.each([
  ['a higher term and less WAL', '9000_0000000005300100_0000000005300100_sk2', 0],
  ['a higher term and more WAL', '9000_00000000053F0000_00000000053F0000_sk1', 3_600],
])('a partial segment of an earlier incarnation with %s is not used', async (_, name, ageSeconds) => {
  const path = join(objects, `000000010000000000000053_${name}.partial`);
  writeFileSync(path, Buffer.alloc(256));
  utimesSync(join(objects, PARTIAL), 10_000, 10_000);
  utimesSync(path, 10_000, 10_000 - ageSeconds);
  expect((await snapshot()).said).toMatchObject({ flushLsn: '0/53A00A0' });
});

test('says when a gap hides WAL that is known to have been committed', async () => {
  rmSync(join(objects, '000000010000000000000052'));
  const { code, errors, said } = await snapshot();
  expect(code, errors).toBe(0);
  expect(said['missing']).toEqual(['WAL up to 0/53A00A0 was committed, but is gone']);
});

test('nothing is written when there is no WAL, or something else', async () => {
  for (const name of readdirSync(objects)) writeFileSync(join(objects, name), Buffer.alloc(1024 * 1024, 7));
  const odd = await snapshot();
  expect([odd.code, odd.errors]).toEqual([1, expect.stringContaining('is not WAL of Postgres')]);
  rmSync(objects, { recursive: true });
  const none = await snapshot();
  expect([none.code, none.errors]).toEqual([1, expect.stringContaining('has no WAL')]);
  expect(readdirSync(directory)).not.toContain('timeline.tar');
});
