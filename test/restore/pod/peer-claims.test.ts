import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { createLogger } from '../../../src/base/log.ts';
import { accessOf, interactiveRuntime } from '../../../src/cli/options/kube-options.ts';
import { openPeerClaims } from '../../../src/restore/pod/peer-claims.ts';
import { temporaryData } from '../../support/restore/harness.ts';
import { type HttpStub, startHttpStub } from '../../support/http-stub.ts';

const CLAIMS = '/api/v1/namespaces/neon/persistentvolumeclaims/';
const OWN_URL = 'http://safekeeper-1.safekeepers:7676';

afterEach(() => {
  vi.unstubAllEnvs();
});

/** An API server with these claims, of which one must not be read. */
function startApi(claims: readonly string[], forbidden?: string): Promise<HttpStub> {
  return startHttpStub(({ url = '' }, response) => {
    const name = url.replace(CLAIMS, '');
    const [code, reason] = name === forbidden ? [403, 'Forbidden'] : [404, 'NotFound'];
    const refusal = { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason, code, message: 'no' };
    const exists = claims.includes(name);
    response.writeHead(exists ? 200 : code, { 'content-type': 'application/json' });
    response.end(JSON.stringify(exists ? { kind: 'PersistentVolumeClaim', metadata: {} } : refusal));
  });
}

/** Whether each peer is said to have a disk, and the warnings. */
async function askFor(api: HttpStub, peers: readonly string[], template: string, ownUrl: string | undefined) {
  using data = temporaryData();
  const kubeconfig = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'stub', cluster: { server: api.url } }],
    users: [{ name: 'me', user: {} }],
    contexts: [{ name: 'stub', context: { cluster: 'stub', user: 'me', namespace: 'neon' } }],
    'current-context': 'stub',
  };
  writeFileSync(join(data.path, 'kubeconfig'), JSON.stringify(kubeconfig));
  const access = accessOf({ kubeconfig: join(data.path, 'kubeconfig') });
  const log = createLogger('silent');
  const warn = vi.spyOn(log, 'warn');
  await using claims = openPeerClaims({ template, ownUrl, access, runtime: interactiveRuntime(), log });
  const { signal } = new AbortController();
  const haveDisks = await Promise.all(peers.map((url) => claims.hasDisk(url, signal)));
  return { haveDisks, warnings: warn.mock.calls.map((call) => JSON.stringify(call)) };
}

test('a peer has no disk only when the API server says that its claim does not exist', async () => {
  await using api = await startApi(['data-safekeeper-1', 'data-safekeeper-2'], 'data-safekeeper-4');
  const peers = [2, 3, 4].map((id) => `http://safekeeper-${id}.safekeepers:7676`);
  const { haveDisks, warnings } = await askFor(api, peers, 'data-{pod}', OWN_URL);
  expect(haveDisks).toEqual([true, false, true]);
  expect(warnings).toEqual([expect.stringContaining('data-safekeeper-4')]);
  expect(api.requests[0]?.path).toBe(`${CLAIMS}data-safekeeper-2`);
});

test.each<[string, string, string | undefined, (id: number) => string, string]>([
  ['another name', 'wal-{pod}', OWN_URL, (id) => `safekeeper-${id}.safekeepers`, '"claim":"wal-safekeeper-1"'],
  ['no own address to check it', 'data-{pod}', undefined, (id) => `safekeeper-${id}.safekeepers`, '--own-url'],
  ['peers in another namespace', 'data-{pod}', OWN_URL, (id) => `safekeeper-${id}.safekeepers.other`, '--own-url'],
  ['peers without names', 'data-{pod}', OWN_URL, (id) => `10.0.0.${id}`, '--own-url'],
  ['no names at all', 'data-{pod}', 'http://10.0.0.1:7676', (id) => `10.0.0.${id}`, '--own-url'],
])('a claim that does not exist proves nothing with %s', async (_, template, ownUrl, hostOf, reason) => {
  await using api = await startApi(['data-safekeeper-1']);
  const peers = [2, 3].map((id) => `http://${hostOf(id)}:7676`);
  const { haveDisks, warnings } = await askFor(api, peers, template, ownUrl);
  expect(haveDisks).toEqual([true, true]);
  expect(warnings).toEqual([expect.stringContaining(`--peer-claim ${template}`)]);
  expect(warnings[0]).toContain(reason);
});
