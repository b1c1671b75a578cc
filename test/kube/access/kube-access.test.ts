import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { type KubeAccess, kubeConfigAccess } from '../../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../../src/kube/kube-client.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { fixturePath, readFixture } from '../../support/fixtures.ts';
import { testRuntime, WIDGETS, widget } from '../../support/kube/runtime.ts';
import { json, startScriptedApi, status } from '../../support/kube/scripted-api.ts';

const CERT = fixturePath('tls', 'kubernetes.test.crt');
const KEY = fixturePath('tls', 'kubernetes.test.key');
const AT = { namespace: 'ns', name: 'a' };
const signal = new AbortController().signal;

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'kube-access-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function kubeconfig(cluster: object, user: object, name = 'main'): string {
  const path = join(folder, 'kubeconfig');
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster }],
    users: [{ name, user }],
    contexts: [{ name, context: { cluster: name, user: name, namespace: 'home' } }],
    'current-context': name,
  };
  writeFileSync(path, stringify(config));
  return path;
}

function access(kubeconfigPath: string, clock = new FakeClock()) {
  return kubeConfigAccess({ kubeconfigPath }, clock);
}

function authorization({ headers }: KubeAccess): string | string[] | undefined {
  return headers.Authorization;
}

describe('credentials', () => {
  test('come from a kubeconfig: server, token and namespace', async () => {
    const path = kubeconfig({ server: 'http://127.0.0.1:1/' }, { token: 'secret' });
    expect(await access(path).current()).toEqual({
      server: 'http://127.0.0.1:1',
      context: 'main',
      headers: { Authorization: 'Bearer secret' },
      tls: { verify: false },
      namespace: 'home',
    });
  });

  test('may be a name and a password, with impersonation', async () => {
    const path = kubeconfig({ server: 'https://h' }, { username: 'u', password: 'p', as: 'boss' });
    expect((await access(path).current()).headers).toEqual({
      'Impersonate-User': 'boss',
      Authorization: `Basic ${Buffer.from('u:p').toString('base64')}`,
    });
  });

  test('are read from the file again after a 401', async () => {
    await using api = await startScriptedApi([status(401, 'Unauthorized'), json(200, widget('a', '1'))]);
    const source = access(kubeconfig({ server: api.url }, { token: 'old' }));
    await source.current();
    kubeconfig({ server: api.url }, { token: 'new' });
    await using client = new KubeClient(source, testRuntime(new FakeClock()));
    await client.get(WIDGETS, AT, signal);
    expect(api.seen.map(({ headers }) => headers.authorization)).toEqual(['Bearer old', 'Bearer new']);
  });
});

