import { expect, test } from 'vitest';
import { type Lsn, lsn, parseLsn } from '../../../src/domain/lsn.ts';
import { encodeEmptyRecord } from '../../../src/safekeeper/wal/empty-record.ts';
import { endsWithoutCommit, findLastCommit, hasNothingBefore } from '../../../src/safekeeper/wal/last-commit.ts';
import { segmentFileName, segmentNumber } from '../../../src/safekeeper/wal/wal-segment.ts';
import { readGzipFixture } from '../../support/fixtures.ts';
import { readTarFixture } from '../../support/transfer/tar-fixtures.ts';

// The WAL that a real Postgres has written, and its records as pg_waldump lists them.

const SEGMENT = 1 << 20;
const files = await readTarFixture('wal', 'safekeeper-1m', 'files.tar.gz');
const records = readGzipFixture('wal', 'safekeeper-1m', 'records.csv.gz')
  .toString()
  .trim()
  .split('\n')
  .slice(1)
  .map((line) => line.split(','))
  .map(([start, size, end, kind]) => ({ start: parseLsn(start!)!, size: Number(size), end: parseLsn(end!)!, kind }));
function byteAt(position: Lsn): number | undefined {
  const name = segmentFileName(segmentNumber(position, SEGMENT), SEGMENT);
  return (files.get(name) ?? files.get(`${name}.partial`))?.[Number(position) % SEGMENT];
}

// The list does not tell a commit from the other records of transactions. That is in the 17th byte.
const commits = records
  .flatMap((each, at) => (each.kind === 'Transaction' && each.start % 8192n < 8176n ? { ...each, at } : []))
  .filter(({ start }) => (byteAt(lsn(start + 16n))! & 0x70) === 0);

function walUpTo(endLsn: Lsn) {
  const wal = {
    startLsn: records[0]!.start,
    endLsn,
    segmentBytes: SEGMENT,
    readCount: 0,
    async readByte(position: Lsn) {
      wal.readCount++;
      expect(position).toBeLessThan(endLsn);
      return byteAt(position);
    },
  };
  return wal;
}

const END = records.at(-1)!.end;

test('a commit is found from its end, with its time, whether the WAL goes on or not', async () => {
  const short = commits.filter(({ size, end }) => size < 100 && end < END);
  expect(short.length).toBeGreaterThan(100);
  for (const { start, end } of short) {
    const [whole, cut] = [walUpTo(END), walUpTo(end)];
    const found = await findLastCommit(whole, end);
    expect(found?.lsn).toBe(start);
    expect(new Date(Number(found!.timeUs / 1_000n)).getUTCFullYear()).toSatisfy((year) => year > 2023 && year < 2030);
    expect(await findLastCommit(cut, end)).toEqual(found);
    expect(Math.max(whole.readCount, cut.readCount)).toBeLessThan(50);
  }
});

test("a record is proven to be no commit exactly if it is not one of Postgres' transaction records", async () => {
  // The files have 1 MiB, but Postgres has written its page headers for segments of 16 MiB.
  const wal = { ...walUpTo(END), segmentBytes: 16 * SEGMENT };
  const sample = [...records.slice(7_000, 9_000), ...commits.filter(({ end }) => end < END)];
  for (const { end, kind } of sample)
    expect(await endsWithoutCommit(wal, end), `${kind} up to ${end}`).toBe(kind !== 'Transaction');
  expect(await endsWithoutCommit({ ...walUpTo(END), readByte: async () => undefined }, records[0]!.end)).toBe(false);
});

test('WAL has nothing before a position only if zeros stand in place of the record that ends there', async () => {
  const sample = records.slice(1, -1).filter((_, at) => at % 7 === 0);
  const whole = walUpTo(END);
  for (const { start, end } of sample) {
    const zeroed = (until: Lsn) => ({ ...whole, readByte: async (at: Lsn) => (at < until ? 0 : byteAt(at)) });
    const results = [whole, zeroed(start), zeroed(end)].map((wal) => hasNothingBefore(wal, end));
    expect(await Promise.all(results)).toEqual([false, false, true]);
  }
});

test("a rescue's empty record after zeros has nothing before it, also across a page's header", async () => {
  for (const start of [0x20_0100n, 0x20_1ff8n, 0x20_2000n].map(lsn)) {
    const record = encodeEmptyRecord(start, 0xd116, SEGMENT);
    const wal = { startLsn: lsn(1n), endLsn: lsn(0x30_0000n), segmentBytes: SEGMENT };
    const readByte = async (at: Lsn) => record[Number(at - start)] ?? 0;
    expect(await hasNothingBefore({ ...wal, readByte }, start)).toBe(true);
    expect(await hasNothingBefore({ ...wal, readByte }, lsn(start - 64n))).toBe(false);
    expect(await hasNothingBefore({ ...wal, readByte: async () => undefined }, start)).toBe(false);
  }
});

test('other records are skipped, also across the headers of pages', async () => {
  const followed = commits.filter(
    ({ at, size }) =>
      size < 100 && records[at + 3] && records.slice(at + 1, at + 3).every(({ kind }) => kind !== 'Transaction'),
  );
  expect(followed.some(({ at, start }) => records[at + 2]!.end / 8192n > start / 8192n)).toBe(true);
  for (const { start, at } of followed)
    expect((await findLastCommit(walUpTo(END), records[at + 2]!.end))?.lsn).toBe(start);
});

test('the search gives up in a long transaction, in the middle of a record, and where WAL cannot be read', async () => {
  const last = records.find(
    (_, at) => at > 100 && records.slice(at - 100, at).every(({ kind }) => kind !== 'Transaction'),
  )!;
  const wal = walUpTo(END);
  expect(await findLastCommit(wal, last.start)).toBeUndefined();
  expect(wal.readCount).toBeLessThan(500);
  const { start, end } = commits[0]!;
  expect(await findLastCommit(walUpTo(END), lsn(start + 8n))).toBeUndefined();
  expect(await findLastCommit({ ...wal, readByte: async () => undefined }, end)).toBeUndefined();
});
