import { describeError, Failure, refused } from '../../base/failure.ts';

/** Turns a Failure with one of the reasons into exit code 3. Returns other errors unchanged. */
export function asRefusal(error: unknown, reasons: ReadonlySet<string>): unknown {
  return error instanceof Failure && reasons.has(error.reason) ? refused(describeError(error), error) : error;
}

/** For a command that a signal ended before anything was `done` ("written"). */
export function interrupted(stop: AbortSignal, done: string): Failure {
  return new Failure('Interrupted', `interrupted (${String(stop.reason)}): nothing was ${done}`);
}
