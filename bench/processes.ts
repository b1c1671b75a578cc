import { type ChildProcess, fork, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { CERTIFICATES } from './certificates.ts';
import { PROGRAM } from './program.ts';

/** The kernel reports a process's peak memory only while it runs. */
const MEMORY_INTERVAL_MS = 20;
/** The unit of CPU times in /proc on all common systems. */
const CLOCK_TICKS_PER_SECOND = 100;
const STATIC_SERVER = join(import.meta.dirname, 'static-server.ts');

/** A server in its own process; disposing it ends the process. */
export interface ServerProcess extends AsyncDisposable {
  readonly url: string;
  readonly pid: number;
}

export interface AgentProcessOptions {
  /** 0 lets the system choose. */
  readonly port?: number;
  readonly hasTls?: boolean;
  /** Called with each line of its log, from level info on. Otherwise warnings appear on standard error. */
  readonly onLogLine?: (line: string) => void;
}

/** Starts the built agent on an existing data directory. */
export function startAgentProcess(
  dataDirectory: string,
  id: number,
  { port = 0, hasTls = false, onLogLine }: AgentProcessOptions = {},
): Promise<ServerProcess> {
  const where = ['--data-dir', dataDirectory, '--listen', `127.0.0.1:${port}`];
  const level = onLogLine === undefined ? 'warn' : 'info';
  const tls = hasTls ? ['--tls-cert', CERTIFICATES.cert, '--tls-key', CERTIFICATES.key] : [];
  return startServer(PROGRAM, ['agent', ...where, ...tls, '--id', String(id), '--log-level', level], onLogLine);
}

/** A plain file server for one file. */
export function startStaticServer(path: string): Promise<ServerProcess> {
  return startServer(STATIC_SERVER, [path]);
}

/** Runs a command of the built program and returns its peak memory in MiB. */
export async function runProgram(args: readonly string[]): Promise<number> {
  const child = spawn(process.execPath, [PROGRAM, ...args], { stdio: ['ignore', 'ignore', 'inherit'] });
  const exit = once(child, 'exit') as Promise<[number | null]>;
  let peakMib = 0;
  const timer = setInterval(() => {
    // A process that has just ended reports no memory.
    peakMemoryMib({ pid: child.pid ?? 0 }).then(
      (mib) => (peakMib = Math.max(peakMib, mib)),
      () => undefined,
    );
  }, MEMORY_INTERVAL_MS);
  const [code] = await exit;
  clearInterval(timer);
  if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code}`);
  return peakMib;
}

export async function startServer(
  program: string,
  args: readonly string[],
  onErrorLine?: (line: string) => void,
): Promise<ServerProcess> {
  const child = fork(program, args, {
    // The loader of the benchmark's own TypeScript would need memory and time in the measured process.
    ...(program.endsWith('.ts') ? {} : { execArgv: [] }),
    stdio: ['ignore', 'inherit', onErrorLine === undefined ? 'inherit' : 'pipe', 'ipc'],
  });
  if (onErrorLine !== undefined && child.stderr !== null) createInterface(child.stderr).on('line', onErrorLine);
  const message = await Promise.race([once(child, 'message'), once(child, 'exit')]);
  const [first] = message as [{ url?: string } | number | null];
  if (typeof first !== 'object' || first?.url === undefined || child.pid === undefined) {
    throw new Error(`${program} did not start`);
  }
  return { url: first.url, pid: child.pid, [Symbol.asyncDispose]: () => stop(child) };
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, 'exit');
  child.kill('SIGTERM');
  await exit;
}

/** Commands that are not installed. */
export function missingCommands(commands: readonly string[]): string[] {
  return commands.filter((command) => spawnSync('sh', ['-c', `command -v ${command}`]).status !== 0);
}

/** Runs lines of shell. A failure of any command, also in a pipe, is an error. */
export async function runShell(lines: string): Promise<void> {
  // An argument may have 128 KiB at most. The braces make the shell read everything before a command can.
  const child = spawn('bash', { stdio: ['pipe', 'ignore', 'inherit'] });
  child.stdin.end(`set -e -o pipefail\n{\n${lines}\n}`);
  const [code] = (await once(child, 'exit')) as [number | null];
  if (code !== 0) throw new Error(`a baseline failed with ${code}:\n${lines}`);
}

/**
 * Lines of shell that fail unless the copy of a timeline's directory has the same WAL. Terms in control files may differ.
 */
export function copyCheck(directory: string, copy: string): string {
  return `diff -rq -x safekeeper.control ${directory} ${copy} >&2\ntest -s ${copy}/safekeeper.control`;
}

/** Peak memory of the process so far, in MiB. */
export async function peakMemoryMib({ pid }: Pick<ServerProcess, 'pid'>): Promise<number> {
  return (await readProcNumber(pid, 'status', /^VmHWM:\s+(\d+) kB$/m)) / 1024;
}

/** Bytes that the process has caused to be written to disks so far. */
export function writtenBytes({ pid }: ServerProcess): Promise<number> {
  return readProcNumber(pid, 'io', /^write_bytes: (\d+)$/m);
}

/** CPU time that the process has used so far, in seconds. */
export function cpuSeconds({ pid }: Pick<ServerProcess, 'pid'>): Promise<number> {
  return readCpuSeconds(pid, 11);
}

/** Of the whole machine. Without idle cores, more pulls at once would only take longer each. */
export function idleCoreMs(): number {
  return cpus().reduce((total, { times }) => total + times.idle, 0);
}

/** CPU time of all children of this process that have ended, in seconds. */
export function childrenCpuSeconds(): Promise<number> {
  return readCpuSeconds(process.pid, 13);
}

/** User time is at `field`, counted behind the name of the process, and system time follows it. */
async function readCpuSeconds(pid: number, field: number): Promise<number> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[field]) + Number(fields[field + 1])) / CLOCK_TICKS_PER_SECOND;
}

/** Bytes that the process has read from files so far, whether from the disk or from the page cache. */
export function readBytes({ pid }: Pick<ServerProcess, 'pid'>): Promise<number> {
  return readProcNumber(pid, 'io', /^rchar: (\d+)$/m);
}

async function readProcNumber(pid: number, file: string, pattern: RegExp): Promise<number> {
  const match = pattern.exec(await readFile(`/proc/${pid}/${file}`, 'utf8'));
  if (match?.[1] === undefined) throw new Error(`/proc/${pid}/${file} has no ${pattern}`);
  return Number(match[1]);
}
