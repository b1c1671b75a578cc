import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { runKubectlPlugin, runProgram } from '../../src/cli/program.ts';
import { ObjectsWorld } from '../support/cli/api-objects.ts';
import { runHere } from '../support/cli/run-here.ts';
import {
  clusterObject,
  PULLING,
  pullingStatus,
  quorumLostStatus,
  REDUNDANT,
  redundantStatus,
  timelineObject,
} from '../support/status/objects.ts';

const DIST = resolve(import.meta.dirname, '../../dist');

let world: ObjectsWorld;
let directory: string;
const running = new Set<ChildProcess>();

beforeAll(async () => {
  world = await ObjectsWorld.open();
  directory = await mkdtemp(join(tmpdir(), 'status-command-'));
  await writeFile(join(directory, 'kubeconfig'), world.api.kubeconfig());
  await world.put(clusterObject('main', PULLING));
  await world.put(timelineObject('safe', redundantStatus()));
  await world.put(timelineObject('pulling', pullingStatus()));
  await world.put(timelineObject('gone', quorumLostStatus('abc')));
});

afterAll(async () => {
  for (const child of running) child.kill('SIGKILL');
  await rm(directory, { recursive: true, force: true });
  await world[Symbol.asyncDispose]();
});

/** Text to type when the given text appears on the terminal. */
type Reply = readonly [shown: string, typed: string];

/** Runs a command line in which $S and $K are the two programs: in this process, unless it needs a shell. */
async function run(line: string, environment: Record<string, string> = {}) {
  const [first = '', ...later] = line.split(' && ');
  if (![first, ...later].every((part) => /^\$[SK]([\w /=-]|"")*$/.test(part)))
    return await runInShell(line, environment);
  const [name, ...argv] = first.trim().replaceAll('""', '').split(' ');
  const env = { KUBECONFIG: join(directory, 'kubeconfig'), ...environment };
  const { code, output, errors } = await runHere(argv, env, name === '$S' ? runProgram : runKubectlPlugin);
  if (code === 0 && later.length > 0) return await run(later.join(' && '), environment);
  return { code, stdout: output.toString(), stderr: errors };
}

async function runInShell(line: string, environment: Record<string, string> = {}, replies: readonly Reply[] = []) {
  const programs = {
    S: `${process.execPath} ${join(DIST, 'safekeeper-operator.js')}`,
    K: `${process.execPath} ${join(DIST, 'kubectl-safekeepers.js')}`,
  };
  const env = {
    PATH: process.env.PATH ?? '',
    LANG: 'C.UTF-8',
    TERM: 'xterm',
    KUBECONFIG: join(directory, 'kubeconfig'),
    ...programs,
  };
  const child = spawn('bash', ['-c', line], { env: { ...env, ...environment }, stdio: 'pipe' });
  running.add(child);
  const seen = { stdout: '', stderr: '', code: 0 };
  const left = [...replies];
  if (left.length === 0) child.stdin.end();
  child.stdout.setEncoding('utf8').on('data', (chunk) => {
    seen.stdout += String(chunk);
    const [shown, typed] = left[0] ?? [];
    if (shown === undefined || !seen.stdout.includes(shown)) return;
    left.shift();
    child.stdin.write(typed);
  });
  child.stderr.on('data', (chunk) => (seen.stderr += String(chunk)));
  seen.code = await new Promise((onEnd) => child.on('close', (code) => onEnd(code ?? -1)));
  running.delete(child);
  return seen;
}

/** Makes a terminal. It belongs to Linux distributions, but not to every system with Node; on others it has other options. */
const hasTerminals = spawnSync('script', ['-qec', 'true', '/dev/null']).status === 0;
if (!hasTerminals) console.warn('SKIPPED: output on a terminal, without the program script of util-linux');
const testOnTerminal = test.skipIf(!hasTerminals);

/** The same on a terminal of 80 columns. */
function runOnTerminal(line: string, environment?: Record<string, string>, replies: readonly Reply[] = [['', '']]) {
  return runInShell(`script -qec "stty cols 80 rows 24; ${line}" /dev/null`, environment, replies);
}

