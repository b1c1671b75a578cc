import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect, test, vi } from 'vitest';
import { READ_BYTES } from '../../src/http/socket-reader.ts';
import { TlsReader } from '../../src/http/tls-reader.ts';
import { readFixture } from '../support/fixtures.ts';

async function open(serve: (socket: TLSSocket) => void) {
  const pair = { cert: readFixture('tls', 'safekeeper.crt'), key: readFixture('tls', 'safekeeper.key') };
  const server = createServer(pair, (peer) => serve(peer.on('error', () => undefined).resume())).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, ca: readFixture('tls', 'authority.crt') });
  await once(socket, 'secureConnect');
  const reader = new TlsReader(socket);
  const close = async () => {
    reader[Symbol.dispose]();
    await server[Symbol.asyncDispose]();
  };
  return { socket, reader, [Symbol.asyncDispose]: close };
}

test('reads everything in bounded pieces, and pauses while nobody reads', async () => {
  const sent = randomBytes(8 * READ_BYTES);
  await using connection = await open((peer) => peer.end(sent));
  const { reader, socket } = connection;
  await vi.waitUntil(() => socket.isPaused(), 30_000);
  const pieces: Buffer[] = [];
  for (let piece = await reader.read(); piece !== undefined; piece = await reader.read())
    pieces.push(Buffer.from(piece));
  expect(Buffer.concat(pieces).equals(sent)).toBe(true);
  expect(pieces[0]?.length).toBeGreaterThanOrEqual(READ_BYTES);
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(2 * READ_BYTES);
});

test('a waiting read, and each later one, gets the reason of the destruction', async () => {
  await using connection = await open(() => undefined);
  const { reader } = connection;
  const [reading, reason] = [reader.read(), new Error('stalled')];
  reader.destroy(reason);
  await expect(reading).rejects.toBe(reason);
  await expect(reader.read()).rejects.toBe(reason);
});

test('a broken connection is no clean end', async () => {
  await using connection = await open(() => undefined);
  const reading = connection.reader.read();
  connection.socket.destroy(new Error('reset'));
  await expect(reading).rejects.toThrow('reset');
});
