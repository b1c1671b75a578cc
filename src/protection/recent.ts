import type { Clock } from '../base/clock.ts';
import { isApiError } from '../kube/api-error.ts';

/** The result of an API call that need not be repeated at every reconcile. A missing permission is a result, too. */
export class Recent<Value> {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private last: { readonly key: string; readonly untilMs: number; readonly result: Promise<Value> } | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.clock = clock;
  }

  /** After a write that has changed the result. */
  forget(): void {
    this.last = undefined;
  }

  /** Calls again when the result is too old, or was for another `input`. */
  async get(input: unknown, lifetimeMs: number, call: () => Promise<Value>): Promise<Value> {
    const [key, nowMs] = [JSON.stringify([input]), this.clock.monotonicMs()];
    if (this.last?.key === key && nowMs < this.last.untilMs) return await this.last.result;
    this.last = { key, untilMs: nowMs + lifetimeMs, result: call() };
    try {
      return await this.last.result;
    } catch (error) {
      if (!isApiError(error, 'Forbidden')) this.last = undefined;
      throw error;
    }
  }
}

const RECHECK_MS = 10_000;
export const SLOW_RECHECK_MS = 5 * 60_000;

export function recheckMs(isInUse: boolean): number {
  return isInUse ? RECHECK_MS : SLOW_RECHECK_MS;
}
