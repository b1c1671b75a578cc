import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ISOLATE } from './programs.ts';
import setup from './setup.ts';
import type { Verdict } from './site.ts';

// `make soak`. The story is printed as it happens, and the logs of a failed run stay.

const [MINUTES_MAX, SEED_MAX] = [10_000, 2 ** 31];
/** For the start, the last fault and the judge. */
const OVERTIME_MINUTES = 30;

function setting(name: string, fallback: number, max: number): number {
  const value = Number(process.env[name] || fallback);
  if (Number.isInteger(value) && value >= 1 && value <= max) return value;
  console.error(`${name} must be a whole number from 1 to ${max}.`);
  return process.exit(2);
}

const [minutes, seed] = [setting('MINUTES', 45, MINUTES_MAX), setting('SEED', randomInt(1, SEED_MAX), SEED_MAX)];
await setup();
const directory = mkdtempSync(join(tmpdir(), 'neon-'));
console.log(`make soak MINUTES=${minutes} SEED=${seed}, with logs in ${directory}`);
const play = [join(import.meta.dirname, 'play.ts'), 'soak', 'Protected', `${minutes}`, `${seed}`];
const { status, stdout } = spawnSync(ISOLATE, [process.execPath, ...play], {
  env: { ...process.env, HISTORY_DIRECTORY: directory, TMPDIR: directory },
  stdio: ['ignore', 'pipe', 'inherit'],
  timeout: (minutes + OVERTIME_MINUTES) * 60_000,
  killSignal: 'SIGKILL',
});
if (status !== 0) throw new Error('the soak has ended without a verdict');
const { lostRows, down, faults }: Verdict = JSON.parse(stdout.toString());
console.log([`${lostRows} rows lost`, ...down.map((each) => `${each} is down`), ...faults].join('\n'));
if (lostRows + down.length + faults.length > 0) process.exit(1);
rmSync(directory, { recursive: true, force: true });
