import { randomBytes } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { describeError } from '../../src/base/failure.ts';
import { parseRemoteStorageLocation } from '../../src/remote-storage/location.ts';
import { openRemoteStorage } from '../../src/remote-storage/open-remote-storage.ts';
import type { RemoteStorage } from '../../src/remote-storage/remote-storage.ts';
import { pullOffloaded, uploadedKey } from '../support/agent/offloaded.ts';
import { freePort } from '../support/free-port.ts';
import { startHttpStub } from '../support/http-stub.ts';
import {
  ACCESS_KEY,
  ACCOUNT,
  type AzureServer,
  CONTAINER,
  findAzurite,
  startAzurite,
} from '../support/remote-storage/azurite.ts';
import { FROM, testCopiesAndReads, TO } from '../support/remote-storage/service-behaviour.ts';

const never = new AbortController().signal;

const azurite = await findAzurite();
if ('missing' in azurite) console.warn(`SKIPPED: Azure Blob Storage against a real server: ${azurite.missing}`);

// With a key the SDK looks for no identity, which would send requests to addresses outside of this machine.
beforeEach(() => void vi.stubEnv('AZURE_STORAGE_ACCESS_KEY', ACCESS_KEY));
afterEach(() => void vi.unstubAllEnvs());

function open(endpoint: string, path = CONTAINER): RemoteStorage {
  return openRemoteStorage(parseRemoteStorageLocation(`azure://${ACCOUNT}/${path}?endpoint=${endpoint}`), () => '');
}

