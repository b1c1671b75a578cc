import { once } from 'node:events';
import { connect } from 'node:net';
import { describe, expect, test } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { createLogger } from '../../src/base/log.ts';
import { HttpClient, type HttpClientOptions, type HttpRequest } from '../../src/http/client.ts';
import type { CredentialSource } from '../../src/http/reloaded.ts';
import { listen } from '../../src/http/server.ts';
import { openClientTls, openServerTls, type ServerTls } from '../../src/http/tls.ts';
import { readFixture } from '../support/fixtures.ts';

const never = new AbortController().signal;
const LOCAL = { host: '127.0.0.1', port: 0 };
const SAFEKEEPER = { cert: 'safekeeper.crt', key: 'safekeeper.key' };
const RENEWED = { cert: 'safekeeper-renewed.crt', key: 'safekeeper-renewed.key' };
const get = (url: string): HttpRequest => ({ method: 'GET', url, timeoutMs: 60_000 });

const fixture = (name: string) => readFixture('tls', name).toString();
/** A valid certificate followed by an incomplete one. */
const cutBehind = (name: string) => fixture(name) + fixture('authority.crt').slice(0, 300);
const CUT = new Map(['safekeeper.crt', 'other-authority.crt'].map((name) => [`cut-${name}`, cutBehind(name)]));

/** Names of fixtures serve as paths. A test replaces a file by changing its fixture. */
function credentials() {
  const replaced = new Map<string, string>();
  const read = (name: string) => CUT.get(name) ?? fixture(name);
  const source: CredentialSource = {
    read: (path) => Promise.resolve([read(replaced.get(path) ?? path)]),
    clock: systemClock,
    log: createLogger('silent'),
  };
  return { replaced, source };
}

async function serve(paths: ServerTls, source: CredentialSource) {
  const sockets = new Set<unknown>();
  const tls = await openServerTls(paths, source);
  const server = await listen(
    (request, response) => {
      sockets.add(request.socket);
      response.end('done');
    },
    { ...LOCAL, tls },
  );
  return { server, sockets };
}

async function client(
  paths: Parameters<typeof openClientTls>[0],
  source: CredentialSource,
  more: HttpClientOptions = {},
) {
  return new HttpClient({ ...more, tls: await openClientTls(paths, source) });
}

test('a client accepts only certificates of its CAs', async () => {
  const { source } = credentials();
  const { server } = await serve(SAFEKEEPER, source);
  await using _server = server;
  expect(server.url).toMatch(/^https:/);
  await using trusting = await client({ ca: 'authority.crt' }, source);
  expect((await trusting.request(get(server.url), never)).text).toBe('done');
  for (const options of [{}, { ca: 'other-authority.crt' }]) {
    await using stranger = await client(options, source);
    await expect(stranger.request(get(server.url), never)).rejects.toMatchObject({ reason: 'Unreachable' });
  }
});

test('a download over HTTPS uses the same authorities and certificates', async () => {
  const { source } = credentials();
  const { server } = await serve({ ...SAFEKEEPER, clientCa: 'other-authority.crt' }, source);
  await using _server = server;
  const asked = { url: server.url, timeoutMs: 60_000 };
  await using known = await client({ ca: 'authority.crt', clientCertificate: RENEWED }, source);
  const { body } = await known.download(asked, never);
  let text = '';
  for await (const chunk of body) text += Buffer.from(chunk).toString();
  expect(text).toBe('done');
  for (const options of [{}, { ca: 'authority.crt', clientCertificate: SAFEKEEPER }]) {
    await using stranger = await client(options, source);
    await expect(stranger.download(asked, never)).rejects.toMatchObject({ reason: 'Unreachable' });
  }
});

test('downloads over HTTPS delay neither other requests nor each other', async () => {
  const { source } = credentials();
  await using server = await listen(
    (request, response) => (request.url === '/status' ? response.end('done') : response.write('the first of many')),
    { ...LOCAL, tls: await openServerTls(SAFEKEEPER, source) },
  );
  await using pulling = await client({ ca: 'authority.crt' }, source, { connectionsPerHostMax: 1 });
  const snapshot = { url: `${server.url}/snapshot`, timeoutMs: 60_000 };
  const downloads = await Promise.all([pulling.download(snapshot, never), pulling.download(snapshot, never)]);
  expect((await pulling.request({ ...get(`${server.url}/status`), timeoutMs: 60_000 }, never)).text).toBe('done');
  for (const { body } of downloads) body.destroy();
});

test('with an authority for clients only those with a certificate of it are served', async () => {
  const { source } = credentials();
  const { server } = await serve({ ...SAFEKEEPER, clientCa: 'other-authority.crt' }, source);
  await using _server = server;
  await using known = await client({ ca: 'authority.crt', clientCertificate: RENEWED }, source);
  expect((await known.request(get(server.url), never)).text).toBe('done');
  for (const options of [{}, { clientCertificate: SAFEKEEPER }]) {
    await using stranger = await client({ ca: 'authority.crt', ...options }, source);
    await expect(stranger.request(get(server.url), never)).rejects.toMatchObject({ reason: 'Unreachable' });
  }
});

