import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { describeError } from '../../src/base/failure.ts';
import { parseRemoteStorageLocation } from '../../src/remote-storage/location.ts';
import { openRemoteStorage } from '../../src/remote-storage/open-remote-storage.ts';
import { fixturePath } from '../support/fixtures.ts';
import { freePort } from '../support/free-port.ts';
import { type HttpStub, startHttpStub } from '../support/http-stub.ts';

const never = new AbortController().signal;
const TENANT = '11111111-2222-3333-4444-555555555555';
const CLIENT = '66666666-7777-8888-9999-000000000000';

let directory: string;
/** The login service and the storage. */
let server: Server;
let address: string;
/** Gets what goes to other machines. Nothing may: that would be the real login service, or a metadata service. */
let elsewhere: HttpStub;
let requests: string[];
let loginStatus: number;

async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const path = request.url?.split('?')[0] ?? '';
  let body = '';
  for await (const chunk of request) body += String(chunk);
  const form = new URLSearchParams(body);
  requests.push([request.method, path, request.headers.authorization ?? form.get('client_assertion')].join(' ').trim());
  const login = `${address}/${TENANT}`;
  const json = { 'content-type': 'application/json' };
  if (path.endsWith('/openid-configuration')) {
    const endpoints = { authorization_endpoint: `${login}/authorize`, token_endpoint: `${login}/token` };
    response.writeHead(200, json).end(JSON.stringify({ ...endpoints, issuer: login, jwks_uri: `${login}/keys` }));
  } else if (path.endsWith('/token')) {
    const token = { token_type: 'Bearer', expires_in: 3600, access_token: 'a-token' };
    const refusal = { error: 'invalid_client', error_description: 'AADSTS700016: no such application' };
    response.writeHead(loginStatus, json).end(JSON.stringify(loginStatus === 200 ? token : refusal));
  } else {
    response.writeHead(200, { 'x-ms-request-id': '1' }).end();
  }
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'azure-identity-'));
  const read = (name: string) => readFile(fixturePath('tls', name));
  server = createServer({ cert: await read('safekeeper.crt'), key: await read('safekeeper.key') });
  server.on('request', (request, response) => void answer(request, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  address = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  elsewhere = await startHttpStub((_request, response) => void response.writeHead(500).end());
  await writeFile(join(directory, 'token'), 'signed-by-kubernetes');
});

afterAll(async () => {
  vi.unstubAllEnvs();
  server.closeAllConnections();
  server.close();
  await elsewhere[Symbol.asyncDispose]();
  await rm(directory, { recursive: true });
});

// As the webhook of Azure Workload Identity sets them in a pod. Only this kind of identity is tried.
beforeEach(() => {
  requests = [];
  loginStatus = 200;
  const environment = {
    AZURE_TOKEN_CREDENTIALS: 'WorkloadIdentityCredential',
    AZURE_AUTHORITY_HOST: address,
    AZURE_TENANT_ID: TENANT,
    AZURE_CLIENT_ID: CLIENT,
    AZURE_FEDERATED_TOKEN_FILE: join(directory, 'token'),
    AZURE_STORAGE_ACCESS_KEY: undefined,
    SSL_CERT_FILE: fixturePath('tls', 'authority.crt'),
    HTTPS_PROXY: elsewhere.url,
    HTTP_PROXY: elsewhere.url,
    NO_PROXY: undefined,
    no_proxy: undefined,
  };
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
});

function open(endpoint = address) {
  return openRemoteStorage(parseRemoteStorageLocation(`azure://account/wal?endpoint=${endpoint}`), () => '');
}

test('a workload identity opens Azure Blob Storage without a key', async () => {
  await using storage = open();
  expect(await storage.exists('segment', never)).toBe(true);
  expect(await storage.exists('another', never)).toBe(true);
  expect(requests).toEqual([
    `GET /${TENANT}/v2.0/.well-known/openid-configuration`,
    `POST /${TENANT}/token signed-by-kubernetes`,
    'HEAD /wal/segment Bearer a-token',
    'HEAD /wal/another Bearer a-token',
  ]);
  expect(elsewhere.requests).toEqual([]);
});

test('an identity that is refused is reported with the reason', async () => {
  loginStatus = 401;
  await using storage = open();
  const error = await storage.exists('segment', never).catch((cause: unknown) => cause);
  expect(error).toMatchObject({ reason: 'RemoteStorageAccessDenied', retry: 'after-change' });
  expect(describeError(error)).toMatch(/AZURE_STORAGE_ACCESS_KEY is not set, and no identity .* no such application/);
});

test('a login service that does not answer may be asked again', async () => {
  vi.stubEnv('AZURE_AUTHORITY_HOST', `https://127.0.0.1:${await freePort()}`);
  await using storage = open();
  await expect(storage.exists('segment', never)).rejects.toMatchObject({
    reason: 'RemoteStorageUnreachable',
    retry: 'backoff',
    message: expect.stringContaining('ECONNREFUSED') as unknown,
  });
});

test('a token is never sent without TLS', async () => {
  await using storage = open('http://127.0.0.1:1');
  await expect(storage.exists('segment', never)).rejects.toMatchObject({
    reason: 'RemoteStorageFailed',
    message: expect.stringContaining(
      'AZURE_STORAGE_ACCESS_KEY is not set, and Azure identities can be used only with an https endpoint',
    ),
  });
  expect(requests).toEqual([]);
});
