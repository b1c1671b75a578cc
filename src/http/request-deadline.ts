import { TIMER_MS_MAX } from '../base/clock.ts';
import { type Abortable, deadlineExceeded, startTimer, type Timer } from '../base/deadline.ts';

/**
 * Like `startDeadline`, but cheaper, for the steps of one request. It avoids an AbortController, which would cost as
 * much CPU time as parsing the response.
 */
export class RequestDeadline implements Abortable, Disposable {
  aborted = false;
  reason: unknown;
  private readonly parent: AbortSignal;
  private readonly timer: Timer;
  private listeners: ReadonlyArray<() => void> = [];

  constructor(timeoutMs: number, what: string, parent: AbortSignal) {
    this.parent = parent;
    this.timer = startTimer(Math.min(timeoutMs, TIMER_MS_MAX), () => this.abort(deadlineExceeded(what, timeoutMs)));
    if (parent.aborted) this.onParentAbort();
    else parent.addEventListener('abort', this.onParentAbort);
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    this.listeners = [...this.listeners, listener];
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.listeners = this.listeners.filter((other) => other !== listener);
  }

  [Symbol.dispose](): void {
    this.timer.cancel();
    this.parent.removeEventListener('abort', this.onParentAbort);
  }

  private readonly onParentAbort = (): void => this.abort(this.parent.reason);

  private abort(reason: unknown): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason;
    for (const listener of this.listeners) listener();
  }
}
