import { inspect } from 'node:util';
import { printable } from './text.ts';

/** What the caller may do about a failure: try again later, give up, or wait until its input changes. */
export type Retry = 'backoff' | 'never' | 'after-change';

/**
 * The error class for all expected problems. `reason` is a stable CamelCase word for logs, metrics and conditions.
 * `message` says in one sentence what is wrong and, where it helps, which form of input is accepted.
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
 * Says why a file cannot be used, such as "permission denied", for a message that already names the file. Node's own
 * message has the form `CODE: reason, syscall 'path'`, of which only the reason is returned.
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

/** If cleaning up after an error (`using`) has thrown a second error, returns the first. Otherwise returns `error`. */
export function firstError(error: unknown): unknown {
  return error instanceof SuppressedError ? firstError(error.suppressed) : error;
}

/** The `code` of a Node system or library error (`ENOENT`, `ECONNREFUSED`, …), if it has one. */
export function errorCode(error: unknown): string | undefined {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  return typeof code === 'string' ? code : undefined;
}

/** The error for invalid input from a person. A command that fails with it ends with exit code 2. */
export function badUsage(message: string, cause?: unknown): Failure {
  return new Failure('BadUsage', message, { retry: 'never', cause });
}

/** The error for an action that is refused as unsafe. A command that fails with it ends with exit code 3. */
export function refused(message: string, cause?: unknown): Failure {
  return new Failure('Refused', message, { retry: 'never', cause });
}

/** Combines several errors into one with a line for each, and exit code 1. A single error stays as it is. */
export function oneOrAll(errors: readonly unknown[]): unknown {
  return errors.length === 1 ? errors[0] : new AggregateError(errors);
}
