import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { startDeadline } from '../src/base/deadline.ts';
import { describeError, Failure } from '../src/base/failure.ts';

interface Invocation {
  /** Name for people: `safekeeper 2`, `the operator`. */
  readonly title: string;
  /** Script of this program. */
  readonly script: string;
  readonly args: readonly string[];
  /** File to which its output is appended. */
  readonly logPath: string;
}

export interface ChildOptions extends Invocation {
  /** `kind` of the message that it sends when it is ready. */
  readonly readyKind: string;
  readonly startTimeoutMs: number;
}

/** A running process of this program. It ends with this process, however that ends. */
export interface RunningChild {
  readonly title: string;
  readonly pid: number;
  /** The message that it sent when it was ready. */
  readonly ready: Readonly<Record<string, unknown>>;
  /** Resolves at its end with the cause: `exit code 1`, `SIGKILL`. */
  readonly ended: Promise<string>;
  kill(): Promise<void>;
  /** Sends SIGTERM, and SIGKILL when it takes too long. */
  stop(): Promise<void>;
}

const STOP_TIMEOUT_MS = 1_500;
const LOG_LINES_SHOWN = 3;

/**
 * Starts a process and waits until it is ready. Throws a Failure `ChildFailed` with the end of its log, or the signal's
 * reason.
 */
export async function startChild(options: ChildOptions, signal: AbortSignal): Promise<RunningChild> {
  signal.throwIfAborted();
  const { title } = options;
  const child = forkChild(options);
  const ended = endOf(child);
  const kill = async () => {
    child.kill('SIGKILL');
    await ended;
  };
  const stop = async () => {
    child.kill('SIGTERM');
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await ended;
    clearTimeout(timer);
  };
  using deadline = startDeadline(options.startTimeoutMs, `the start of ${title}`, signal);
  try {
    const ready = await readiness(child, options, ended, deadline.signal);
    return { title, pid: child.pid ?? 0, ready, ended, kill, stop };
  } catch (error) {
    await kill();
    throw error;
  }
}

/** Runs a process to its end, and returns its output. Throws a Failure `ChildFailed`, or the signal's reason. */
export async function runChild(options: Invocation, timeoutMs: number, signal: AbortSignal): Promise<string> {
  signal.throwIfAborted();
  const { title, logPath } = options;
  using deadline = startDeadline(timeoutMs, title, signal);
  const child = forkChild(options);
  deadline.signal.addEventListener('abort', () => child.kill('SIGKILL'), { once: true });
  const how = await endOf(child);
  deadline.signal.throwIfAborted();
  if (child.exitCode !== 0) throw new Failure('ChildFailed', `${title} ended with ${how}: ${lastLogLines(logPath)}`);
  return readFileSync(logPath, 'utf8');
}

function endOf(child: ChildProcess): Promise<string> {
  return once(child, 'exit').then(
    ([code, endedBy]) => String(endedBy ?? `exit code ${String(code)}`),
    (error: unknown) => describeError(error),
  );
}

function forkChild({ script, args, logPath }: Invocation): ChildProcess {
  const log = openSync(logPath, 'a');
  try {
    // Detached, so that Ctrl-C on the terminal only reaches the demo, which then stops the others in order.
    return fork(script, [...args], { stdio: ['ignore', log, log, 'ipc'], detached: true });
  } finally {
    closeSync(log);
  }
}

async function readiness(
  child: ChildProcess,
  { title, logPath, readyKind }: ChildOptions,
  ended: Promise<string>,
  signal: AbortSignal,
): Promise<RunningChild['ready']> {
  const message = once(child, 'message', { signal }).catch(() => {
    throw signal.reason;
  });
  const end = ended.then((how) => {
    throw new Failure('ChildFailed', `${title} ended with ${how} before it was ready: ${lastLogLines(logPath)}`);
  });
  const [ready] = (await Promise.race([message, end])) as [Record<string, unknown>];
  if (ready.kind !== readyKind) throw new Failure('ChildFailed', `${title} said ${JSON.stringify(ready)} at its start`);
  return ready;
}

function lastLogLines(logPath: string): string {
  const lines = readFileSync(logPath, 'utf8').trim().split('\n');
  return lines.slice(-LOG_LINES_SHOWN).join('; ') || 'it wrote no log';
}
