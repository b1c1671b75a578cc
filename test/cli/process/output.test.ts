import { execFile, spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const PROCESS = resolve(import.meta.dirname, '../../../src/cli/process');

/** Runs a program and returns its standard error. */
async function errorsOf(code: string): Promise<string> {
  const args = ['--input-type=module', '--eval', code];
  const run = promisify(execFile)(process.execPath, args);
  return (await run.catch((error: { stderr: string }) => error)).stderr;
}

test('tuning V8 prints nothing, whatever flags this version has', async () => {
  const calls = 'keepHeapSmall(); keepNewObjectsYoung();';
  expect(await errorsOf(`import { keepHeapSmall, keepNewObjectsYoung } from '${PROCESS}/v8-tuning.ts'; ${calls}`)).toBe(
    '',
  );
});

test("Node's warnings look like log lines, and deprecations are hidden", async () => {
  const warnings = "process.emitWarning('too many'); process.emitWarning('old', 'DeprecationWarning', 'DEP0040');";
  const stderr = await errorsOf(
    `import { guardProcess } from '${PROCESS}/errors.ts'; guardProcess(process); ${warnings}`,
  );
  expect(
    stderr
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as unknown),
  ).toEqual([expect.objectContaining({ level: 'warn', warning: 'Warning', problem: 'too many', msg: 'Node warns' })]);
});

test('an uncaught error of the program says where it happened, one of the system is one line', async () => {
  const guard = `import { guardProcess } from '${PROCESS}/errors.ts'; guardProcess(process);`;
  const fault = await errorsOf(`${guard} setImmediate(function answer() { undefined.map(); });`);
  expect(fault).toMatch(/^error: Cannot read properties of undefined.*\n[^]* at .*answer/);
  const busy = "Object.assign(new Error('the port is in use'), { code: 'EADDRINUSE' })";
  expect(await errorsOf(`${guard} setImmediate(() => { throw ${busy}; });`)).toBe('error: the port is in use\n');
});

const hasTerminals = spawnSync('script', ['-qec', 'true', '/dev/null']).status === 0;

test.skipIf(!hasTerminals)('a second Ctrl-C leaves a terminal with its cursor', async () => {
  const code = `
    import { stopSignal } from '${PROCESS}/stop-signal.ts';
    import { Screen } from '${PROCESS}/../../terminal/screen.ts';
    const interrupt = () => process.kill(process.pid, 'SIGINT');
    new Screen(process.stdout, () => '');
    stopSignal().addEventListener('abort', interrupt);
    interrupt();
    setInterval(() => undefined, 1_000);`;
  const line = `"$NODE" --input-type=module --eval "$CODE"`;
  const env = { ...process.env, NODE: process.execPath, CODE: code, TERM: 'xterm' };
  const { stdout } = await promisify(execFile)('script', ['-qec', line, '/dev/null'], { env }).catch(
    (error: { stdout: string }) => error,
  );
  expect(stdout).toBe('\u001B[?25l\u001B[?25h');
});