describe.skipIf('missing' in azurite)('Azure Blob Storage, on Azurite', () => {
  let server: AzureServer;

  beforeAll(async () => {
    if ('path' in azurite) server = await startAzurite(azurite.path);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  testCopiesAndReads({ server: () => server, open: (prefix = '') => open(server.endpoint, CONTAINER + prefix) });

  test('lists what is right below a prefix', async () => {
    await using storage = open(server.endpoint, `${CONTAINER}/listed`);
    for (const name of ['t/l/1', 't/l/2', 't/l/deeper/3', 't/other'])
      await server.put(`listed/${name}`, Buffer.from('12345'));
    await storage.copy('t/l/1', 't/l/copy', never);
    const found = [];
    for await (const object of storage.list('t/l/', never)) found.push(object);
    expect(found).toMatchObject(['1', '2', 'copy'].map((name) => ({ name, sizeBytes: 5 })));
    for await (const object of storage.list('t/none/', never)) throw new Error(`unexpected: ${object.name}`);
  });

  test('reports a missing object', async () => {
    await using storage = open(server.endpoint);
    await expect(storage.copy('nothing', 'here', never)).rejects.toMatchObject({
      reason: 'RemoteObjectMissing',
      message: `there is no object nothing in container ${CONTAINER} of storage account ${ACCOUNT} at ${server.endpoint}`,
    });
    expect(await server.get('here')).toBeUndefined();
  });

  test('distinguishes a missing container from a missing object', async () => {
    await using storage = open(server.endpoint, 'no-such-container');
    const problem = {
      reason: 'RemoteStorageFailed',
      retry: 'after-change',
      message: expect.stringContaining('ContainerNotFound') as unknown,
    };
    await expect(storage.copy(FROM, TO, never)).rejects.toMatchObject(problem);
    await expect(storage.exists(FROM, never)).rejects.toMatchObject(problem);
    await expect(storage.read(FROM, 0, 1, never)).rejects.toMatchObject(problem);
    await expect(storage.list('t/', never).next()).rejects.toMatchObject(problem);
    const error = await storage
      .list('t/', never)
      .next()
      .catch((cause: unknown) => cause);
    expect(describeError(error).match(/container does not exist/g)).toHaveLength(1);
  });

  test('finds an object without content', async () => {
    await using storage = open(server.endpoint);
    await server.put('empty', Buffer.alloc(0));
    expect(await storage.exists('empty', never)).toBe(true);
    expect(await storage.read('empty', 0, 8, never)).toHaveLength(0);
  });

  test('lets agents hand over an offloaded timeline', async () => {
    await server.put(`wal/${uploadedKey(1)}`, Buffer.from('the last bytes of the WAL'));
    await pullOffloaded(`azure://${ACCOUNT}/${CONTAINER}/wal?endpoint=${server.endpoint}`);
    expect((await server.get(`wal/${uploadedKey(4)}`))?.toString()).toBe('the last bytes of the WAL');
  });

  test('reports a wrong key', async () => {
    vi.stubEnv('AZURE_STORAGE_ACCESS_KEY', Buffer.from('another key').toString('base64'));
    await using storage = open(server.endpoint);
    const problem = { reason: 'RemoteStorageAccessDenied', retry: 'after-change' };
    await expect(storage.copy(FROM, TO, never)).rejects.toMatchObject(problem);
    await expect(storage.exists(FROM, never)).rejects.toMatchObject(problem);
  });
});

describe('Azure Blob Storage that misbehaves', () => {
  const ANSWERED = { 'x-ms-request-id': '1' };
  const PART = { etag: '"1"', 'content-length': 1, 'content-range': 'bytes 0-0/5' };
  const error = (code: string) => `<?xml version="1.0"?><Error><Code>${code}</Code><Message>told so</Message></Error>`;
  const refuse = (response: ServerResponse, status: number, code: string) =>
    void response.writeHead(status, { ...ANSWERED, 'content-type': 'application/xml' }).end(error(code));

  test('is asked again, always for this copy', async () => {
    const sources: unknown[] = [];
    await using stub = await startHttpStub((request, response) => {
      sources.push(request.headers['x-ms-copy-source']);
      if (sources.length < 3) refuse(response, 503, 'ServerBusy');
      else response.writeHead(202, { ...ANSWERED, 'x-ms-copy-status': 'success' }).end();
    });
    await using storage = open(stub.url);
    await storage.copy(FROM, TO, never);
    expect(stub.requests.map(({ method, path }) => `${method} ${path}`)).toEqual(
      Array.from({ length: 3 }, () => `PUT /${CONTAINER}/${TO}`),
    );
    expect(new Set(sources)).toEqual(new Set([`${stub.url}/${CONTAINER}/${FROM}`]));
  });

  test('is given up after a few attempts', async () => {
    await using stub = await startHttpStub((_request, response) => refuse(response, 500, 'InternalError'));
    await using storage = open(stub.url);
    await expect(storage.copy(FROM, TO, never)).rejects.toMatchObject({
      reason: 'RemoteStorageUnreachable',
      retry: 'backoff',
      message: expect.stringContaining('InternalError: told so') as unknown,
    });
    expect(stub.requests).toHaveLength(4);
  });

  test.each([
    ['success', undefined],
    ['failed', { reason: 'RemoteStorageFailed', message: expect.stringContaining('ended as failed') as unknown }],
    ['aborted', { reason: 'RemoteStorageFailed', message: expect.stringContaining('ended as aborted') as unknown }],
  ])('makes a copy later: %s', async (end, problem) => {
    const statuses = ['pending', 'pending', end];
    await using stub = await startHttpStub(({ method }, response) => {
      response.writeHead(method === 'PUT' ? 202 : 200, { ...ANSWERED, 'x-ms-copy-status': statuses.shift() }).end();
    });
    await using storage = open(stub.url);
    const copying = storage.copy(FROM, TO, never);
    await (problem === undefined ? copying : expect(copying).rejects.toMatchObject(problem));
    expect(statuses).toEqual([]);
  });

  test('has only a part of a copy, which counts as none', async () => {
    const blob = (name: string, status: string) =>
      `<Blob><Name>${name}</Name><Properties><Content-Length>5</Content-Length>${status}</Properties></Blob>`;
    const unfinished = '<CopyStatus>pending</CopyStatus>';
    const page = `<?xml version="1.0"?><EnumerationResults ContainerName="c"><Blobs>${blob('t/1', '')}${blob('t/2', unfinished)}</Blobs><NextMarker/></EnumerationResults>`;
    await using stub = await startHttpStub(({ method, url }, response) => {
      if (url?.includes('comp=list') === true)
        response.writeHead(200, { ...ANSWERED, 'content-type': 'application/xml' }).end(page);
      else if (method === 'HEAD') response.writeHead(200, { ...ANSWERED, 'x-ms-copy-status': 'pending' }).end();
      else response.writeHead(206, { ...ANSWERED, ...PART, 'x-ms-copy-status': 'pending' }).end('x');
    });
    await using storage = open(stub.url);
    expect(await storage.exists(TO, never)).toBe(false);
    await expect(storage.read(TO, 0, 1, never)).rejects.toMatchObject({ reason: 'RemoteObjectMissing' });
    const found = [];
    for await (const { name } of storage.list('t/', never)) found.push(name);
    expect(found).toEqual(['1']);
  });

  test('is listed page by page', async () => {
    await using stub = await startHttpStub(({ url }, response) => {
      const marker = new URL(url ?? '', 'http://stub').searchParams.get('marker') ?? '1';
      const blob = `<Blob><Name>t/${marker}</Name><Properties><Content-Length>5</Content-Length></Properties></Blob>`;
      const next = marker === '3' ? '<NextMarker/>' : `<NextMarker>${Number(marker) + 1}</NextMarker>`;
      const page = `<?xml version="1.0"?><EnumerationResults ContainerName="c"><Blobs>${blob}</Blobs>${next}</EnumerationResults>`;
      response.writeHead(200, { ...ANSWERED, 'content-type': 'application/xml' }).end(page);
    });
    await using storage = open(stub.url);
    const found = [];
    for await (const object of storage.list('t/', never)) found.push(object);
    expect(found).toMatchObject(['1', '2', '3'].map((name) => ({ name, sizeBytes: 5 })));
  });

  test('sends the whole object for a part of it, which is refused', async () => {
    await using stub = await startHttpStub(
      (_request, response) =>
        void response.writeHead(200, { ...ANSWERED, etag: '"1"', 'content-length': 1_000 }).end(randomBytes(1_000)),
    );
    await using storage = open(stub.url);
    await expect(storage.read(FROM, 512, 100, never)).rejects.toMatchObject({
      reason: 'RemoteStorageFailed',
      message: expect.stringContaining('not the requested byte range') as unknown,
    });
  });

  test.each([1, 100])('cuts its answers off, %i times', async (times) => {
    await using stub = await startHttpStub(({ headers }, response) => {
      const [, from = '', to = ''] = /(\d+)-(\d+)/.exec(String(headers['x-ms-range'])) ?? [];
      const sizeBytes = Number(to) - Number(from) + 1;
      const range = { 'content-length': sizeBytes, 'content-range': `bytes ${from}-${to}/1000` };
      response.writeHead(206, { ...ANSWERED, ...PART, ...range });
      if (stub.requests.length > times) response.end('b'.repeat(sizeBytes));
      else response.write('a', () => response.destroy());
    });
    await using storage = open(stub.url);
    const reading = storage.read(FROM, 5, 10, never);
    if (times === 1) expect(Buffer.from(await reading).toString()).toMatch(/^(ab{9}|b{10})$/);
    else await expect(reading).rejects.toMatchObject({ reason: 'RemoteStorageUnreachable', retry: 'backoff' });
  });

  test('is a web page', async () => {
    await using stub = await startHttpStub((_request, response) => {
      response.writeHead(200, { 'content-type': 'text/html' }).end('<!doctype html><html><body>Log in</body></html>');
    });
    await using storage = open(stub.url);
    const list = () => storage.list('tenant/timeline/', never).next();
    const exists = () => storage.exists(FROM, never);
    const read = () => storage.read(FROM, 0, 8, never);
    const copy = () => storage.copy(FROM, TO, never);
    for (const call of [list, exists, read, copy]) {
      await expect(call()).rejects.toMatchObject({
        reason: 'RemoteStorageFailed',
        message: expect.stringContaining('is the endpoint right?') as unknown,
      });
    }
  });

  test('is reached over a proxy without a scheme', async () => {
    await using proxy = await startHttpStub(
      (_request, response) => void response.writeHead(202, { ...ANSWERED, 'x-ms-copy-status': 'success' }).end(),
    );
    const address = new URL(proxy.url).host;
    for (const [name, value] of Object.entries({
      HTTP_PROXY: address,
      HTTPS_PROXY: address,
      NO_PROXY: undefined,
      no_proxy: undefined,
    }))
      vi.stubEnv(name, value);
    await using storage = open('http://azure.test:8000');
    await storage.copy(FROM, TO, never);
    expect(proxy.requests).toMatchObject([{ method: 'PUT', path: `http://azure.test:8000/${CONTAINER}/${TO}` }]);
  });

  test('is unreachable when nothing listens', async () => {
    await using storage = open(`http://127.0.0.1:${await freePort()}`);
    await expect(storage.exists(FROM, never)).rejects.toMatchObject({
      reason: 'RemoteStorageUnreachable',
      message: expect.stringContaining('ECONNREFUSED') as unknown,
    });
  });

  test("is left when the caller's time is up", async () => {
    const abort = new AbortController();
    await using stub = await startHttpStub(() => abort.abort(new Error('enough')));
    await using storage = open(stub.url);
    await expect(storage.copy(FROM, TO, abort.signal)).rejects.toThrow('enough');
  });
});
