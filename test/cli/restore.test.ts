import { execFileSync } from 'node:child_process';
import {
  createWriteStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { runProgram } from '../../src/cli/program.ts';
import { peerUrlsOf } from '../../src/cli/restore/options.ts';
import { readTimelinesFile } from '../../src/restore/timeline-list.ts';
import { UNFINISHED_FILE_NAME } from '../../src/disk/data-directory.ts';
import { nodeFileSystem } from '../../src/disk/node-file-system.ts';
import { startTestAgent } from '../support/agent/test-agent.ts';
import {
  configuration,
  OWN_ID,
  place,
  startPeer,
  temporaryData,
  TENANT,
  TIMELINES,
} from '../support/restore/harness.ts';
import { PATIENCE_MS } from '../support/eventually.ts';
import { PEER_WAIT_MS, skipWait } from '../support/deadlines.ts';
import { freePort } from '../support/free-port.ts';
import { startHttpStub } from '../support/http-stub.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';
import { runBuilt } from '../support/cli/run-built.ts';

const [FIRST = '', SECOND = ''] = TIMELINES;

const never = new AbortController().signal;

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the command in this process, with everything it prints caught. */
async function restore(dataDirectory: string, ...args: readonly string[]): Promise<Ended> {
  const printed = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    vi.spyOn(process[name], 'write').mockImplementation((chunk) => {
      printed[name] += String(chunk);
      return true;
    });
  }
  const flags = ['--data-dir', dataDirectory, '--unknown-timeout', '1s', '--log-level', 'silent'];
  const code = await runProgram(['restore', ...flags, ...args]);
  vi.restoreAllMocks();
  process.exitCode = undefined;
  return { code, ...printed };
}

/** For the log, which goes to the file descriptor. */
async function runProcess(args: readonly string[]): Promise<Ended> {
  const { code, output, errors } = await runBuilt(args);
  return { code, stdout: output.toString(), stderr: errors };
}

/** The last line of standard output. */
function resultOf({ stdout }: Ended): Record<string, unknown> {
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as Record<string, unknown>;
}

function messagesOf({ stderr }: Ended): string[] {
  return stderr
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { msg: string }).msg);
}

