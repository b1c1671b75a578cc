import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { parseRemoteStorageLocation } from '../../src/remote-storage/location.ts';
import { openRemoteStorage } from '../../src/remote-storage/open-remote-storage.ts';
import type { RemoteStorage } from '../../src/remote-storage/remote-storage.ts';
import { pullOffloaded, uploadedKey } from '../support/agent/offloaded.ts';
import { FROM, testCopiesAndReads, TO } from '../support/remote-storage/service-behaviour.ts';
import {
  BUCKET,
  CREDENTIALS,
  findVersitygw,
  type S3Server,
  startVersitygw,
} from '../support/remote-storage/versitygw.ts';

const never = new AbortController().signal;

const versitygw = await findVersitygw();
if ('missing' in versitygw) console.warn(`SKIPPED: S3 against a real server: ${versitygw.missing}`);

beforeAll(() => useCredentials(CREDENTIALS.accessKeyId, CREDENTIALS.secretAccessKey));
afterAll(() => void vi.unstubAllEnvs());

/** From the environment, where the SDK looks first. */
function useCredentials(accessKeyId: string, secretAccessKey: string): void {
  vi.stubEnv('AWS_ACCESS_KEY_ID', accessKeyId);
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', secretAccessKey);
}

function open(endpoint: string, path = BUCKET): RemoteStorage {
  return openRemoteStorage(parseRemoteStorageLocation(`s3://${path}?endpoint=${endpoint}`), () => '');
}

describe.skipIf('missing' in versitygw)('S3, on versitygw', () => {
  let server: S3Server;

  beforeAll(async () => {
    if ('path' in versitygw) server = await startVersitygw(versitygw.path);
  });
  afterAll(() => server[Symbol.asyncDispose]());
  afterEach(() => useCredentials(CREDENTIALS.accessKeyId, CREDENTIALS.secretAccessKey));

  testCopiesAndReads({ server: () => server, open: (prefix = '') => open(server.endpoint, BUCKET + prefix) });

  test('lists what is right below a prefix, however many pages that takes', async () => {
    await using storage = open(server.endpoint, `${BUCKET}/of many`);
    const names = Array.from({ length: 1_003 }, (_, at) => `segment-${String(at).padStart(4, '0')}`);
    for (const name of names) await server.put(`of many/t/l/${name}`, Buffer.from('12345'));
    await server.put('of many/t/l/deeper/segment', Buffer.from('1'));
    const found = [];
    for await (const object of storage.list('t/l/', never)) found.push(object);
    expect(found).toMatchObject(names.map((name) => ({ name, sizeBytes: 5 })));
    for await (const object of storage.list('t/other/', never)) throw new Error(`unexpected: ${object.name}`);
  });

  test('reports a missing object', async () => {
    await using storage = open(server.endpoint);
    await expect(storage.copy('nothing', 'here', never)).rejects.toMatchObject({
      reason: 'RemoteObjectMissing',
      message: `there is no object nothing in bucket ${BUCKET} at ${server.endpoint}`,
    });
    expect(await server.get('here')).toBeUndefined();
  });

  test('distinguishes a missing bucket from a missing object', async () => {
    await using storage = open(server.endpoint, 'no-such-bucket');
    const problem = {
      reason: 'RemoteStorageFailed',
      retry: 'after-change',
      message: expect.stringContaining('NoSuchBucket') as unknown,
    };
    await expect(storage.copy(FROM, TO, never)).rejects.toMatchObject(problem);
    await expect(storage.exists(FROM, never)).rejects.toMatchObject(problem);
  });

  test('finds an object without content', async () => {
    await using storage = open(server.endpoint);
    await server.put('empty', Buffer.alloc(0));
    expect(await storage.exists('empty', never)).toBe(true);
  });

  test('lets agents hand over an offloaded timeline', async () => {
    await server.put(`wal/${uploadedKey(1)}`, Buffer.from('the last bytes of the WAL'));
    await pullOffloaded(`s3://${BUCKET}/wal?endpoint=${server.endpoint}`);
    expect((await server.get(`wal/${uploadedKey(4)}`))?.toString()).toBe('the last bytes of the WAL');
  });

  test('reports wrong credentials', async () => {
    useCredentials(CREDENTIALS.accessKeyId, 'another secret');
    await using storage = open(server.endpoint);
    const problem = { reason: 'RemoteStorageAccessDenied', retry: 'after-change' };
    await expect(storage.copy(FROM, TO, never)).rejects.toMatchObject(problem);
    await expect(storage.exists(FROM, never)).rejects.toMatchObject(problem);
  });
});

