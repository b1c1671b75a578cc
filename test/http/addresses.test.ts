import { expect, test } from 'vitest';
import { HttpClient } from '../../src/http/client.ts';
import { isLinkLocal } from '../../src/http/addresses.ts';
import { listen } from '../../src/http/server.ts';

const never = new AbortController().signal;
const get = (url: string) => ({ method: 'GET', url, timeoutMs: 5_000 }) as const;

/** A server that counts its connections and answers with these headers. */
async function serve(status = 200, headers: Record<string, string> = {}) {
  let requests = 0;
  const server = await listen(
    (_request, response) => {
      requests++;
      response.writeHead(status, headers).end('ok');
    },
    { host: '127.0.0.1', port: 0 },
  );
  return { url: server.url, requests: () => requests, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

test.each(['169.254.0.1', '169.254.255.255', '::ffff:169.254.0.1', 'fe80::1', 'fe80::1%eth0', 'FEBF::1'])(
  '%s is link-local',
  (address) => expect(isLinkLocal(address)).toBe(true),
);

test.each(['127.0.0.1', '169.253.0.1', '169.255.0.1', '10.0.0.1', '::1', 'fec0::1', 'fd00::1', 'safekeeper-1', ''])(
  '"%s" is not link-local',
  (address) => expect(isLinkLocal(address)).toBe(false),
);

test.each(['127.0.0.1', 'localhost'])('a refused address is not connected to, as %s', async (host) => {
  await using server = await serve();
  const url = server.url.replace('127.0.0.1', host);
  await using client = new HttpClient({ refuses: () => 'is not for tests' });
  const failure = {
    reason: 'AddressRefused',
    message: expect.stringMatching(new RegExp(`^${host}.* is not for tests$`)),
  };
  await expect(client.request(get(url), never)).rejects.toMatchObject(failure);
  await expect(client.stream(get(url), never)).rejects.toMatchObject(failure);
  await expect(client.download(get(url), never)).rejects.toMatchObject(failure);
  expect(server.requests()).toBe(0);
});

test('any other address is connected to', async () => {
  await using server = await serve();
  await using client = new HttpClient({ refuses: (address) => (isLinkLocal(address) ? 'is link-local' : undefined) });
  const url = server.url.replace('127.0.0.1', 'localhost');
  expect((await client.request(get(url), never)).text).toBe('ok');
});

test('a redirect is a response, and is not followed', async () => {
  await using target = await serve();
  await using server = await serve(307, { location: target.url });
  await using client = new HttpClient();
  expect((await client.request(get(server.url), never)).status).toBe(307);
  const { status, body } = await client.download(get(server.url), never);
  body.destroy();
  expect(status).toBe(307);
  expect(target.requests()).toBe(0);
});