describe('the exit code', () => {
  test.each([
    ['$S status', 1],
    ['$K skt/safe', 0],
    ['$K safe gone', 1],
    ['$K safe -A', 2],
    ['$K nobody', 1],
    ['$K safe nobody', 1],
    ['$K pause skt', 2],
    ['$K force-donor skt safe', 3],
    ['$K pause skt safe --for 1m && $K resume skt safe', 0],
    ['$K force-donor gone safe', 2],
    ['$K -n empty', 0],
    ['$K approve safe', 3],
    ['$K approve safe pulling', 1],
    ['$K approve -l tier=none', 1],
    ['$K -n empty approve safe', 1],
    ['$K approve safe -n empty', 1],
    ['$K --kubeconfig /nowhere', 1],
    // Empty values count as none, as with kubectl.
    ['$S status -n ""', 1],
    ['$K safe -n "" --context "" --kubeconfig "" -l "" --field-selector=', 0],
    ['$K pause safe -n "" --for 1m && $K resume safe -n ""', 0],
    ['$S operator -n ""', 2],
    ['set -o pipefail; $S crds | true', 141],
  ])('of %s is %d, without a stack trace', async (line, code) => {
    const seen = await run(line);
    expect(seen, seen.stderr).toMatchObject({ code });
    expect(seen.stderr).not.toMatch(/^ {4}at /m);
    if (code === 2 || code === 3) expect(seen.stderr).toMatch(/^(error|refused): /m);
  });
});

test('prints commands that work as they are', async () => {
  const ways = [
    { line: `cd ${DIST}/.. && $S status gone`, PATH: '/usr/bin:/bin' },
    { line: `cd ${directory} && $S status gone`, PATH: '/usr/bin:/bin' },
    { line: '$S status gone --kubeconfig "$KUBECONFIG"', PATH: `${directory}:/usr/bin:/bin` },
  ];
  const script = `#!/bin/sh\nexec "${process.execPath}" "${join(DIST, 'safekeeper-operator.js')}" "$@"\n`;
  await writeFile(join(directory, 'safekeeper-operator'), script, { mode: 0o755 });
  await symlink(process.execPath, join(directory, 'node'));
  const commands = [];
  for (const { line, PATH } of ways) {
    const [, command = ''] = /→ (.+)/.exec((await run(line, { PATH })).stdout) ?? [];
    commands.push(command);
    // Refused, because nobody is there to confirm it.
    const decided = await run(`cd ${DIST}/.. && ${command}`, { PATH: `${directory}:${PATH}` });
    expect(decided, command).toMatchObject({ code: 3, stderr: expect.stringContaining('add --yes') });
  }
  expect(commands).toEqual([
    'node dist/safekeeper-operator.js force-donor gone',
    `node ${join(DIST, 'safekeeper-operator.js')} force-donor gone`,
    `safekeeper-operator force-donor gone --kubeconfig ${join(directory, 'kubeconfig')}`,
  ]);
});

test('is 1 for clusters without an operator, whatever is requested', async () => {
  await using left = await ObjectsWorld.open();
  const KUBECONFIG = join(directory, 'left');
  await writeFile(KUBECONFIG, left.api.kubeconfig());
  const cluster = clusterObject('main', REDUNDANT);
  const lease = { namespace: left.namespace, name: 'safekeeper-operator' };
  await left.put({ ...cluster, status: { ...cluster.status, lease } });
  await left.put(timelineObject('safe', redundantStatus()));
  // Each waits seconds for a renewal of the lease, so they are processes that wait together.
  const runs = ['$K', '$K skt/safe', '$K skt -o json'].map((line) => runInShell(line, { KUBECONFIG }));
  for (const seen of await Promise.all(runs)) {
    expect(seen.stdout + seen.stderr).toContain(`No operator manages cluster ${left.namespace}/main: `);
    expect(seen).toMatchObject({ code: 1, stdout: expect.stringContaining('safe') as unknown });
  }
  if (!hasTerminals) return;
  const { stdout } = await run(`script -qec "stty cols 80 rows 10; $K" /dev/null`, { KUBECONFIG });
  expect(stdout.match(/No operator manages/g)).toHaveLength(2);
});

