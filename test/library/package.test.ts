import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { transform } from 'esbuild';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { DEMO_TIMELINES } from '../../demo/timelines.ts';
import { placeTimeline, startTestAgent, TENANT } from '../support/agent/test-agent.ts';
import { commandLines } from '../support/command-lines.ts';
import { npmEnvironment } from '../support/npm-environment.ts';

const ROOT = resolve(import.meta.dirname, '../..');
const TIMELINE = '2'.repeat(32);
const [, EXAMPLE = ''] = /```ts\n(.*?)```/s.exec(readFileSync(join(ROOT, 'docs/reference/library.md'), 'utf8')) ?? [];

/** A project outside of the checkout, with the package installed from its tarball. */
let project: string;
const run = async (command: string, ...args: string[]) => await promisify(execFile)(command, args, { cwd: project });

beforeAll(async () => {
  project = mkdtempSync(join(tmpdir(), 'library-'));
  await promisify(execFile)(process.execPath, ['scripts/types.mjs'], { cwd: ROOT });
  const { stdout } = await promisify(execFile)(process.execPath, ['scripts/pack.mjs', project], { cwd: ROOT });
  writeFileSync(join(project, 'package.json'), '{ "type": "module", "private": true }');
  const install = ['install', '--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error', stdout.trim()];
  await promisify(execFile)('npm', install, { cwd: project, env: npmEnvironment() });
}, 300_000);
afterAll(() => rmSync(project, { recursive: true, force: true }));

describe('as a library', () => {
  test('the example of docs/reference/library.md has the types that it needs', () => {
    for (const name of ['@types/node', 'undici-types'])
      cpSync(join(ROOT, 'node_modules', name), join(project, 'node_modules', name), { recursive: true });
    writeFileSync(join(project, 'example.ts'), EXAMPLE);
    const compilerOptions = { strict: true, noEmit: true, module: 'nodenext', target: 'es2023', types: ['node'] };
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['example.ts'] }));
    const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
    const { status, stdout } = spawnSync(process.execPath, [tsc, '-p', project], { encoding: 'utf8' });
    expect(status, stdout).toBe(0);
  });

  test('the example finds a lost replica, and copies that of the donor, whichever safekeeper comes first', async () => {
    const prepare = async (dataDirectory: string) => {
      await placeTimeline(dataDirectory, {
        snapshot: 'resident_partial',
        tenantId: TENANT,
        timelineId: TIMELINE,
      });
    };
    await using first = await startTestAgent({ id: 1, prepare });
    await using second = await startTestAgent({ id: 2, prepare });
    await using wiped = await startTestAgent({ id: 3 });
    writeFileSync(join(project, 'example.js'), (await transform(EXAMPLE, { loader: 'ts' })).code);
    const { stdout } = await run(process.execPath, 'example.js', wiped.url, first.url, second.url);
    expect(stdout.split('\n')).toEqual([
      `${TIMELINE}: Restore. Safekeeper 3 lost its replica; safekeeper 1 has the most advanced one.`,
      expect.stringMatching(new RegExp(`^${TIMELINE}\\.tar: [1-9]\\d* segments, up to 0/[0-9A-F]+$`)),
      '',
    ]);
  });
});

describe('the demo', () => {
  let temporary: string;
  let demo: ChildProcess;
  let output: string;

  beforeEach(() => {
    temporary = mkdtempSync(join(tmpdir(), 'demo-test-'));
    output = '';
    demo = spawn(
      process.execPath,
      [join(project, 'node_modules/safekeeper-operator/dist/safekeeper-operator.js'), 'demo'],
      {
        stdio: ['ignore', 'pipe', 'pipe'],
        env: { ...process.env, TMPDIR: temporary },
      },
    );
    for (const stream of [demo.stdout, demo.stderr]) stream?.on('data', (chunk) => (output += String(chunk)));
  });

  afterEach(async () => {
    if (demo.exitCode === null && demo.signalCode === null) demo.kill('SIGKILL');
    await expect.poll(processes).toEqual([]);
    rmSync(temporary, { recursive: true, force: true });
  });

  /** Command lines of all processes of the demo, its own included. */
  function processes(): string[] {
    return commandLines().filter((line) => line.includes(project) || line.includes(temporary));
  }

  function waitForOutput(text: string): Promise<void> {
    return expect.poll(() => output).toContain(text);
  }

  async function exitCode(): Promise<number | null> {
    if (demo.exitCode === null && demo.signalCode === null) await once(demo, 'exit');
    return demo.exitCode;
  }

  /** The directory of the running demo. */
  function stageDirectory(): string {
    const [name] = readdirSync(temporary);
    return join(temporary, name ?? '');
  }

  test('deletes a disk, heals it, compares every byte, and leaves nothing behind, though a build replaces its program', async () => {
    await waitForOutput('timelines are Ready');
    const program = join(project, 'node_modules', 'safekeeper-operator', 'dist');
    renameSync(program, `${program}-before`);
    onTestFinished(() => renameSync(`${program}-before`, program));
    expect(await exitCode(), output).toBe(0);
    const count = DEMO_TIMELINES.length;
    expect(output).toContain(`All ${count} timelines are Ready`);
    expect(output).toContain(`${count} timelines are down to 2 of 3 replicas`);
    expect(output.match(/: restored from safekeeper [13], 3\/3, /g)).toHaveLength(count);
    expect(output).toContain('billing-main: restored from safekeeper 3');
    expect(output).toMatch(/Proven: \d+ WAL files are the same to the byte/);
    expect(output).toContain(`  timelines  ${count}, all back on safekeeper 2`);
    expect(output).toMatch(/ {2}condition {2}Ready +True +AllReplicasPresent/);
    expect(output).toMatch(/ {2}event {6}Recovered/);
    expect(output).toContain('add --keep');
    expect(output).not.toMatch(/[^\n\u0020-\u007E]/);
    expect(processes()).toEqual([]);
    expect(readdirSync(temporary)).toEqual([]);
  });

  test('ends at once on Ctrl-C with everything that it started', async () => {
    await waitForOutput('Starting the operator');
    demo.kill('SIGINT');
    expect(await exitCode(), output).toBe(130);
    expect(output).toContain('interrupted by SIGINT');
    expect(processes()).toEqual([]);
    expect(readdirSync(temporary)).toEqual([]);
  });

  test('fails when a safekeeper ends unexpectedly, and says where the logs are', async () => {
    await waitForOutput('timelines are Ready');
    const directory = stageDirectory();
    const pid = Number(readFileSync(join(directory, 'safekeeper-1', 'safekeeper.pid'), 'utf8'));
    process.kill(pid, 'SIGKILL');
    expect(await exitCode(), output).toBe(1);
    expect(output).toContain('demo failed: safekeeper 1 ended unexpectedly with SIGKILL');
    for (const name of ['operator', 'safekeeper-1']) expect(output).toContain(`log: ${directory}/logs/${name}.log`);
    expect(readdirSync(directory).toSorted()).toEqual(['kubeconfig', 'logs']);
    expect(existsSync(join(directory, 'logs', 'operator.log'))).toBe(true);
  });

  test('leaves no processes when it is killed', async () => {
    await waitForOutput('timelines are Ready');
    expect(processes().length).toBeGreaterThanOrEqual(4);
    demo.kill('SIGKILL');
    await once(demo, 'exit');
    await expect.poll(processes).toEqual([]);
  });
});