test('both sides use new certificates, and existing connections continue', async () => {
  const { replaced, source } = credentials();
  const { server, sockets } = await serve(SAFEKEEPER, source);
  await using _server = server;
  await using before = await client({ ca: 'authority.crt' }, source, { connectionsPerHostMax: 1 });
  await before.request(get(server.url), never);
  const [kept] = sockets;
  await using waiting = await client({ ca: 'other-authority.crt' }, source);
  await expect(waiting.request(get(server.url), never)).rejects.toMatchObject({ reason: 'Unreachable' });

  for (const name of ['cert', 'key'] as const) replaced.set(SAFEKEEPER[name], RENEWED[name]);
  const answered = () =>
    waiting.request(get(server.url), never).then(
      ({ text }) => text,
      () => 'refused',
    );
  await expect.poll(answered).toBe('done');
  sockets.clear();
  expect((await before.request(get(server.url), never)).text).toBe('done');
  expect([...sockets]).toEqual([kept]);

  await using late = await client({ ca: 'authority.crt' }, source);
  await expect(late.request(get(server.url), never)).rejects.toMatchObject({ reason: 'Unreachable' });
  replaced.set('authority.crt', 'other-authority.crt');
  const accepted = () =>
    late.request(get(server.url), never).then(
      ({ text }) => text,
      () => 'refused',
    );
  await expect.poll(accepted).toBe('done');
});

test('unusable certificates end neither side', async () => {
  const good = { cert: fixture(SAFEKEEPER.cert), key: fixture(SAFEKEEPER.key) };
  const cut = { ...good, cert: CUT.get('cut-safekeeper.crt')! };
  let looks = 0;
  const current = () => Promise.resolve(++looks === 1 ? good : cut);
  await using server = await listen((_request, response) => response.end('done'), {
    ...LOCAL,
    tls: { current, refresh: current },
  });
  await expect.poll(() => looks).toBeGreaterThan(2);
  await using trusting = new HttpClient({ ca: fixture('authority.crt') });
  expect((await trusting.request(get(server.url), never)).text).toBe('done');
  const show = () => Promise.resolve({ ca: fixture('authority.crt'), clientCertificate: cut });
  await using showing = new HttpClient({ tls: { current: show, refresh: show } });
  await expect(showing.request(get(server.url), never)).rejects.toMatchObject({ reason: 'Unreachable' });
});

test('closing does not wait for an unfinished handshake', async () => {
  const { source } = credentials();
  const { server } = await serve(SAFEKEEPER, source);
  const socket = connect(server.port, '127.0.0.1');
  socket.on('error', () => {});
  const closed = once(socket, 'close');
  await once(socket, 'connect');
  await server.close(50);
  await closed;
});

describe('files that do not belong together are a Failure', () => {
  const { source } = credentials();
  test.each<[string, ServerTls]>([
    ['the key of another certificate', { cert: 'safekeeper.crt', key: 'safekeeper-renewed.key' }],
    ['a key for a certificate', { cert: 'safekeeper.key', key: 'safekeeper.key' }],
    ['a certificate for a key', { cert: 'safekeeper.crt', key: 'safekeeper.crt' }],
    ['a key for an authority', { ...SAFEKEEPER, clientCa: 'safekeeper.key' }],
    ['a chain that is cut behind its first certificate', { ...SAFEKEEPER, cert: 'cut-safekeeper.crt' }],
    ['authorities that are cut behind the first', { ...SAFEKEEPER, clientCa: 'cut-other-authority.crt' }],
  ])('%s', async (_, paths) => {
    await expect(openServerTls(paths, source)).rejects.toMatchObject({ reason: 'CredentialsInvalid' });
  });

  test('an empty directory of authorities', async () => {
    const empty = { ...source, read: () => Promise.resolve([]) };
    await expect(openClientTls({ ca: '/ca' }, empty)).rejects.toMatchObject({ reason: 'CredentialsInvalid' });
  });
});

test.each(
  Object.entries<(texts: string[]) => string>({
    'without line ends': (texts) => texts.map((text) => text.trim()).join(''),
    'with byte-order marks': (texts) => texts.join('\uFEFF'),
    'and indented': (texts) => texts.join('').replaceAll(/^/gm, '  '),
    'and folded by YAML': (texts) => texts.join('').replaceAll('\n', ' '),
    'and quoted as JSON': (texts) => JSON.stringify(texts.join('')),
  }),
)('every CA counts in a bundle that was joined %s', async (_how, join) => {
  const { source } = credentials();
  await using server = await listen((_request, response) => void response.end('ok'), LOCAL, {
    tls: await openServerTls(SAFEKEEPER, source),
  });
  const ca = join(['other-authority.crt', 'other-authority.crt', 'authority.crt'].map(fixture));
  const tls = await openClientTls({ ca: 'bundle' }, { ...source, read: () => Promise.resolve([ca]) });
  for (const options of [{ ca }, { tls }]) {
    await using client = new HttpClient(options);
    expect((await client.request(get(server.url), never)).text).toBe('ok');
  }
});
