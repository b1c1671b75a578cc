import { TIMER_MS_MAX } from './clock.ts';
import { Failure } from './failure.ts';

/** A running timer, which calls a function once its delay is over. */
export interface Timer {
  /** Begins the delay again. */
  restart(): void;
  cancel(): void;
}

export type StartTimer = (delayMs: number, fire: () => void) => Timer;

const startSystemTimer: StartTimer = (delayMs, fire) => {
  const timeout = setTimeout(fire, delayMs);
  return { restart: () => void timeout.refresh(), cancel: () => clearTimeout(timeout) };
};

let current = startSystemTimer;

/**
 * Starts the timer of a deadline. Deadlines limit I/O, so they do not use a `Clock`, but the same time as the network:
 * real time, unless {@link useTimers} has installed the timers of a simulated network.
 */
export const startTimer: StartTimer = (delayMs, fire) => current(delayMs, fire);

/** Runs deadlines on the timers of a simulated network, until the result is disposed. */
export function useTimers(start: StartTimer): Disposable {
  const previous = current;
  current = start;
  return { [Symbol.dispose]: () => void (current = previous) };
}

/** A signal that is never aborted. Use it for work that has its own deadline, and that no single caller may cancel. */
export const NEVER_ABORTED = new AbortController().signal;

/** The part of an AbortSignal that a wait needs. */
export interface Abortable {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void, options: { readonly once: true }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/** A signal that aborts with its parent or after `timeoutMs`, whichever comes first. Dispose it when the work is done. */
export interface Deadline extends Disposable {
  readonly signal: AbortSignal;
  /** Aborts at once with `reason`. */
  cancel(reason: Error): void;
  /** Restarts the timeout, unless the deadline was disposed. Call this on every progress to detect a stall. */
  extend(): void;
}

/**
 * Starts a deadline. `what` is the subject of the error message "… took longer than N s". Unlike `AbortSignal.any`, a
 * disposed deadline leaves no listener on the parent signal.
 */
export function startDeadline(timeoutMs: number, what: string, parent: AbortSignal): Deadline {
  const controller = new AbortController();
  let over = false;
  const onParentAbort = () => controller.abort(parent.reason);
  const onTimeout = () => controller.abort(deadlineExceeded(what, timeoutMs));
  const timer = startTimer(Math.min(timeoutMs, TIMER_MS_MAX), onTimeout);
  if (parent.aborted) onParentAbort();
  else parent.addEventListener('abort', onParentAbort, { once: true });
  return {
    signal: controller.signal,
    cancel: (reason) => controller.abort(reason),
    extend: () => {
      if (!over) timer.restart();
    },
    [Symbol.dispose]: () => {
      over = true;
      timer.cancel();
      parent.removeEventListener('abort', onParentAbort);
    },
  };
}

export function deadlineExceeded(what: string, timeoutMs: number): Failure {
  return new Failure('DeadlineExceeded', `${what} took longer than ${formatSeconds(timeoutMs)}`);
}

/** A signal that aborts `delayMs` after its parent, for the same reason. Dispose it when the work is done. */
export function abortLater(parent: AbortSignal, delayMs: number): Disposable & { readonly signal: AbortSignal } {
  const controller = new AbortController();
  let timer: Timer | undefined;
  const onParentAbort = () => {
    timer = startTimer(delayMs, () => controller.abort(parent.reason));
  };
  if (parent.aborted) onParentAbort();
  else parent.addEventListener('abort', onParentAbort, { once: true });
  return {
    signal: controller.signal,
    [Symbol.dispose]: () => {
      timer?.cancel();
      parent.removeEventListener('abort', onParentAbort);
    },
  };
}

/** Settles like the promise, or rejects with the signal's reason. The promise's work continues. */
export function untilAborted<Value>(promise: Promise<Value>, signal: Abortable): Promise<Value> {
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason);
    if (signal.aborted) onAbort();
    else signal.addEventListener('abort', onAbort, { once: true });
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}

/** Resolves when the signal is aborted. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

function formatSeconds(durationMs: number): string {
  return `${Math.round(durationMs / 100) / 10} s`;
}
