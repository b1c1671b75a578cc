import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { version } from '../../../package.json';
import { listen, readRequestBody } from '../../../src/http/server.ts';
import { kubeConfigAccess } from '../../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../../src/kube/kube-client.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { fixturePath, readFixture } from '../../support/fixtures.ts';
import { testRuntime, WIDGETS, widget } from '../../support/kube/runtime.ts';
import { json, type Step, startScriptedApi } from '../../support/kube/scripted-api.ts';

const signal = new AbortController().signal;
const ISSUER = 'https://issuer.test';
const CERTIFICATE = fixturePath('tls', 'kubernetes.test.crt');

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'kubeconfig-'));
  for (const name of ['HTTPS_PROXY', 'https_proxy', 'HTTP_PROXY', 'http_proxy', 'NO_PROXY', 'no_proxy'])
    vi.stubEnv(name, '');
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

function textOf(cluster: object, user: object): string {
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'main', cluster }],
    users: [{ name: 'main', user }],
    contexts: [{ name: 'main', context: { cluster: 'main', user: 'main' } }],
    'current-context': 'main',
  });
}

function accessWith(cluster: object, user: object, clock = new FakeClock()) {
  const kubeconfigPath = join(folder, 'config');
  writeFileSync(kubeconfigPath, textOf(cluster, user), { mode: 0o600 });
  return kubeConfigAccess({ kubeconfigPath }, clock);
}

test('a user may impersonate another one, with groups', async () => {
  await using api = await startScriptedApi([json(200, widget('a', '1'))]);
  const extra = { 'example.com/reason': ['one', 'two'] };
  const user = { as: 'böss', 'as-uid': '7', 'as-groups': ['admins', 'staff'], 'as-user-extra': extra };
  await using client = new KubeClient(accessWith({ server: api.url }, user), testRuntime(new FakeClock()));
  await client.get(WIDGETS, { namespace: 'ns', name: 'a' }, signal);
  expect(api.seen[0]?.headersDistinct).toMatchObject({
    // In UTF-8, of which Node makes one character a byte.
    'impersonate-user': ['bÃ¶ss'],
    'impersonate-uid': ['7'],
    'impersonate-group': ['admins', 'staff'],
    'impersonate-extra-example.com%2freason': ['one', 'two'],
    'user-agent': [expect.stringContaining(`safekeeper-operator/${version} (`)],
  });
});

test('ignores groups without a user to impersonate, like kubectl', async () => {
  const { headers } = await accessWith({ server: 'https://h' }, { 'as-groups': ['admins'] }).current();
  expect(headers).toEqual({});
});

test('a readable token file has precedence over a token', async () => {
  const user = { token: 'older', tokenFile: 'token' };
  const without = await accessWith({ server: 'https://h' }, user).current();
  writeFileSync(join(folder, 'token'), 'newer\n');
  const withFile = await accessWith({ server: 'https://h' }, user).current();
  expect([without, withFile].map(({ headers }) => headers.Authorization)).toEqual(['Bearer older', 'Bearer newer']);
});

test.each([
  ['a token', { token: 't' }, 'Bearer t'],
  ['a token file', { tokenFile: 'token' }, 'Bearer of-the-file'],
  ['a password', { username: 'u', password: 'p' }, `Basic ${Buffer.from('u:p').toString('base64')}`],
])('a credential plugin does not run beside %s', async (_what, user, authorization) => {
  writeFileSync(join(folder, 'token'), 'of-the-file');
  const exec = { apiVersion: 'client.authentication.k8s.io/v1', command: './is-not-there' };
  const { headers } = await accessWith({ server: 'https://h' }, { ...user, exec }).current();
  expect(headers).toEqual({ Authorization: authorization });
});

test('a context without a user still knows its cluster', async () => {
  const kubeconfigPath = join(folder, 'config');
  const cluster = { server: 'https://h', 'certificate-authority': CERTIFICATE };
  const content = parse(textOf(cluster, {})) as { contexts: Array<{ context: object }> };
  content.contexts = [{ ...content.contexts[0], context: { cluster: 'main' } }];
  writeFileSync(kubeconfigPath, stringify(content));
  const { tls } = await kubeConfigAccess({ kubeconfigPath }, new FakeClock()).current();
  expect(tls).toEqual({ verify: true, ca: readFixture('tls', 'kubernetes.test.crt').toString() });
});

test.each([
  ['h:6443', { 'insecure-skip-tls-verify': true }, 'https://h:6443'],
  ['h:8080', {}, 'http://h:8080'],
  ['10.0.0.1:6443', { 'certificate-authority': CERTIFICATE }, 'https://10.0.0.1:6443'],
  ['https://h/k8s/clusters/c-1/', {}, 'https://h/k8s/clusters/c-1'],
])('the server %s', async (server, cluster, address) => {
  expect((await accessWith({ server, ...cluster }, {}).current()).server).toBe(address);
});

