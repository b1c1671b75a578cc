import { isApiError } from '../kube/api-error.ts';
import { RESYNC_MS, STEP_MS, type WakeUps } from './wake-ups.ts';

/**
 * Caches the result of an API call that need not be repeated at every reconcile. If the call fails with `Forbidden`, that error is cached
 * too.
 */
export class Recent<Value> {
  private readonly wakeUps: WakeUps;
  private last: { readonly key: string; readonly atMs: number; readonly result: Promise<Value> } | undefined;

  constructor(wakeUps: WakeUps) {
    this.wakeUps = wakeUps;
  }

  /** Drops the cached result. Call it after a write that has changed that result. */
  forget(): void {
    this.last = undefined;
  }

  /**
   * Returns the cached result. Runs `call` again if that result is older than `lifetimeMs`, or was computed for another `input`. If the
   * lifetime is shorter than `RESYNC_MS`, this method also requests a reconcile for the time at which the result expires.
   */
  async get(input: unknown, lifetimeMs: number, call: () => Promise<Value>): Promise<Value> {
    const { clock, requestReconcile } = this.wakeUps;
    const [key, nowMs] = [JSON.stringify([input]), clock.monotonicMs()];
    if (this.last?.key !== key || nowMs >= this.last.atMs + lifetimeMs)
      this.last = { key, atMs: nowMs, result: call() };
    if (lifetimeMs < RESYNC_MS) requestReconcile(this.last.atMs + lifetimeMs - nowMs);
    try {
      return await this.last.result;
    } catch (error) {
      if (isApiError(error, 'Forbidden')) throw error;
      this.last = undefined;
      requestReconcile(isApiError(error, 'NotFound') ? RECHECK_MS : STEP_MS);
      throw error;
    }
  }
}

export const RECHECK_MS = 10_000;
export const SLOW_RECHECK_MS = 5 * 60_000;
/** The cache lifetime for results that are refreshed at every change anyway. It is a safety net in case the operator misses a change. */
export const FALLBACK_RECHECK_MS = 15 * 60_000;
const GRANTED_RECHECK_MS = 60_000;

/**
 * Reads whether the operator has a permission. A missing permission is checked again more often than a granted one, because a person who
 * grants it wants to see the effect soon, whereas permissions are rarely revoked.
 */
export async function readPermission(recent: Recent<boolean>, input: unknown, ask: () => Promise<boolean>) {
  return (await recent.get(input, GRANTED_RECHECK_MS, ask)) || (await recent.get(input, RECHECK_MS, ask));
}
