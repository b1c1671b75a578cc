import { expect, test } from 'vitest';
import { parseListenAddress } from '../../../src/cli/options/values.ts';
import { HttpClient } from '../../../src/http/client.ts';
import { listen } from '../../../src/http/server.ts';

test.each([
  ['127.0.0.1:7676', '127.0.0.1'],
  ['localhost:7676', 'localhost'],
  ['[::1]:7676', '::1'],
  ['::1:7676', '::1'],
  [':7676', ''],
  ['*:7676', ''],
])('%s is an address to listen at', (text, host) => {
  expect(parseListenAddress(text)).toEqual({ host, port: 7676 });
});

test.each(['7676', '127.0.0.1', 'http://127.0.0.1:7676', '[::]:99999', ''])('"%s" is none', (text) => {
  expect(() => parseListenAddress(text)).toThrow('must be host:port');
});

test(':0 listens at all addresses, and the URL of a server can be used as it is', async () => {
  await using everywhere = await listen((_, response) => response.end('here'), parseListenAddress(':0'));
  await using client = new HttpClient();
  const get = async (url: string) =>
    (await client.request({ method: 'GET', url, timeoutMs: 60_000 }, new AbortController().signal)).text;
  expect(await get(`http://127.0.0.1:${everywhere.port}`)).toBe('here');
  expect(new URL(everywhere.url).port).toBe(String(everywhere.port));
});