test('json and yaml are lists like those of kubectl', async () => {
  const { stdout } = await run('$K -o json');
  const list = JSON.parse(stdout) as {
    items: Array<{ kind: string; metadata: { name: string; managedFields?: unknown } }>;
  };
  expect(list).toMatchObject({ apiVersion: 'v1', kind: 'List', metadata: { resourceVersion: '' } });
  expect(list.items.map(({ metadata }) => metadata.name)).toEqual(['main', 'gone', 'pulling', 'safe']);
  expect(list.items.every(({ metadata }) => metadata.managedFields === undefined)).toBe(true);
  expect(parse((await run('$K -o yaml')).stdout)).toEqual(list);
  expect(parse((await run('$K skt -o yaml --limit 1')).stdout)).toMatchObject({
    items: [{ metadata: { name: 'gone' } }],
  });
  expect(JSON.parse((await run('$K safe -o json')).stdout)).toMatchObject({ kind: 'SafekeeperTimeline' });
});

test('unknown names are reported after the found objects, a line for each, as by kubectl', async () => {
  const { stdout, stderr } = await run('$K -o json nobody safe nope');
  expect(JSON.parse(stdout)).toMatchObject({ kind: 'List', items: [{ metadata: { name: 'safe' } }] });
  expect(stderr.match(/^error: there is no timeline or cluster "(nobody|nope)"/gm)).toHaveLength(2);
});

test('kubectl safekeepers status is the same, with options before or after it', async () => {
  const { stdout } = await run('$K skt --limit 1 -o json');
  expect(JSON.parse(stdout)).toMatchObject({ items: [{ metadata: { name: 'gone' } }] });
  expect((await run('$K status skt --limit 1 -o json')).stdout).toBe(stdout);
  expect((await run('$K --limit 5 -o json status skt --limit 1')).stdout).toBe(stdout);
});

describe('with more objects than are shown', () => {
  const names = Array.from({ length: 25 }, (_, index) => `t${10 + index}`);
  let many: ObjectsWorld;
  let KUBECONFIG: string;

  beforeAll(async () => {
    many = await ObjectsWorld.open();
    KUBECONFIG = join(directory, 'many');
    await writeFile(KUBECONFIG, many.api.kubeconfig());
    await many.put(clusterObject('main', PULLING));
    for (const name of names) await many.put(timelineObject(name, redundantStatus()), { tier: 'free' });
  });

  afterAll(() => many[Symbol.asyncDispose]());

  const listed = async (line: string) => {
    const { items } = parse((await run(line, { KUBECONFIG })).stdout) as {
      items: Array<{ metadata: { name: string } }>;
    };
    return items.map(({ metadata }) => metadata.name);
  };

  test('json and yaml have all of them, unless there is a limit', async () => {
    expect(await listed('$K -o json')).toEqual(['main', ...names]);
    expect(await listed('$K skc/main -o yaml')).toEqual(['main', ...names]);
    expect(await listed('$K -l tier=free -o json')).toEqual([...names, 'main']);
    expect(await listed('$K -o yaml --limit 2')).toEqual(['main', 't10', 't11']);
  });

  test('requested names are always shown, with all details', async () => {
    expect(await listed(`$K ${names.join(' ')} -o json --limit 2`)).toEqual(names);
    for (const flags of ['', '--limit 1', '--all']) {
      const { stdout } = await run(`$K ${names.join(' ')} ${flags}`, { KUBECONFIG });
      expect(stdout.match(/● 3\/3 {2}t/g)).toHaveLength(25);
      expect(stdout.match(/committed 0\/4F00028/g)).toHaveLength(75);
    }
    const beside = await run('$K skc/main skt/t33 --limit 1', { KUBECONFIG });
    expect(beside.stdout.match(/● 3\/3 {2}t../g)).toEqual(['● 3/3  t10', '● 3/3  t33']);
  });
});

testOnTerminal('only terminals get colours, and none with NO_COLOR', async () => {
  const [piped, shown, plain] = [
    await runInShell('$K'),
    await runOnTerminal('$K'),
    await runOnTerminal('$K', { NO_COLOR: '1' }),
  ];
  expect(piped.stdout).not.toContain('\u001B');
  expect(shown.stdout).toContain('\u001B[31m✖ 1/3');
  expect(plain.stdout).not.toContain('\u001B');
  expect(plain.stdout.split('\r\n').every((line) => line.length <= 80)).toBe(true);
});

