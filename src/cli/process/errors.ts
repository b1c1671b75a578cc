import { describeError, errorCode, Failure, firstError, refused } from '../../base/failure.ts';
import { printableOutput } from '../../base/text.ts';

/** Exit codes. */
export const EXIT = { done: 0, failed: 1, usage: 2, refused: 3, partly: 4 } as const;

const USAGE_REASONS: ReadonlySet<string | undefined> = new Set(['BadUsage', 'SafekeeperIdMissing']);

/** Depends on the reason of a Failure; 1 for all other errors. */
export function exitCodeOf(error: unknown): number {
  const reason = error instanceof Failure ? error.reason : undefined;
  if (USAGE_REASONS.has(reason)) return EXIT.usage;
  return reason === 'Refused' ? EXIT.refused : EXIT.failed;
}

/** One line about an error. With `isDebug` also where it happened, and its causes. */
export function errorText(error: unknown, isDebug: boolean): string {
  const first = firstError(error);
  const text = describeError(first);
  return isDebug ? printableOutput([text, ...stacks(first)].join('\n')) : text;
}

/** The same for the terminal of a command that ends with the error. */
export function finalText(error: unknown, isDebug: boolean): string {
  if (error instanceof AggregateError) return error.errors.map((each) => finalText(each, isDebug)).join('\n');
  const lead = exitCodeOf(error) === EXIT.refused ? 'refused: ' : 'error: ';
  const text = errorText(error, isDebug);
  return text.startsWith(lead) ? text : lead + text;
}

const CAUSES_MAX = 8;

/** Only stacks, because other properties of errors may be secret. */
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

/** The exit code that a shell expects when nobody reads the output. */
const BROKEN_PIPE = 141;

/**
 * Ends the process with one line after an uncaught error, unless the error is one of this program: then a bug report
 * needs the stack trace. Ends it silently when nobody reads its output any more, unless somebody handles that.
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

/** Prints Node's own warnings as one line each, like log lines. Deprecations are for developers. */
function logWarnings(process: NodeJS.Process, isDebug: boolean): void {
  // Respects Node's option to hide warnings.
  if (process.listenerCount('warning') === 0) return;
  process.removeAllListeners('warning');
  process.on('warning', ({ name, message, stack }) => {
    if (name === 'DeprecationWarning' && !isDebug) return;
    const time = new Date().toISOString();
    const fields = { level: 'warn', time, warning: name, problem: message, ...(isDebug ? { stack } : {}) };
    process.stderr.write(`${JSON.stringify({ ...fields, msg: 'Node warns' })}\n`);
  });
}

/** Turns a Failure with one of the reasons into exit code 3. Returns other errors unchanged. */
export function asRefusal(error: unknown, reasons: ReadonlySet<string>): unknown {
  return error instanceof Failure && reasons.has(error.reason) ? refused(describeError(error), error) : error;
}

/** For a command that a signal ended before anything was `done` ("written"). */
export function interrupted(stop: AbortSignal, done: string): Failure {
  return new Failure('Interrupted', `interrupted (${String(stop.reason)}): nothing was ${done}`);
}