describe('exit codes', () => {
  test('0: everything; then there is nothing to do. Lines of JSON tell of each timeline, a file has metrics', async () => {
    using data = temporaryData();
    await using first = await startPeer(1);
    await using second = await startPeer(2);
    await using http = await startHttpStub((_request, response) => response.end());
    const metrics = join(data.path, '..', `${data.path.split('/').at(-1)}.prom`);
    const peers = ['--peer', `${first.url},${http.url}`, second.url, '--own-url', `${http.url}/`];
    const args = ['--data-dir', data.path, '--id', String(OWN_ID), ...peers, '--textfile', metrics];
    const ended = await runProcess(['restore', ...args]);
    expect(ended.code).toBe(0);
    expect(resultOf(ended)).toMatchObject({ result: 'Everything', safekeeper: '3', restored: 4, lacking: [] });
    expect(messagesOf(ended).filter((message) => message === 'timeline restored')).toHaveLength(4);
    // The peer that it is itself was not asked.
    expect(http.requests).toEqual([]);
    const text = readFileSync(metrics, 'utf8');
    await nodeFileSystem.remove(metrics);
    expect(text).toContain('safekeeper_restore_timelines{outcome="restored"} 4\n');
    expect(text).toContain('safekeeper_restore_timelines{outcome="pending"} 0\n');
    expect(text).toContain('safekeeper_restore_exit_code 0\n');
    expect(text).toMatch(/safekeeper_restore_finished_timestamp_seconds [0-9.e+]+\n/);
    expect(existsSync(`${metrics}.partial`)).toBe(false);

    const again = await restore(data.path, '--peer', first.url, second.url);
    expect(again.code).toBe(0);
    expect(resultOf(again)).toEqual({ result: 'NotNeeded', timelines: 4 });
  });

  test('4: a part, or 0 when that is enough', async () => {
    const elsewhere = configuration(7, [1, 9, OWN_ID]);
    const change = (file: Parameters<NonNullable<Parameters<typeof startPeer>[2]>>[0], id: string) =>
      id === FIRST ? { ...file, membership: elsewhere } : file;
    await using first = await startPeer(1, TIMELINES, change);
    await using second = await startPeer(2, TIMELINES.slice(1), change);
    for (const [onPartial, code] of [
      ['fail', 4],
      ['continue', 0],
    ] as const) {
      using data = temporaryData();
      const peers = ['--peer', first.url, second.url];
      const ended = await restore(data.path, '--id', String(OWN_ID), ...peers, '--on-partial', onPartial);
      expect(ended.code).toBe(code);
      const lacking = [{ tenant: TENANT, timeline: FIRST, reason: 'WaitingForWitnesses' }];
      expect(resultOf(ended)).toMatchObject({ result: 'Part', restored: 3, refused: 1, lacking });
    }
  });

  test('0: with timelines on the disk a safekeeper starts, also when nobody answers', async () => {
    using _wait = skipWait(PEER_WAIT_MS);
    using data = temporaryData();
    await place(data.path, FIRST);
    // An earlier restore was incomplete, and all safekeepers start after a power cut.
    writeFileSync(join(data.path, UNFINISHED_FILE_NAME), '');
    const url = `http://127.0.0.1:${await freePort()}`;
    const args = ['--id', '3', '--peer', url, '--on-partial'];
    expect((await restore(data.path, ...args, 'fail')).code).toBe(1);
    const ended = await restore(data.path, ...args, 'continue');
    expect(ended.code).toBe(0);
    expect(resultOf(ended)).toMatchObject({ result: 'Nothing', onDisk: 1 });
    // The next start tries again.
    expect(existsSync(join(data.path, UNFINISHED_FILE_NAME))).toBe(true);
  });

  test('1: nothing, because nobody answers; a silent peer is named', async () => {
    using data = temporaryData();
    const url = `http://127.0.0.1:${await freePort()}`;
    const ended = await restore(data.path, '--id', '3', '--peer', url);
    expect(ended.code).toBe(1);
    expect(resultOf(ended)).toMatchObject({ result: 'Nothing', unknown: [expect.stringContaining(url) as string] });
  });

  test('3: refused, because the directory is in use, has something else, or is another one', async () => {
    await using agent = await startTestAgent({ id: OWN_ID });
    const inUse = await restore(agent.dataDirectory, '--peer', REFUSING_URL);
    expect(inUse.code).toBe(3);
    expect(resultOf(inUse)).toMatchObject({ result: 'Refused', reason: 'DataDirectoryLocked' });
    using data = temporaryData();
    writeFileSync(join(data.path, 'PG_VERSION'), 'mine');
    expect((await restore(data.path, '--id', '3', '--peer', REFUSING_URL)).code).toBe(3);
    rmSync(join(data.path, 'PG_VERSION'));
    writeFileSync(join(data.path, 'safekeeper.id'), '8');
    const ofOther = await restore(data.path, '--id', '3', '--peer', REFUSING_URL);
    expect(ofOther.code).toBe(3);
    expect(resultOf(ofOther)['message']).toBe(
      `${data.path}/safekeeper.id says that the data directory belongs to safekeeper 8, not to 3: remove that file only when there are no timelines`,
    );
  });

  test.each([
    [[], 'no peers: name the other safekeepers with --peer'],
    [['--peer', 'sk-1:7676'], 'It must be a URL such as http://sk-1:7676.'],
    [['--peer', REFUSING_URL, '--members', '1,1'], 'It must be a list of different safekeeper ids, for example 1,2,3.'],
    [['--peer', REFUSING_URL, '--concurrency', '0'], 'It must be a whole number from 1 to 1000.'],
    [['--peer', REFUSING_URL, '--on-partial', 'maybe'], 'Allowed choices are fail, continue, wait.'],
    [['--peer', REFUSING_URL, '--missing', '--only-if-empty'], 'cannot be used with option'],
    [['--peer', REFUSING_URL, '--timeout', '0s'], 'It must be longer than 0'],
    [['--peer', REFUSING_URL], "safekeeper.id does not exist: give the safekeeper's id with --id"],
    [['--peer', REFUSING_URL, '--id', '3', '--auth-token-path', '/nowhere'], '--auth-token-path: /nowhere cannot be'],
  ])('2: %j', async (args, message) => {
    using data = temporaryData();
    const { code, stderr } = await restore(data.path, ...args);
    expect(code).toBe(2);
    expect(stderr).toContain(message);
    expect(stderr).not.toMatch(/^ {4}at /m);
    expect(readdirSync(data.path).filter((name) => name !== 'safekeeper.pid')).toEqual([]);
  });
});

