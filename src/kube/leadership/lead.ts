import { aborted, NEVER_ABORTED } from '../../base/deadline.ts';
import type { LeaderElector } from './lease.ts';

/**
 * The leader's work. Its signal is aborted when the lease is lost. In a process that was frozen `isLeading` shows the
 * loss first.
 */
export type Work = (signal: AbortSignal, isLeading: () => boolean) => Promise<void>;

/** Time for an orderly end of the work before the lease is released anyway. */
const ORDERLY_END_MS = 500;

/**
 * Runs `work` while this process holds the lease, or at once without an elector. A lost lease aborts the work and
 * throws, so that the process ends. After `stop` the lease is free within a second for the next process.
 */
export async function lead(elector: LeaderElector | undefined, stop: AbortSignal, work: Work): Promise<void> {
  if (elector === undefined) {
    await work(NEVER_ABORTED, () => true);
    return;
  }
  const leadership = await elector.acquire(stop);
  const lost = aborted(leadership.signal).then(() => {
    if (!stop.aborted) throw leadership.signal.reason as Error;
  });
  const working = work(leadership.signal, () => leadership.isHeld());
  const overdue = aborted(stop).then(() => new Promise((resolve) => setTimeout(resolve, ORDERLY_END_MS)));
  for (const promise of [lost, working]) promise.catch(() => undefined);
  try {
    await Promise.race([working, lost, overdue]);
  } finally {
    await leadership[Symbol.asyncDispose]();
  }
  await working;
}
