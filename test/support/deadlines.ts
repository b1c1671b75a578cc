import { useTimers } from '../../src/base/deadline.ts';

/** How long `restore` waits for peers before it starts with the timelines on its disk. */
export const PEER_WAIT_MS = 10_000;

/**
 * Deadlines of exactly this length end after a moment, until the result is disposed. Use it only where no response ever
 * comes: on a busy machine every response would be too late.
 */
export function skipWait(timeoutMs: number): Disposable {
  return useTimers((delayMs, fire) => {
    const timeout = setTimeout(fire, delayMs === timeoutMs ? 300 : delayMs);
    return { restart: () => void timeout.refresh(), cancel: () => clearTimeout(timeout) };
  });
}
