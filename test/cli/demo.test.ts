import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { DEMO_TIMELINES } from '../../src/cli/demo/timelines.ts';
import { commandLines } from '../support/command-lines.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** The package installed as by a user, outside of the checkout. Its path identifies the processes of this demo. */
let installed: string;
let temporary: string;
let demo: ChildProcess;
let output: string;

beforeAll(() => {
  installed = mkdtempSync(join(tmpdir(), 'demo-package-'));
  const npm = (...args: string[]) =>
    execFileSync('npm', [...args, '--loglevel=error'], { cwd: installed, encoding: 'utf8' });
  const archive = execFileSync(process.execPath, ['scripts/pack.mjs', installed], { cwd: ROOT, encoding: 'utf8' });
  npm('install', '--prefix', installed, '--prefer-offline', '--no-audit', '--no-fund', archive.trim());
});

afterAll(() => rmSync(installed, { recursive: true, force: true }));

beforeEach(() => {
  temporary = mkdtempSync(join(tmpdir(), 'demo-test-'));
  output = '';
  demo = spawn(
    process.execPath,
    [join(installed, 'node_modules/safekeeper-operator/dist/safekeeper-operator.js'), 'demo'],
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
  return commandLines().filter((line) => line.includes(installed) || line.includes(temporary));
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
  const program = join(installed, 'node_modules', 'safekeeper-operator', 'dist');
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