test('the data directory may be reached by a link', async () => {
  using data = temporaryData();
  using links = temporaryData();
  symlinkSync(data.path, join(links.path, 'data'));
  await using first = await startPeer(1);
  await using second = await startPeer(2);
  const peers = ['--peer', first.url, second.url];
  expect((await restore(join(links.path, 'data'), '--id', String(OWN_ID), ...peers)).code).toBe(0);
  expect(readdirSync(join(data.path, TENANT))).toEqual(TIMELINES);
});

test('the timelines may stand in a file', async () => {
  using data = temporaryData();
  using files = temporaryData();
  const list = join(files.path, 'timelines');
  writeFileSync(list, `# what we miss most\n${TENANT}/${SECOND}  # the shop\n\n`);
  await using first = await startPeer(1);
  await using second = await startPeer(2);
  const peers = ['--peer', first.url, second.url];
  const ended = await restore(data.path, '--id', String(OWN_ID), ...peers, '--timelines-file', list);
  expect(ended.code).toBe(0);
  expect(readdirSync(join(data.path, TENANT))).toEqual([SECOND]);

  writeFileSync(list, `${TENANT}/${SECOND}\n${TENANT}\n`);
  await expect(readTimelinesFile(list, PATIENCE_MS, never)).rejects.toThrow(
    `${list}:2: must be <tenant id>/<timeline id>, of 32 hex digits each`,
  );
});

test('the file of timelines may be a table that a spreadsheet has exported', async () => {
  using files = temporaryData();
  const list = join(files.path, 'timelines.csv');
  const timelines = [FIRST, SECOND].map((timelineId) => ({ tenantId: TENANT, timelineId }));
  for (const separator of [',', ';', '\t']) {
    const rows = [['tenant_id', 'timeline_id'], ...[FIRST, SECOND].map((id) => [TENANT, `"${id}"`])];
    const text = rows.map((row) => `${row.join(separator)}\r\n`).join('');
    writeFileSync(list, Buffer.from(`\uFEFF${text}`, 'utf16le'));
    expect(await readTimelinesFile(list, PATIENCE_MS, never)).toEqual(timelines);
  }
  const rest = `a shop, ${FIRST}, ${TENANT}\n,,\n,${SECOND},${TENANT}\n,,\n`;
  writeFileSync(list, `sep=,\nname,Timeline ID,Tenant ID\n${rest}`);
  expect(await readTimelinesFile(list, PATIENCE_MS, never)).toEqual(timelines);
  writeFileSync(list, `timeline_id,name\n${FIRST},a\n`);
  await expect(readTimelinesFile(list, PATIENCE_MS, never)).rejects.toThrow(`${list}:1: must be <tenant id>`);
});

