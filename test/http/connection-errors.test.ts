import { createServer } from 'node:net';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { createLogger } from '../../src/base/log.ts';
import { HttpClient } from '../../src/http/client.ts';
import { listen } from '../../src/http/server.ts';
import { openServerTls } from '../../src/http/tls.ts';
import { readFixture } from '../support/fixtures.ts';
import { startHttpStub } from '../support/http-stub.ts';

const settings = { ca: '--ssl-ca-file', token: '--auth-token-path' };

async function problemOf(url: string): Promise<unknown> {
  await using http = new HttpClient({ settings });
  const request = http.request({ method: 'GET', url, timeoutMs: 60_000 }, new AbortController().signal);
  return await request.then(
    () => undefined,
    (error: Error) => error.message,
  );
}

test('https to a port without TLS', async () => {
  await using stub = await startHttpStub((_request, response) => response.end());
  const url = stub.url.replace('http:', 'https:');
  expect(await problemOf(url)).toMatch(/no TLS.*http:/);
});

test('http to a port that speaks TLS', async () => {
  // Other TLS servers than Node's answer with an alert.
  const server = createServer((socket) => socket.end(Buffer.from('15030300020246', 'hex')));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await problemOf(url)).toMatch(/not HTTP.*https:/);
  server.close();
});

test('a certificate of an unknown authority', async () => {
  const read = (name: string) => Promise.resolve([readFixture('tls', name).toString()]);
  const source = { read, clock: systemClock, log: createLogger('silent') };
  const tls = await openServerTls({ cert: 'safekeeper.crt', key: 'safekeeper.key' }, source);
  await using server = await listen((_request, response) => response.end(), { host: '127.0.0.1', port: 0, tls });
  expect(await problemOf(server.url)).toMatch(/unknown CA.*--ssl-ca-file/);
});
