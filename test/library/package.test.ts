import { execFile, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { transform } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { placeTimeline, startTestAgent, TENANT } from '../agent/test-agent.ts';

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
  await run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error', stdout.trim());
}, 300_000);
afterAll(() => rmSync(project, { recursive: true, force: true }));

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
  const prepare = async (dataDirectory: string) =>
    void (await placeTimeline(dataDirectory, {
      snapshot: 'resident_partial',
      tenantId: TENANT,
      timelineId: TIMELINE,
    }));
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