test('names an invalid server address', async () => {
  const access = accessWith({ server: 'unix:///run/kube.sock' }, {}).current();
  await expect(access).rejects.toThrow(/^server of the cluster "main" in the kubeconfig must be like https:/);
});

test('a kubeconfig may be saved as UTF-16, as PowerShell does', async () => {
  const text = textOf({ server: 'https://h' }, { token: 't' }).replaceAll('\n', '\r\n');
  const kubeconfigPath = join(folder, 'config');
  writeFileSync(kubeconfigPath, Buffer.from(`\ufeff${text}`, 'utf16le'));
  const { server, headers } = await kubeConfigAccess({ kubeconfigPath }, new FakeClock()).current();
  expect([server, headers]).toEqual(['https://h', { Authorization: 'Bearer t' }]);
});

test('its token and certificates may be UTF-16, too', async () => {
  const utf16 = (text: string) => Buffer.from(`\ufeff${text}\r\n`, 'utf16le');
  writeFileSync(join(folder, 'token'), utf16('t'));
  writeFileSync(join(folder, 'ca.crt'), utf16(readFileSync(CERTIFICATE, 'utf8').trimEnd()));
  const cluster = { server: 'https://h', 'certificate-authority': 'ca.crt' };
  const { headers, tls } = await accessWith(cluster, { tokenFile: 'token' }).current();
  expect(headers).toEqual({ Authorization: 'Bearer t' });
  expect(tls.ca).toBe(readFileSync(CERTIFICATE, 'utf8'));
});

test('names the format of a certificate that is not PEM', async () => {
  writeFileSync(join(folder, 'ca.der'), new X509Certificate(readFileSync(CERTIFICATE)).raw);
  const access = accessWith({ server: 'https://h', 'certificate-authority': 'ca.der' }, {}).current();
  await expect(access).rejects.toThrow(/^certificate-authority of the kubeconfig: it is binary \(DER/);
});

describe('the proxy', () => {
  test('is that of the kubeconfig, else that of the environment', async () => {
    vi.stubEnv('HTTPS_PROXY', 'http://company:3128');
    vi.stubEnv('NO_PROXY', '.inside');
    const proxyOf = async (cluster: object) => (await accessWith(cluster, {}).current()).proxy;
    expect(await proxyOf({ server: 'https://h', 'proxy-url': 'socks5://127.0.0.1:1080' })).toBe(
      'socks5://127.0.0.1:1080',
    );
    expect(await proxyOf({ server: 'https://h' })).toBe('http://company:3128/');
    expect(await proxyOf({ server: 'https://h.inside' })).toBeUndefined();
  });
});

test('a credential plugin gets information about the cluster if it requests it', async () => {
  const script = `#!/bin/sh\nprintf '%s' "$KUBERNETES_EXEC_INFO" > '${folder}/info'\necho '{"status":{"token":"t"}}'\n`;
  writeFileSync(join(folder, 'plugin'), script, { mode: 0o755 });
  const cluster = {
    server: 'https://h:6443',
    'tls-server-name': 'kubernetes.test',
    'certificate-authority': CERTIFICATE,
    extensions: [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'me' } }],
  };
  const learned = async (exec: object) => {
    await accessWith(cluster, { exec: { apiVersion: 'v1', command: './plugin', ...exec } }).current();
    return (JSON.parse(readFileSync(join(folder, 'info'), 'utf8')) as { spec: { cluster?: object } }).spec.cluster;
  };
  expect(await learned({})).toBeUndefined();
  expect(await learned({ provideClusterInfo: true })).toEqual({
    server: 'https://h:6443',
    'tls-server-name': 'kubernetes.test',
    'certificate-authority-data': readFixture('tls', 'kubernetes.test.crt').toString('base64'),
    config: { audience: 'me' },
  });
});

test.each(
  Object.entries<(text: string) => string>({
    'incomplete entries': (text) => text.replaceAll(/^(clusters|users|contexts):\n/gm, '$&  - name: unused\n'),
    'repeated keys': (text) => `current-context: old\n${text}`,
    'several documents': (text) => `# mine\n---\n${text}---\ncurrent-context: other\n---\n`,
    'empty names': (text) => text.replaceAll('main', '""'),
    'dates as names': (text) => text.replaceAll('main', '2025-05-01'),
    'yes for true': (text) => text.replace('true', 'yes'),
  }),
)('like kubectl, reads a kubeconfig with %s', async (_what, change) => {
  const kubeconfigPath = join(folder, 'config');
  writeFileSync(
    kubeconfigPath,
    change(textOf({ server: 'https://h', 'insecure-skip-tls-verify': true }, { token: 't' })),
  );
  expect(await kubeConfigAccess({ kubeconfigPath }, new FakeClock()).current()).toMatchObject({
    server: 'https://h',
    headers: { Authorization: 'Bearer t' },
    tls: { verify: false },
  });
});

