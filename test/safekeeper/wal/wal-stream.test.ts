import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { lsn } from '../../../src/domain/lsn.ts';
import { WalStream } from '../../../src/safekeeper/wal/wal-stream.ts';
import { timelineId } from '../../support/transfer/harness.ts';

const MINUTE_MS = 60_000;
/** A safekeeper closes a connection when it has waited that long for the client. */
const READ_TIMEOUT_MS = 10 * MINUTE_MS;
const PIECE_BYTES = 1000;

/** A safekeeper whose WAL arrives slowly: a message each time that the clock has moved by `pauseMs`. */
function slowSafekeeper(pauseMs: number) {
  const written: Buffer[] = [];
  let nowMs = 0;
  let heardAtMs = 0;
  let position = 0;
  const greetings = [message('R', Buffer.alloc(4)), message('Z', Buffer.from('I')), message('W', Buffer.alloc(3))];
  return {
    written,
    clock: { monotonicMs: () => nowMs },
    write: (text: string) => {
      written.push(Buffer.from(text, 'latin1'));
      heardAtMs = nowMs;
    },
    read: () => {
      const greeting = greetings.shift();
      if (greeting !== undefined) return Promise.resolve(greeting);
      nowMs += pauseMs;
      if (nowMs - heardAtMs >= READ_TIMEOUT_MS) return Promise.resolve(undefined);
      position += PIECE_BYTES;
      return Promise.resolve(walMessage(position - PIECE_BYTES, Buffer.alloc(PIECE_BYTES)));
    },
  };
}

function message(kind: string, body: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(body.length + 4);
  return Buffer.concat([Buffer.from(kind), length, body]);
}

function walMessage(position: number, wal: Uint8Array): Buffer {
  const header = Buffer.alloc(25);
  header.write('w');
  header.writeBigUInt64BE(BigInt(position), 1);
  return message('d', Buffer.concat([header, wal]));
}

/** Reads until the stream fails. The messages arrive in chunks of the given sizes, each in the same buffer. */
async function readAll(messages: readonly Buffer[], chunkSizes: readonly number[]) {
  let rest = Buffer.concat([message('W', Buffer.alloc(3)), ...messages]);
  const buffer = Buffer.alloc(Math.max(...chunkSizes));
  let reads = 0;
  const read = async () => {
    const count = rest.copy(buffer, 0, 0, chunkSizes[reads++ % chunkSizes.length]);
    rest = rest.subarray(count);
    return count === 0 ? undefined : buffer.subarray(0, count);
  };
  const timeline = timelineId('1'.repeat(32), '2'.repeat(32));
  const request = { timeline, from: lsn(0n), term: undefined, token: undefined, clock: { monotonicMs: () => 0 } };
  const stream = await WalStream.open({ read, write: () => undefined }, request);
  const pieces: Buffer[] = [];
  try {
    for (;;) pieces.push(Buffer.from(await stream.read()));
  } catch (error) {
    return { pieces, error };
  }
}

test('messages that arrive together are one piece', async () => {
  const { pieces } = await readAll([walMessage(0, Buffer.from('ab')), walMessage(2, Buffer.from('cd'))], [1000]);
  expect(pieces.map(String)).toEqual(['abcd']);
});

test.each<[string, (position: number) => Buffer, string]>([
  ['the end', () => Buffer.alloc(0), 'the connection was closed'],
  ['a gap', (position) => walMessage(position + 1, Buffer.alloc(50)), 'WAL is missing'],
  ['an overlap', (position) => walMessage(position - 1, Buffer.alloc(50)), 'WAL is missing'],
  ['an empty message', (position) => walMessage(position, Buffer.alloc(0)), 'WAL is missing'],
  ['a short length', (position) => walMessage(position, Buffer.alloc(9)).fill(5, 4, 5), 'WAL is missing'],
  ['a keepalive', () => message('d', Buffer.alloc(40, 'k')), 'there is no WAL'],
  ['an error', () => message('E', Buffer.from(`M${'broken '.repeat(9)}\0`)), 'broken'],
])('all WAL before %s is read and nothing else, however it is split', async (_name, last, problem) => {
  const parts = fc.array(fc.uint8Array({ minLength: 1, maxLength: 80 }), { minLength: 1 });
  const chunkSizes = fc.array(fc.integer({ min: 1, max: 300 }), { minLength: 1 });
  await fc.assert(
    fc.property(parts, chunkSizes, async (wal, sizes) => {
      const messages = wal.map((part, index) => walMessage(Buffer.concat(wal.slice(0, index)).length, part));
      const { pieces, error } = await readAll([...messages, last(Buffer.concat(wal).length)], sizes);
      expect(Buffer.concat(pieces)).toEqual(Buffer.concat(wal));
      expect(pieces.filter(({ length }) => length === 0)).toEqual([]);
      expect(error).toMatchObject({ reason: 'WalNotStreamed', message: expect.stringContaining(problem) });
    }),
  );
});

test('a copy may take longer than a safekeeper waits for a sign of life', async () => {
  const safekeeper = slowSafekeeper(MINUTE_MS / 2);
  const { clock, written } = safekeeper;
  const timeline = timelineId('1'.repeat(32), '2'.repeat(32));
  const request = { timeline, from: lsn(0n), term: undefined, token: undefined, clock };
  const stream = await WalStream.open(safekeeper, request);
  const greetingCount = written.length;
  for (let count = 0; count < 100; count++) expect(await stream.read()).toHaveLength(PIECE_BYTES);
  const signs = written.slice(greetingCount);
  expect(signs.length).toBeGreaterThanOrEqual(100 / 2 - 1);
  // One for each minute and no more: each makes the safekeeper take a lock.
  expect(signs.length).toBeLessThanOrEqual(100 / 2 + 1);
  const status = message('d', Buffer.concat([Buffer.from('r'), Buffer.alloc(33)]));
  for (const sign of signs) expect(sign).toEqual(status);
});
