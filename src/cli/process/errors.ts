import { describeError, errorCode, Failure, firstError, refused } from '../../base/failure.ts';
import { printableOutput } from '../../base/text.ts';

/** Exit codes. */
export const EXIT = { done: 0, failed: 1, usage: 2, refused: 3, partly: 4 } as const;

const USAGE_REASONS: ReadonlySet<string | undefined> = new Set(['BadUsage', 'SafekeeperIdMissing']);

/** The exit code for an error: 2 for bad usage, 3 for a Failure `Refused`, and 1 for everything else. */
export function exitCodeOf(error: unknown): number {
  const reason = error instanceof Failure ? error.reason : undefined;
  if (USAGE_REASONS.has(reason)) return EXIT.usage;
  return reason === 'Refused' ? EXIT.refused : EXIT.failed;
}

/** Describes an error in one line. With `isDebug`, the stack traces of the error and its causes follow. */
export function errorText(error: unknown, isDebug: boolean): string {
  const first = firstError(error);
  const text = describeError(first);
  return isDebug ? printableOutput([text, ...stacks(first)].join('\n')) : text;
}

/** The last message of a command that has failed: {@link errorText} after `error: ` or `refused: `. */
export function finalText(error: unknown, isDebug: boolean): string {
  if (error instanceof AggregateError) return error.errors.map((each) => finalText(each, isDebug)).join('\n');
  const lead = exitCodeOf(error) === EXIT.refused ? 'refused: ' : 'error: ';
  const text = errorText(error, isDebug);
  return text.startsWith(lead) ? text : lead + text;
}

const CAUSES_MAX = 8;

/**
 * The stack traces of an error and its causes. Whole errors are not printed, because their properties may hold secrets.
 */
function stacks(error: unknown): string[] {
  const texts: string[] = [];
  for (let current = error; current instanceof Error && texts.length < CAUSES_MAX; current = current.cause) {
    const reason = current instanceof Failure ? current.reason : errorCode(current);
    const lead = texts.length === 0 ? '' : 'caused by: ';
    texts.push(`${lead}${current.stack ?? current.message}${reason === undefined ? '' : ` [${reason}]`}`);
    if (current instanceof AggregateError) texts.push(...current.errors.flatMap(stacks).slice(0, CAUSES_MAX));
  }
  return texts;
}

/** The exit code that a shell reports for a process killed by SIGPIPE, that is, when the reader has closed the pipe. */
const BROKEN_PIPE = 141;

/**
 * Installs the process's handlers for errors and warnings. An uncaught error ends the process with a one-line message.
 * An error that is neither a Failure nor has an error code is a bug, so its stack trace is printed for the bug report.
 * If the reader of standard output closes the pipe, the process ends silently, unless another listener handles that.
 */
export function guardProcess(process: NodeJS.Process): void {
  const isDebug = process.argv.includes('--debug');
  process.on('uncaughtException', (error) => {
    const isFault = !(error instanceof Failure) && errorCode(error) === undefined;
    process.stderr.write(`${finalText(error, isDebug || isFault)}\n`);
    process.exit(EXIT.failed);
  });
  logWarnings(process, isDebug);
  process.stdout.on('error', (error) => {
    if (process.stdout.listenerCount('error') > 1) return;
    if (errorCode(error) !== 'EPIPE') throw error;
    process.exit(BROKEN_PIPE);
  });
}

/**
 * Prints each of Node's warnings as one JSON log line. Deprecation warnings are printed only with `--debug`, because
 * they concern developers.
 */
function logWarnings(process: NodeJS.Process, isDebug: boolean): void {
  // With `--no-warnings`, Node installs no listener of its own. Print nothing then either.
  if (process.listenerCount('warning') === 0) return;
  process.removeAllListeners('warning');
  process.on('warning', ({ name, message, stack }) => {
    if (name === 'DeprecationWarning' && !isDebug) return;
    const time = new Date().toISOString();
    const fields = { level: 'warn', time, warning: name, problem: message, ...(isDebug ? { stack } : {}) };
    process.stderr.write(`${JSON.stringify({ ...fields, msg: 'Node warns' })}\n`);
  });
}

/**
 * Turns a Failure with one of the `reasons` into a Failure `Refused`, whose exit code is 3. Returns other errors
 * unchanged.
 */
export function asRefusal(error: unknown, reasons: ReadonlySet<string>): unknown {
  return error instanceof Failure && reasons.has(error.reason) ? refused(describeError(error), error) : error;
}

/** The error of a command that a signal has stopped early. `done` ends the message, as in "nothing was written". */
export function interrupted(stop: AbortSignal, done: string): Failure {
  return new Failure('Interrupted', `interrupted (${String(stop.reason)}): nothing was ${done}`);
}
