import { expect, test } from 'vitest';
import { type Lsn, lsn } from '../../../src/domain/lsn.ts';
import { isWithinRecord, judgeLink } from '../../../src/safekeeper/wal/record-boundary.ts';
import { generateWal } from '../../support/safekeeper/wal-generator.ts';

const SEGMENT = 1 << 20;

test.each([SEGMENT + 8_192, 2 * SEGMENT])(
  'no record that begins near the page header at %i is missed',
  async (page) => {
    const wal = Buffer.alloc(3 * SEGMENT);
    const readByte = async (at: Lsn) => wal[Number(at)];
    const records = Array.from({ length: 3 }, () => ({ kind: 'Data', sizeBytes: 100 }) as const);
    for (let before = 0; before < 256; before += 8) {
      const startLsn = lsn(BigInt(page - before));
      const starts = [startLsn];
      const onRecord = ({ endLsn }: { endLsn: Lsn }) => void starts.push(endLsn);
      for (const piece of generateWal({ startLsn, segmentSize: SEGMENT, pgVersion: 170_000, records, onRecord }))
        wal.set(piece.bytes, Number(piece.lsn));
      for (const start of starts.slice(0, -1)) expect(await isWithinRecord(readByte, start, SEGMENT)).toBe(false);
    }
  },
);

const POSITION = lsn(0x1_0000_0100n);

test.each([
  ['a hole', 0n, false],
  ["the 0/28 of a branch's first record", 0x28n, false],
  ['the address of a large record', POSITION - 2n ** 30n, false],
  ['a small number', 16_384n, true],
  ['an address that is not aligned', POSITION - 41n, true],
  ['a later address', POSITION + 8n, true],
  ['an address too far back', POSITION - 3n * 2n ** 30n, true],
])('%s in the place of the link', async (_what, link, expected) => {
  const readByte = async (at: Lsn) => Number((link >> (8n * (at - POSITION - 8n))) & 255n);
  expect(await isWithinRecord(readByte, POSITION, SEGMENT)).toBe(expected);
  expect((await judgeLink(readByte, POSITION, SEGMENT)) === 'Impossible').toBe(expected);
});

test('WAL that cannot be read proves nothing', async () => {
  expect(await isWithinRecord(async () => undefined, POSITION, SEGMENT)).toBeUndefined();
});

/** Short and long records across a segment's first page. Each has zeros after its length, as data may, and as a first record's link does. */
function walOfZeros() {
  const wal = Buffer.alloc(3 * SEGMENT);
  const records = [9_000, 60, 100, 24, 20_000, 61, 8_000, 100].map(
    (sizeBytes) => ({ kind: 'Data', sizeBytes }) as const,
  );
  const starts: number[] = [];
  const onRecord = ({ startLsn }: { startLsn: Lsn }) => void starts.push(Number(startLsn));
  const startLsn = lsn(BigInt(2 * SEGMENT - 8_192));
  for (const piece of generateWal({ startLsn, segmentSize: SEGMENT, pgVersion: 170_000, records, onRecord }))
    wal.set(piece.bytes, Number(piece.lsn));
  const positions: number[] = [];
  for (let at = starts[0]!; at <= starts.at(-1)!; at += 8) {
    if (at % 8_192 < (at % SEGMENT < 8_192 ? 40 : 24)) continue;
    positions.push(at);
    if (!starts.includes(at)) wal.fill(0, at, at + 8);
  }
  const isWithin = (at: number) => isWithinRecord(async (each) => wal[Number(each)], lsn(BigInt(at)), SEGMENT);
  return { wal, starts, positions, isWithin };
}

test('with zeros in the place of the link, the records of the page decide', async () => {
  const { starts, positions, isWithin } = walOfZeros();
  const boundaries: number[] = [];
  for (const at of positions) if (!(await isWithin(at))) boundaries.push(at);
  expect(boundaries).toEqual(starts);
});

test('a hole earlier on the page leaves zeros without a meaning', async () => {
  const { wal, starts, isWithin } = walOfZeros();
  const position = starts[2]! + 40;
  expect(await isWithin(position)).toBe(true);
  wal.fill(0, starts[1], starts[2]);
  expect(await isWithin(position)).toBe(false);
  wal.fill(0, position - (position % 8_192), starts[1]);
  expect(await isWithin(position)).toBe(false);
});
