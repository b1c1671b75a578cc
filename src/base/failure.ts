import { inspect } from 'node:util';
import { printable } from './text.ts';

/** What the caller may do about a failure: try again later, give up, or wait until its input changes. */
export type Retry = 'backoff' | 'never' | 'after-change';

/**
 * The only error class of the project. `reason` is a stable CamelCase word for logs, metrics and conditions. `message`
 * says in one sentence what is wrong and, where it helps, the accepted form.
 */
export class Failure extends Error {
  override readonly name = 'Failure';
  readonly reason: string;
  readonly retry: Retry;

  constructor(reason: string, message: string, options: { retry?: Retry; cause?: unknown } = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.reason = reason;
    this.retry = options.retry ?? 'backoff';
  }
}

/** One line for people: the error's message and those of its causes, without stack traces. */
export function describeError(error: unknown): string {
  const parts: string[] = [];
  for (let current = error, depth = 0; current !== undefined && depth < 8; depth++) {
    const text = printable(describeOne(current).replaceAll(/\s+/g, (space) => (space.includes('\n') ? ' ' : space)));
    if (text !== '' && !parts.some((part) => part.includes(text))) parts.push(text);
    current = current instanceof Error ? current.cause : undefined;
  }
  return parts.join(': ');
}

function describeOne(error: unknown): string {
  if (error instanceof Error) return error.message || (errorCode(error) ?? error.name);
  return typeof error === 'string' ? error : inspect(error, { breakLength: Number.POSITIVE_INFINITY });
}

/**
 * Why a file that a person has named cannot be used, for a sentence that names it. Node puts the code before the
 * reason, and the system call after it.
 */
export function whyUnusable(error: unknown): string {
  const code = errorCode(error);
  if (code === 'EISDIR') return 'it is a directory';
  if (!(error instanceof Error) || !('syscall' in error)) return describeError(error);
  const [start, end] = [`${code}: `, error.message.lastIndexOf(`, ${String(error.syscall)}`)];
  return error.message.startsWith(start) && end > start.length
    ? error.message.slice(start.length, end)
    : describeError(error);
}

/** The original error, when another one was thrown while cleaning up after it. */
export function firstError(error: unknown): unknown {
  return error instanceof SuppressedError ? firstError(error.suppressed) : error;
}

/** The `code` of a Node system or library error (`ENOENT`, `ECONNREFUSED`, …), if it has one. */
export function errorCode(error: unknown): string | undefined {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  return typeof code === 'string' ? code : undefined;
}

/** What a person typed is wrong. Commands end with exit code 2. */
export function badUsage(message: string, cause?: unknown): Failure {
  return new Failure('BadUsage', message, { retry: 'never', cause });
}

/** Refused for safety. Commands end with exit code 3. */
export function refused(message: string, cause?: unknown): Failure {
  return new Failure('Refused', message, { retry: 'never', cause });
}

/** Combines several errors into one with a line for each, and exit code 1. A single error stays as it is. */
export function oneOrAll(errors: readonly unknown[]): unknown {
  return errors.length === 1 ? errors[0] : new AggregateError(errors);
}