testOnTerminal('a terminal without a size counts as one of 80 columns', async () => {
  const [unknown, usual] = await Promise.all([
    run('script -qec "stty cols 0 rows 0; $K" /dev/null'),
    runOnTerminal('$K', {}),
  ]);
  expect(unknown.stdout).toContain('Needs you: ');
  expect(unknown.stdout).toBe(usual.stdout);
});

testOnTerminal('a watch is redrawn on a terminal until Ctrl-C', async () => {
  const { stdout, code } = await runOnTerminal('exec $K --watch', {}, [['\u001B[J', '\u0003']]);
  expect(stdout).toContain('\u001B[?25l');
  expect(stdout.endsWith('\u001B[?25h')).toBe(true);
  expect(code).toBe(130);
});

testOnTerminal('a credential plugin may ask the person at the terminal', async () => {
  const plugin = join(directory, 'plugin');
  const script = `printf 'Your code: ' >&2; read code; echo '{"status":{"token":"'$code'"}}'`;
  await writeFile(plugin, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const config = parse(world.api.kubeconfig()) as { users: Array<{ name: string; user: object }> };
  for (const user of config.users) user.user = { exec: { command: './plugin' } };
  await writeFile(join(directory, 'kubeconfig.asking'), stringify(config));
  const seen = await runOnTerminal('$K --kubeconfig $KUBECONFIG.asking safe', { NO_COLOR: '1' }, [
    ['Your code: ', '1234\n'],
  ]);
  expect(seen).toMatchObject({ code: 0, stdout: expect.stringContaining('3/3  safe') });
  const silent = await run('$K --kubeconfig $KUBECONFIG.asking safe');
  expect(silent).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/Your code: error: no Kubernetes credentials/),
  });
});

testOnTerminal('only the typed id of a proposal confirms a loss', async () => {
  const ask = 'to go on: ';
  for (const [typed, code] of [
    ['yes\n', 3],
    ['\u0003', 3],
    ['\u0004', 3],
    ['abc\n', 0],
  ] as const) {
    const seen = await runOnTerminal('$K force-donor gone', {}, [[ask, typed]]);
    expect(seen.stdout).toContain('at least 16777216 bytes of WAL (16.0 MiB).');
    expect({ typed, code: seen.code }).toEqual({ typed, code });
    const { annotations } = (await world.timeline('gone')).metadata;
    expect(annotations?.['safekeeper.dev/force-donor']).toBe(code === 0 ? 'abc' : undefined);
  }
});

test('the last namespace wins, also across the name of a command, and is named before a question', async () => {
  const { stderr } = await run(`$K -n other force-donor gone -n ${world.namespace}`);
  expect(stderr).toMatch(new RegExp(`^Context .*, namespace ${world.namespace}\nForcing the donor`));
});

test('json has the objects as they are stored', async () => {
  const link = 'https://example.com/d?var-key=tenant';
  await world.put(timelineObject('linked', { ...redundantStatus(), message: link }));
  expect(JSON.parse((await run('$K linked -o json')).stdout).status.message).toBe(link);
});

test('a wrapper may give -o json and the other options of the status to every command', async () => {
  const paused = await run('$K -o json pause skt/safe');
  expect([paused.code, JSON.parse(paused.stdout)]).toEqual([
    0,
    { namespace: world.api.namespace, messages: ['safekeepertimeline.safekeeper.dev/safe paused'] },
  ]);
  const resumed = await run('$K -o wide --all resume skt/safe');
  expect([resumed.code, resumed.stderr]).toEqual([0, expect.stringContaining('--all has no effect on resume')]);
  expect((await world.timeline('safe')).spec.paused).toBe(false);
});

test('crds -o yaml prints, and writes the directory yaml', async () => {
  const { code, stdout } = await run(`cd ${directory} && $S crds -o yaml && ls yaml`);
  expect([code, stdout]).toEqual([0, expect.stringMatching(/kind: CustomResourceDefinition[^]*kustomization\.yaml/)]);
});
