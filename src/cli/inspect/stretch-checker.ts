import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { limits } from '../../base/limits.ts';
import { nodeFileSystem } from '../../disk/node-file-system.ts';
import type { StretchChecker } from '../../inspect/check-stretch.ts';
import { checkWal } from '../../inspect/check-wal.ts';
import { describeDamage, isWalDamage } from '../../inspect/explain-wal.ts';
import { checkInThisThread, StretchThreads } from '../../inspect/stretch-threads.ts';
import type { RecordCheck } from '../../transfer/recipient/receive.ts';
import { invalidSnapshot } from '../../transfer/transfer-failure.ts';

/** The default number of threads that check WAL: one for each CPU core, up to a limit. */
export const STRETCH_THREADS = Math.min(availableParallelism(), limits.inspectThreadsMax);

/**
 * Returns a checker that reads WAL in `threadCount` worker threads. The threads start on demand, and end when the
 * checker is disposed. Their script exists only in the built bundle. When the program runs from the sources, the
 * calling thread does the work.
 */
export function openStretchChecker(threadCount = STRETCH_THREADS): StretchChecker & AsyncDisposable {
  const script = new URL('inspect-worker.js', import.meta.url);
  if (threadCount > 1 && existsSync(fileURLToPath(script))) return new StretchThreads(script, threadCount);
  return Object.assign(checkInThisThread(nodeFileSystem), { [Symbol.asyncDispose]: () => Promise.resolve() });
}

/** Returns a check for a received copy of a timeline. It reads every WAL record, as `inspect --deep` does. */
export function recordCheckBy(checker: StretchChecker): RecordCheck {
  return async ({ controlFile, segments }, directory, signal) => {
    if (segments === undefined) return;
    const { findings } = await checkWal(controlFile, directory, [segments], checker, signal);
    const damage = findings.find(isWalDamage);
    if (damage !== undefined) throw invalidSnapshot(`its WAL is damaged. ${describeDamage(damage)}`);
  };
}