describe('a credential plugin', () => {
  /** A kubeconfig with a plugin next to it, which counts its runs and then executes `script`. */
  function plugin(script: string, exec: object = {}): string {
    const begin = `#!/bin/sh\ncd '${folder}'; printf x >> runs; run=$(wc -c < runs | tr -d ' ')`;
    writeFileSync(join(folder, 'plugin'), `${begin}\n${script}\n`, { mode: 0o755 });
    const apiVersion = 'client.authentication.k8s.io/v1';
    return kubeconfig({ server: 'https://h' }, { exec: { apiVersion, command: './plugin', ...exec } });
  }
  const print = (status: string) => `echo '{ "kind": "ExecCredential", "status": { ${status} } }'`;

  test('runs again when its credentials expire or are refused, and never twice at once', async () => {
    const clock = new FakeClock();
    const expiry = new Date(clock.wallTimeMs() + 5 * 60_000).toISOString();
    const source = access(plugin(print(`"token": "run-'$run'", "expirationTimestamp": "${expiry}"`)), clock);
    const first = await source.current();
    await clock.advance(4 * 60_000);
    expect([authorization(first), authorization(await source.current())]).toEqual(['Bearer run-1', 'Bearer run-1']);
    await clock.advance(2 * 60_000);
    const second = await source.current();
    expect(authorization(second)).toBe('Bearer run-2');
    const refreshed = await Promise.all([second, second, first].map((refused) => source.refresh(refused)));
    expect(refreshed.map(authorization)).toEqual(['Bearer run-3', 'Bearer run-3', 'Bearer run-3']);
  });

  test('without an expiry runs once, because it may have asked a person', async () => {
    const clock = new FakeClock();
    const source = access(plugin(print(`"token": "run-'$run'"`)), clock);
    await source.current();
    await clock.advance(60 * 60_000);
    expect(authorization(await source.current())).toBe('Bearer run-1');
  });

  test('may return a certificate, and gets information about its environment', async () => {
    const path = plugin(
      `test "$WHO" = me || exit 1\n${print(`"clientCertificateData": "C", "clientKeyData": "'"$(
      echo "$KUBERNETES_EXEC_INFO" | tr -d '"'
    )"'"`)}`,
      { env: [{ name: 'WHO', value: 'me' }] },
    );
    expect((await access(path).current()).tls).toEqual({
      verify: true,
      cert: 'C',
      key: '{apiVersion:client.authentication.k8s.io/v1,kind:ExecCredential,spec:{interactive:false}}',
    });
  });

  test.each([
    ['fails', 'echo who are you >&2; exit 3', {}, /plugin ended with exit code 3: who are you$/],
    ['says nothing', 'exit 0', {}, /plugin printed no ExecCredential with a token or certificate$/],
    [
      'is missing',
      '',
      { command: 'no-such-plugin', installHint: 'Get it.' },
      /no-such-plugin is not installed: Get it\.$/,
    ],
    ['is missing, too', '', { command: 'no-such-plugin' }, /no-such-plugin is not installed$/],
    [
      'has to ask',
      '',
      { interactiveMode: 'Always' },
      /plugin needs a terminal to ask for input, but standard input is not a terminal$/,
    ],
    ['waits for ever', 'exec sleep 1000', {}, /plugin took longer than 0\.5 s$/],
    ['leaves somebody behind who holds its output', 'sleep 1000 & exit 0', {}, /plugin took longer than 0\.5 s$/],
  ])('that %s is an error in one sentence', async (_what, script, exec, message) => {
    // A folder on the PATH that this user cannot read would turn "not found" into "permission denied".
    if ('command' in exec) vi.stubEnv('PATH', folder);
    onTestFinished(() => void vi.unstubAllEnvs());
    const terms = { isAttended: false, timeoutMs: script.includes('sleep') ? 500 : 30_000 };
    const source = kubeConfigAccess({ kubeconfigPath: plugin(script, exec) }, new FakeClock(), terms);
    await expect(source.current()).rejects.toMatchObject({
      reason: 'CredentialsInvalid',
      message: expect.stringMatching(message),
    });
  });

  test('leaves no processes after its deadline', async () => {
    const pipe = join(folder, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const terms = { isAttended: false, timeoutMs: 500 };
    const source = kubeConfigAccess({ kubeconfigPath: plugin('sleep 60 > pipe; exit 0') }, new FakeClock(), terms);
    // Ends when no process has the pipe open.
    const reading = readFile(pipe, 'utf8');
    await expect(source.current()).rejects.toMatchObject({ reason: 'CredentialsInvalid' });
    expect(await reading).toBe('');
  });
});

/** An API server over TLS that answers with the name in the client's certificate. */
async function startTlsApi() {
  const [cert, key] = [readFixture('tls', 'kubernetes.test.crt'), readFixture('tls', 'kubernetes.test.key')];
  const options = { cert, key, ca: cert, requestCert: true, rejectUnauthorized: false };
  const server = createServer(options, (request, response) => {
    const socket = request.socket as TLSSocket;
    const peer = socket.authorized ? socket.getPeerCertificate().subject.CN : 'nobody';
    response.end(JSON.stringify(widget(String(peer), '1')));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const dispose = () => {
    server.closeAllConnections();
    return new Promise<void>((resolve) => server.close(() => resolve()));
  };
  return { url, [Symbol.asyncDispose]: dispose };
}

describe('TLS', () => {
  const trusted = { 'certificate-authority': CERT, 'tls-server-name': 'kubernetes.test' };

  test.each([
    ['files', { 'client-certificate': CERT, 'client-key': KEY }, 'kubernetes.test'],
    [
      'embedded data',
      {
        'client-certificate-data': readFixture('tls', 'kubernetes.test.crt').toString('base64'),
        'client-key-data': readFixture('tls', 'kubernetes.test.key').toString('base64'),
      },
      'kubernetes.test',
    ],
    ['no client certificate', { token: 't' }, 'nobody'],
  ])('with %s', async (_what, user, name) => {
    await using api = await startTlsApi();
    const source = access(kubeconfig({ server: api.url, ...trusted }, user));
    await using client = new KubeClient(source, testRuntime(new FakeClock()));
    expect((await client.get(WIDGETS, AT, signal)).metadata.name).toBe(name);
  });

  test('an unknown authority is refused unless the kubeconfig disables verification', async () => {
    await using api = await startTlsApi();
    const runtime = testRuntime(new FakeClock());
    await using strict = new KubeClient(access(kubeconfig({ server: api.url }, { token: 't' })), runtime);
    await expect(strict.get(WIDGETS, AT, signal)).rejects.toMatchObject({ reason: 'Unreachable' });
    const lenient = kubeconfig({ server: api.url, 'insecure-skip-tls-verify': true }, { token: 't' });
    await using trusting = new KubeClient(access(lenient), runtime);
    expect((await trusting.get(WIDGETS, AT, signal)).metadata.name).toBe('nobody');
  });

  test('new certificates are used for new connections', async () => {
    await using api = await startTlsApi();
    const clock = new FakeClock();
    const [cert, key] = [join(folder, 'tls.crt'), join(folder, 'tls.key')];
    writeFileSync(cert, readFixture('tls', 'kubernetes.test.crt'));
    writeFileSync(key, readFixture('tls', 'kubernetes.test.key'));
    const user = { 'client-certificate': cert, 'client-key': key };
    const source = access(kubeconfig({ server: api.url, ...trusted }, user), clock);
    await using client = new KubeClient(source, testRuntime(clock));
    await client.get(WIDGETS, AT, signal);
    kubeconfig({ server: api.url, ...trusted }, { token: 't' });
    await source.refresh(await source.current());
    expect((await client.get(WIDGETS, AT, signal)).metadata.name).toBe('nobody');
  });
});

describe('an unusable kubeconfig has a message in one sentence', () => {
  test.each([
    [
      'no such file',
      () => join(folder, 'absent'),
      /^the kubeconfig .*\/absent cannot be read: no such file or directory$/,
    ],
    ['no server', () => kubeconfig({}, {}), /has no cluster "main" with a server/],
    ['no YAML', () => written('token: [secret'), /^the kubeconfig \S+ cannot be read: [a-z ]+ \(\d+:\d+\)$/],
    ['a text', () => written('secret'), /^the kubeconfig \S+ cannot be read: it is not a YAML mapping/],
    ['an empty file', () => written('# nothing\n\n'), /^the kubeconfig \S+ has no contexts$/],
    [
      'what kubectl leaves of one',
      () => written('contexts: null\nusers: null\n'),
      /^the kubeconfig \S+ has no contexts$/,
    ],
    ['no current context', () => changed({ 'current-context': '' }), /has no current-context: .+ for example main$/],
    [
      'a lost cluster',
      () => changed({ clusters: [] }),
      /has no cluster "main" with a server, which its context "main" names$/,
    ],
    [
      'a proxy that is none',
      () => kubeconfig({ server: 'https://h', 'proxy-url': 'ftp://p' }, {}),
      /^proxy-url of the kubeconfig must be the address of a proxy/,
    ],
    [
      'a token file that is gone',
      () => kubeconfig({ server: 'https://h' }, tokenFile('absent')),
      /no such file or directory/,
    ],
  ])('%s', async (_what, path, message) => {
    await expect(access(path()).current()).rejects.toMatchObject({
      name: 'Failure',
      message: expect.stringMatching(message),
    });
  });

  test.each([
    ['man', 'has no context "man" (did you mean main?)'],
    ['other', 'has no context "other"'],
  ])('the context %s, which does not exist', async (context, message) => {
    const path = kubeconfig({ server: 'https://h' }, {});
    const source = kubeConfigAccess({ kubeconfigPath: path, context }, new FakeClock());
    await expect(source.current()).rejects.toMatchObject({ message: `the kubeconfig ${path} ${message}` });
  });

  test('and is read again the next time', async () => {
    const path = join(folder, 'kubeconfig');
    const source = access(path);
    await expect(source.current()).rejects.toMatchObject({ reason: 'KubeConfigInvalid' });
    kubeconfig({ server: 'https://h' }, { token: 'now' });
    expect(authorization(await source.current())).toBe('Bearer now');
  });
});

function written(text: string): string {
  const path = join(folder, 'kubeconfig');
  writeFileSync(path, text);
  return path;
}

function changed(change: object): string {
  const config = parse(readFileSync(kubeconfig({ server: 'https://h' }, {}), 'utf8')) as object;
  return written(stringify({ ...config, ...change }));
}

function tokenFile(name: string): object {
  return { 'auth-provider': { name: 'tokenFile', config: { tokenFile: join(folder, name) } } };
}

test.each([
  ['of a provider', () => tokenFile('token')],
  ['beside the kubeconfig', () => ({ tokenFile: 'token' })],
])('a token file %s is read once a minute at most, and again when its token is refused', async (_where, user) => {
  writeFileSync(join(folder, 'token'), 'first\n');
  const clock = new FakeClock();
  const source = access(kubeconfig({ server: 'https://h' }, user()), clock);
  const first = await source.current();
  writeFileSync(join(folder, 'token'), 'second\n');
  expect([authorization(first), authorization(await source.current())]).toEqual(['Bearer first', 'Bearer first']);
  expect(authorization(await source.refresh(first))).toBe('Bearer second');
});

describe('with several files in $KUBECONFIG', () => {
  /** A kubeconfig in its own directory, with a token named after the directory. */
  function place(name: string, config: object): string {
    mkdirSync(join(folder, name));
    writeFileSync(join(folder, name, 'token'), name);
    const path = join(folder, name, 'kubeconfig');
    writeFileSync(path, stringify({ apiVersion: 'v1', kind: 'Config', ...config }));
    return path;
  }

  const users = [{ name: 'main', user: { tokenFile: 'token' } }];
  const clusters = [{ name: 'main', cluster: { server: 'https://h' } }];
  const contexts = [{ name: 'main', context: { cluster: 'main', user: 'main' } }];

  function current(...paths: readonly string[]): Promise<KubeAccess> {
    vi.stubEnv('KUBECONFIG', paths.join(delimiter));
    return kubeConfigAccess({}, new FakeClock()).current();
  }
  afterEach(() => vi.unstubAllEnvs());

  test('a token file is relative to its kubeconfig, and missing kubeconfigs are skipped', async () => {
    const first = place('first', { clusters, contexts, 'current-context': 'main' });
    const second = place('second', { users });
    for (const paths of [
      [first, second],
      [second, first],
      [join(folder, 'absent'), first, second],
    ]) {
      expect(authorization(await current(...paths))).toBe('Bearer second');
    }
    await expect(current(join(folder, 'absent'))).rejects.toThrow(/^the kubeconfig \S+ cannot be read: no such file/);
  });

  test('an empty one is skipped, and a missing entry is missing in all', async () => {
    const empty = written('');
    const full = place('full', { clusters, contexts, users, 'current-context': 'main' });
    expect(authorization(await current(empty, full))).toBe('Bearer full');
    const half = place('half', { contexts, 'current-context': 'main' });
    await expect(current(empty, half)).rejects.toThrow(`the kubeconfig ${empty}:${half} has no cluster "main"`);
  });

  test('all may be missing', async () => {
    vi.stubEnv('HOME', folder);
    await expect(current()).rejects.toThrow(/^there is no \$KUBECONFIG, no ~\/\.kube\/config and no service account/);
  });

  test('the first one wins', async () => {
    const first = place('first', { clusters, contexts, users, 'current-context': 'main' });
    const others = [{ name: 'other', cluster: { server: 'https://other' } }];
    const second = place('second', { clusters: [...others, ...clusters], contexts, users, 'current-context': 'other' });
    expect(await current(first, second)).toMatchObject({
      server: 'https://h',
      headers: { Authorization: 'Bearer first' },
    });
  });
});
