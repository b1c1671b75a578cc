import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ended } from '../support/cli/run-built.ts';
import { HISTORIES } from './histories.ts';
import { formatFigure } from './machine.ts';
import { ISOLATE } from './programs.ts';
import type { Mode, Verdict } from './site.ts';

const IS_WHOLE = process.env['HISTORIES'] === 'all';

/** The logs and disks of a failed history stay. */
async function play(name: string, mode: Mode): Promise<Verdict> {
  const directory = mkdtempSync(join(tmpdir(), 'neon-'));
  const env = { ...process.env, HISTORY_DIRECTORY: directory, TMPDIR: directory };
  const child = spawn(ISOLATE, [process.execPath, join(import.meta.dirname, 'play.ts'), name, mode], {
    env,
  });
  const result = ended(child);
  onTestFinished(async ({ task }) => {
    child.kill('SIGKILL');
    const { errors } = await result;
    if (task.result?.state === 'fail') console.error(`${mode}, with logs in ${directory}:\n${errors}`);
    else rmSync(directory, { recursive: true, force: true });
  });
  const { code, output, errors } = await result;
  expect(code, errors).toBe(0);
  const verdict: Verdict = JSON.parse(output.toString());
  const figures = Object.entries(verdict.figures).map(([what, value]) => `${formatFigure(value)} ${what}`);
  const summary = [`${verdict.lostRows} rows lost`, ...verdict.down.map((each) => `${each} is down`), ...figures];
  process.stdout.write(`${' '.repeat(16)}${`${mode}:`.padEnd(11)}${summary.join(', ')}\n`);
  return verdict;
}

// With the operator nothing may be wrong, so it is never worse than without. Plain Neon runs beside it for its figures.
test.each(Object.entries(HISTORIES).filter(([, { isQuick }]) => IS_WHOLE || isQuick))('%s', async (name, history) => {
  expect(await play(name, history.mode ?? 'Protected')).toMatchObject({ lostRows: 0, down: [], faults: [] });
  if (history.needsOperator || history.mode === 'Plain') return;
  const plain = await play(name, 'Plain');
  if (history.harmsPlainNeon) expect(plain.lostRows).toBeGreaterThan(0);
});
