import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually, PATIENCE_MS } from '../eventually.ts';
import { freePort } from '../free-port.ts';

export interface LogLine {
  readonly level: string;
  readonly msg: string;
  readonly error?: string;
  readonly [field: string]: unknown;
}

/** The operator in a separate process, as in a pod. */
export interface OperatorProcess extends AsyncDisposable {
  readonly pid: number;
  readonly url: string;
  log(): readonly LogLine[];
  /** Value of a metric's first sample, with labels in `name`; undefined without one. */
  metric(name: string): Promise<number | undefined>;
  signal(signal: NodeJS.Signals): void;
  /** Resolves with the exit code or signal at its end. */
  readonly ended: Promise<number | string>;
}

export interface OperatorProcessOptions {
  /** The program with its first arguments, such as `['node', 'dist/safekeeper-operator.js']`. */
  readonly program: readonly string[];
  readonly flags: readonly string[];
  /** YAML, which is written to a file for the lifetime of the process. */
  readonly kubeconfig: string;
  readonly env?: NodeJS.ProcessEnv;
}

/** Resolves when it serves its health. It need not be leading. */
export async function startOperatorProcess(options: OperatorProcessOptions): Promise<OperatorProcess> {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const directory = mkdtempSync(join(tmpdir(), 'operator-'));
  // The process may run as another user.
  chmodSync(directory, 0o755);
  const kubeconfig = join(directory, 'kubeconfig');
  writeFileSync(kubeconfig, options.kubeconfig);
  const [program = '', ...first] = options.program;
  const own = ['operator', '--health-listen', `127.0.0.1:${port}`, '--kubeconfig', kubeconfig];
  const args = [...first, ...own, ...options.flags];
  const child = spawn(program, args, {
    stdio: ['ignore', 'inherit', 'pipe'],
    env: { PATH: process.env['PATH'], ...options.env },
  });
  let text = '';
  child.stderr?.on('data', (chunk: Buffer) => (text += chunk.toString('utf8')));
  const ended = once(child, 'exit').then(([code, signal]) => (code ?? signal) as number | string);
  const stop = async () => {
    // A frozen process reacts only to this signal.
    child.kill('SIGKILL');
    await ended;
    rmSync(directory, { recursive: true, force: true });
  };
  await eventually('the operator is healthy', () => isHealthy(child, url)).catch(async (cause: unknown) => {
    await stop();
    throw new Error(`the operator does not start (${await ended}):\n${text}`, { cause });
  });
  return {
    pid: child.pid ?? 0,
    url,
    ended,
    log: () => text.split('\n').filter(Boolean).map(parseLine),
    metric: async (name) => {
      const page = await (await fetch(`${url}/metrics`)).text();
      const line = page.split('\n').find((candidate) => candidate.startsWith(`${name} `));
      return line === undefined ? undefined : Number(line.slice(name.length + 1));
    },
    signal: (signal) => void child.kill(signal),
    [Symbol.asyncDispose]: stop,
  };
}

/** Short forms of all warnings and errors in its log. */
export function complaints(operator: OperatorProcess): string[] {
  const found = operator.log().filter(({ level }) => ['warn', 'error', 'fatal'].includes(level));
  return found.map(({ msg, error }) => (error === undefined ? msg : `${msg}: ${error}`));
}

function parseLine(line: string): LogLine {
  try {
    return JSON.parse(line) as LogLine;
  } catch {
    return { level: 'error', msg: line };
  }
}

async function isHealthy({ exitCode, signalCode }: ChildProcess, url: string): Promise<boolean> {
  if ((exitCode ?? signalCode) !== null) throw new Error('the operator has ended');
  const answer = await fetch(`${url}/healthz`, { signal: AbortSignal.timeout(PATIENCE_MS) }).catch(() => undefined);
  return answer?.ok === true;
}
