import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

// Processes, requests and waits of one history. Its namespace has no other user, so ports are fixed.

/** Gets the logs and the disks. */
export const DIRECTORY = process.env['HISTORY_DIRECTORY'] ?? '';
export const ENVIRONMENT = {
  PATH: process.env['PATH'],
  HOME: DIRECTORY,
  USER: 'nobody',
  NEON_REPO_DIR: join(DIRECTORY, 'neon'),
};

const PATIENCE_S = 180;

export function seconds(): number {
  return performance.now() / 1_000;
}

export function say(text: string): void {
  console.error(`${seconds().toFixed(1).padStart(6)} ${text}`);
}

export function sleep(durationS: number): Promise<void> {
  return setTimeout(durationS * 1_000);
}

/** The longest part of that interval without one of the times, which are in order. */
export function longestGap(timesS: readonly number[], fromS: number, untilS: number): number {
  const times = [fromS, ...timesS.filter((atS) => fromS < atS && atS < untilS), untilS];
  return times.slice(1).reduce((longest, atS, index) => Math.max(longest, atS - times[index]!), 0);
}

/** The returned function says how many cores of the machine were busy since this call. */
export function busyCores(): () => number {
  const busyS = () =>
    cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0) / 1_000;
  const [beforeS, startS] = [busyS(), seconds()];
  return () => (busyS() - beforeS) / (seconds() - startS);
}

export function formatFigure(value: number): string {
  return value.toFixed(Number.isInteger(value) ? 0 : Math.abs(value) < 2 ? 2 : 1);
}

/** Undefined when it does not come true in time. */
export async function within<T>(limitS: number, probe: () => T | Promise<T>): Promise<T | undefined> {
  for (const endS = seconds() + limitS; seconds() < endS; await sleep(0.1)) {
    const found = await probe();
    if (found) return found;
  }
  return undefined;
}

export async function until<T>(what: string, probe: () => T | Promise<T>): Promise<NonNullable<T>> {
  const found = await within(PATIENCE_S, probe);
  if (!found) throw new Error(`not within ${PATIENCE_S} s: ${what}`);
  return found;
}

/** Its output is appended to NAME.log. A pipe would stay open in the daemons that it starts. */
export function start(name: string, [program = '', ...args]: readonly string[], env: object = {}): ChildProcess {
  const log = openSync(join(DIRECTORY, `${name}.log`), 'a');
  const child = spawn(program, args, { cwd: DIRECTORY, env: { ...ENVIRONMENT, ...env }, stdio: ['ignore', log, log] });
  closeSync(log);
  return child;
}

export async function run(name: string, command: readonly string[], env: object = {}): Promise<void> {
  const [code] = await once(start(name, command, env), 'exit');
  const log = readFileSync(join(DIRECTORY, `${name}.log`), 'utf8');
  if (code !== 0) throw new Error(`${command.join(' ')} ended with ${code}: ${log.slice(-2_000)}`);
}

export async function kill(child: ChildProcess | undefined): Promise<void> {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

/** A child may end at any moment, such as when its parent has just been killed. */
function killIfAlive(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Kills a daemon and its children. */
export async function killDaemon(pidFile: string): Promise<void> {
  const read = (path: string) =>
    Promise.resolve(path)
      .then((each) => readFileSync(each, 'utf8'))
      .catch(() => '');
  const pid = Number.parseInt(await read(pidFile), 10);
  if (!(pid > 0)) return;
  const children = (await read(`/proc/${pid}/task/${pid}/children`)).split(' ').filter(Boolean).map(Number);
  for (const each of [pid, ...children]) killIfAlive(each);
  await until(`the end of ${pidFile}`, async () => (await read(`/proc/${pid}/stat`)) === '');
}

/** By origin. */
export const TOKENS = new Map<string, string>();

/** The JSON of a successful response; otherwise undefined. */
export async function ask(url: string, method = 'GET', body?: object) {
  const token = TOKENS.get(new URL(url).origin);
  const headers = { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) };
  const sent = body === undefined ? {} : { body: JSON.stringify(body) };
  const response = await fetch(url, { method, headers, ...sent, signal: AbortSignal.timeout(60_000) }).catch(
    () => undefined,
  );
  const text = await response?.text().catch(() => '');
  return response?.ok ? (JSON.parse(text || '{}') ?? {}) : undefined;
}