test('the file of timelines may be a pipe, whose writer takes its time, but not for ever', async () => {
  using data = temporaryData();
  using files = temporaryData();
  const pipe = join(files.path, 'pipe');
  execFileSync('mkfifo', [pipe]);
  await using first = await startPeer(1);
  await using second = await startPeer(2);
  const writer = createWriteStream(pipe);
  writer.write(`${TENANT}/${FIRST}\n`);
  setTimeout(() => writer.end(`${TENANT}/${SECOND}\n`), 100);
  const peers = ['--peer', first.url, second.url];
  const ended = await restore(data.path, '--id', String(OWN_ID), ...peers, '--timelines-file', pipe);
  expect(ended.code).toBe(0);
  expect(readdirSync(join(data.path, TENANT))).toEqual([FIRST, SECOND]);

  const silent = createWriteStream(pipe);
  await expect(readTimelinesFile(pipe, 50, never)).rejects.toThrow(
    `${pipe} cannot be read: the list took longer than 0.1 s`,
  );
  silent.destroy();
});

test('a pipe is waited for until somebody writes to it, but not for ever', async () => {
  using files = temporaryData();
  const pipe = join(files.path, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const args = ['--id', '3', '--peer', REFUSING_URL, '--timelines-file', pipe, '--timeout', '100ms'];
  const { code, stderr } = await runProcess(['restore', '--data-dir', files.path, '--missing', ...args]);
  expect(code).toBe(2);
  expect(stderr).toContain(`${pipe} cannot be read: the list took longer than 0.1 s`);

  const reading = readTimelinesFile(pipe, PATIENCE_MS, never);
  await delay(100);
  createWriteStream(pipe).end(`${TENANT}/${FIRST}\n`);
  expect(await reading).toEqual([{ tenantId: TENANT, timelineId: FIRST }]);
});

test('a file of timelines that names none is bad usage, and nothing is begun', async () => {
  using data = temporaryData();
  using files = temporaryData();
  const empty = join(files.path, 'empty');
  writeFileSync(empty, '# nothing yet\n');
  for (const [path, problem] of [
    [empty, 'names no timeline: it must have lines <tenant id>/<timeline id>'],
    ['/dev/null', 'names no timeline'],
    [files.path, 'cannot be read: it is a directory'],
    [`${empty}-2`, 'cannot be read: no such file or directory'],
  ] as const) {
    const { code, stderr } = await restore(data.path, '--id', '3', '--peer', REFUSING_URL, '--timelines-file', path);
    expect(code).toBe(2);
    expect(stderr).toContain(`error: --timelines-file ${path} ${problem}`);
  }
  expect(readdirSync(data.path).filter((name) => name !== 'safekeeper.pid')).toEqual([]);
});

test('a file of timelines is not read where there is nothing to do', async () => {
  using data = temporaryData();
  mkdirSync(join(data.path, TENANT, FIRST), { recursive: true });
  const ended = await restore(data.path, '--peer', REFUSING_URL, '--timelines-file', join(data.path, 'missing'));
  expect(ended.code).toBe(0);
  expect(resultOf(ended)).toEqual({ result: 'NotNeeded', timelines: 1 });
});

test('the storage controller has a token of its own', async () => {
  using data = temporaryData();
  await using first = await startPeer(1);
  await using second = await startPeer(2);
  const tokens: Array<string | undefined> = [];
  await using controller = await startHttpStub((request, response) => {
    tokens.push(request.headers.authorization);
    response.end(JSON.stringify({ timelines: [{ tenant_id: TENANT, timeline_id: FIRST, peers: [] }] }));
  });
  const args = ['--peer', first.url, second.url, '--storage-controller', controller.url];
  vi.stubEnv('STORAGE_CONTROLLER_TOKEN', 'controllers');
  vi.stubEnv('SAFEKEEPER_AUTH_TOKEN', 'safekeepers');
  const { code } = await restore(data.path, '--id', String(OWN_ID), ...args);
  expect(code).toBe(0);
  expect(new Set(tokens)).toEqual(new Set(['Bearer controllers']));
  expect(readdirSync(join(data.path, TENANT))).toEqual([FIRST]);
});

test('peers are named once each, without ourselves', () => {
  expect(peerUrlsOf({ peer: ['http://a', 'http://b', 'http://a'], ownUrl: 'http://b' })).toEqual(['http://a']);
  expect(() => peerUrlsOf({ peer: ['http://a'], ownUrl: 'http://a' })).toThrow('no peers');
});