/** A server with scripted answers, for behaviour that a real one does not show on demand. */
async function startStub(answer: (request: IncomingMessage, response: ServerResponse, attempt: number) => void) {
  let attempts = 0;
  const server = createServer((request, response) => answer(request, response, ++attempts));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    attempts: () => attempts,
    [Symbol.asyncDispose]: () =>
      new Promise<void>((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

const error = (code: string) => `<?xml version="1.0"?><Error><Code>${code}</Code><Message>told so</Message></Error>`;
const COPIED = '<?xml version="1.0"?><CopyObjectResult><ETag>"1"</ETag></CopyObjectResult>';

describe('S3 that misbehaves', () => {
  test('is asked again, always for this copy', async () => {
    const asked: unknown[] = [];
    await using stub = await startStub((request, response, attempt) => {
      asked.push([request.method, request.url?.split('?')[0], request.headers['x-amz-copy-source']]);
      if (attempt < 3) response.writeHead(503).end(error('SlowDown'));
      else response.end(COPIED);
    });
    await using storage = open(stub.endpoint, 'Wal_backup');
    await storage.copy(FROM, TO, never);
    expect(asked).toEqual(Array.from({ length: 3 }, () => ['PUT', `/Wal_backup/${TO}`, `Wal_backup/${FROM}`]));
  });

  test('sends the whole object for a part of it, which is refused', async () => {
    await using stub = await startStub((_request, response) => void response.end(randomBytes(1024 * 1024)));
    await using storage = open(stub.endpoint);
    await expect(storage.read(FROM, 512, 100, never)).rejects.toMatchObject({
      reason: 'RemoteStorageFailed',
      message: expect.stringContaining('not the requested byte range') as unknown,
    });
  });

  test('is a web page, for example the console of MinIO at another port', async () => {
    await using stub = await startStub((_request, response) => {
      response.writeHead(200, { 'content-type': 'text/html' }).end('<!doctype html><html><body>Log in</body></html>');
    });
    await using storage = open(stub.endpoint);
    const list = async () => {
      for await (const object of storage.list('tenant/timeline/', never)) throw new Error(object.name);
    };
    const exists = () => storage.exists(FROM, never);
    const read = () => storage.read(FROM, 0, 8, never);
    const copy = () => storage.copy(FROM, TO, never);
    for (const call of [list, exists, read, copy]) {
      await expect(call()).rejects.toMatchObject({
        reason: 'RemoteStorageFailed',
        message: expect.stringContaining('is it the address of an S3 service?') as unknown,
      });
    }
  });

  test('says why it does not look for an object', async () => {
    const told = error('AuthorizationHeaderMalformed');
    await using stub = await startStub((_request, response) => void response.writeHead(400).end(told));
    await using storage = open(stub.endpoint);
    await expect(storage.exists(FROM, never)).rejects.toMatchObject({
      message: expect.stringContaining('AuthorizationHeaderMalformed: told so') as unknown,
    });
  });

  test('is reached over a proxy', async () => {
    const asked: unknown[] = [];
    await using proxy = await startStub(({ method, url }, response) => {
      asked.push(`${method} ${url}`);
      response.end(COPIED);
    });
    vi.stubEnv('HTTP_PROXY', proxy.endpoint);
    vi.stubEnv('NO_PROXY', undefined);
    vi.stubEnv('no_proxy', undefined);
    await using storage = open('http://s3.test:8000');
    await storage.copy(FROM, TO, never);
    expect(asked).toEqual([`PUT http://s3.test:8000/${BUCKET}/${TO}?x-id=CopyObject`]);
    vi.stubEnv('HTTP_PROXY', undefined);
  });

  test('is given up after a few attempts', async () => {
    await using stub = await startStub(
      (_request, response) => void response.writeHead(500).end(error('InternalError')),
    );
    await using storage = open(stub.endpoint);
    await expect(storage.copy(FROM, TO, never)).rejects.toMatchObject({
      reason: 'RemoteStorageUnreachable',
      retry: 'backoff',
    });
    expect(stub.attempts()).toBe(4);
  });

  test('reports an error inside a successful answer as an error', async () => {
    await using stub = await startStub(
      (_request, response) => void response.writeHead(200).end(error('InternalError')),
    );
    await using storage = open(stub.endpoint);
    await expect(storage.copy(FROM, TO, never)).rejects.toMatchObject({ reason: 'RemoteStorageUnreachable' });
  });

  test('is unreachable when nothing listens', async () => {
    const gone = await startStub(() => undefined);
    await gone[Symbol.asyncDispose]();
    await using storage = open(gone.endpoint);
    await expect(storage.exists(FROM, never)).rejects.toMatchObject({
      reason: 'RemoteStorageUnreachable',
      message: expect.stringContaining('ECONNREFUSED') as unknown,
    });
  });

  test("is left when the caller's time is up", async () => {
    const abort = new AbortController();
    await using stub = await startStub(() => abort.abort(new Error('enough')));
    await using storage = open(stub.endpoint);
    await expect(storage.copy(FROM, TO, abort.signal)).rejects.toThrow('enough');
  });

  test('is not asked without a region, and the error says so', async () => {
    for (const name of ['AWS_REGION', 'AWS_DEFAULT_REGION', 'AWS_PROFILE']) vi.stubEnv(name, undefined);
    vi.stubEnv('AWS_CONFIG_FILE', '/dev/null');
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', '/dev/null');
    await using storage = openRemoteStorage(parseRemoteStorageLocation(`s3://${BUCKET}`), () => '');
    await expect(storage.copy(FROM, TO, never)).rejects.toMatchObject({
      reason: 'RemoteStorageFailed',
      message: expect.stringContaining('Region is missing') as unknown,
    });
  });

  test('is not asked without credentials, and the error says so', async () => {
    for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_PROFILE']) vi.stubEnv(name, undefined);
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', '/dev/null');
    vi.stubEnv('AWS_CONFIG_FILE', '/dev/null');
    await using stub = await startStub((_request, response) => void response.end(COPIED));
    await using storage = open(stub.endpoint);
    await expect(storage.copy(FROM, TO, never)).rejects.toMatchObject({
      reason: 'RemoteStorageAccessDenied',
      message: expect.stringContaining('no credentials were found') as unknown,
    });
    expect(stub.attempts()).toBe(0);
  });
});