test('a credential plugin may print YAML', async () => {
  const source = accessWith({ server: 'https://h' }, { exec: { command: 'echo', args: ['status: {token: t}'] } });
  expect((await source.current()).headers.Authorization).toBe('Bearer t');
});

test('a password in the address of the server moves to a header', async () => {
  expect(await accessWith({ server: 'https://me:p%40ss@h' }, {}).current()).toMatchObject({
    server: 'https://h',
    headers: { Authorization: `Basic ${btoa('me:p@ss')}` },
  });
});

describe('a user who logs in by OIDC', () => {
  const clock = new FakeClock();
  const token = (name: string, seconds: number) => {
    const claims = { iss: ISSUER, aud: 'kube', iat: 0, sub: name, exp: clock.wallTimeMs() / 1_000 + seconds };
    return `${Buffer.from('{"alg":"RS256"}').toString('base64url')}.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.${name}`;
  };
  const oidc = (issuer: string, config: object) => ({
    'auth-provider': { name: 'oidc', config: { 'idp-issuer-url': issuer, 'client-id': 'kube', ...config } },
  });
  const savedConfig = () => {
    const saved = parse(readFileSync(join(folder, 'config'), 'utf8')) as { users: Array<{ user: object }> };
    return saved.users[0]?.user;
  };

  test('uses a valid token without a request', async () => {
    await using issuer = await startIssuer([]);
    const good = token('good', 60);
    const source = accessWith({ server: 'https://h' }, oidc(issuer.url, { 'id-token': good }), clock);
    expect((await source.current()).headers.Authorization).toBe(`Bearer ${good}`);
    expect(issuer.seen).toEqual([]);
  });

  test('refreshes an expired token, and saves both tokens in the kubeconfig', async () => {
    const [old, fresh] = [token('old', 5), token('fresh', 1e10)];
    const answers = [
      json(200, {}),
      json(401, { error: 'invalid_client' }),
      json(200, { access_token: 'a', token_type: 'Bearer', id_token: fresh, refresh_token: 'second' }),
    ];
    await using issuer = await startIssuer(answers);
    const config = { 'id-token': old, 'refresh-token': 'first', 'client-secret': 's' };
    const source = accessWith({ server: 'https://h' }, oidc(`${issuer.url}/`, config), clock);
    const [one, two] = await Promise.all([source.current(), source.current()]);
    expect([one, two].map(({ headers }) => headers.Authorization)).toEqual(Array(2).fill(`Bearer ${fresh}`));
    const form = 'refresh_token=first&grant_type=refresh_token';
    expect(issuer.seen).toEqual([
      'GET /.well-known/openid-configuration ',
      `POST /token Basic ${Buffer.from('kube:s').toString('base64')} ${form}`,
      `POST /token ${form}&client_id=kube&client_secret=s`,
    ]);
    expect(savedConfig()).toEqual(oidc(`${issuer.url}/`, { ...config, 'id-token': fresh, 'refresh-token': 'second' }));
    expect(statSync(join(folder, 'config')).mode & 0o777).toBe(0o600);
  });

  test('must log in again when the token cannot be refreshed', async () => {
    const expired = { 'id-token': token('old', -5) };
    await using issuer = await startIssuer([json(200, {}), json(400, { error: 'invalid_grant' })]);
    const source = accessWith({ server: 'https://h' }, oidc(issuer.url, expired), clock);
    await expect(source.current()).rejects.toMatchObject({
      reason: 'CredentialsInvalid',
      message: expect.stringMatching(/id-token of the kubeconfig's user has expired, .+: log in again$/),
    });
    expect(issuer.seen).toEqual([]);
    const refused = accessWith({ server: 'https://h' }, oidc(issuer.url, { ...expired, 'refresh-token': 'r' }), clock);
    await expect(refused.current()).rejects.toThrow(
      /does not refresh the login of the kubeconfig's user: invalid_grant$/,
    );
  });
});

/** An OIDC provider. Its first answer contains the addresses of its endpoints. */
async function startIssuer(steps: readonly Step[]) {
  const seen: string[] = [];
  const server = await listen(
    (request, response) => {
      void readRequestBody(request, 10_000).then((body) => {
        const { authorization = '' } = request.headers;
        seen.push([request.method, request.url, ...(authorization === '' ? [] : [authorization]), body].join(' '));
        if (seen.length > 1) return steps[seen.length - 1]?.(response, undefined as never);
        return json(200, { issuer: ISSUER, token_endpoint: `${server.url}/token` })(response, undefined as never);
      });
    },
    { host: '127.0.0.1', port: 0 },
  );
  return { url: server.url, seen, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
