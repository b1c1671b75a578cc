import { limits } from '../../base/limits.ts';
import { SHOW_CURSOR } from '../../terminal/screen.ts';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

let isStopping = false;

/**
 * Aborted by SIGTERM, SIGINT, or the end of the parent if the process was started with an IPC channel. A second signal
 * kills the process.
 */
export function stopSignal(): AbortSignal {
  const controller = new AbortController();
  const stop = (cause: string) => {
    isStopping = true;
    controller.abort(cause);
  };
  for (const name of SIGNALS) {
    process.once(name, () => {
      // A picture may hide the cursor, and a second signal leaves no time to show it.
      if (process.stdout.isTTY) process.stdout.write(SHOW_CURSOR);
      stop(name);
    });
  }
  const onParentGone = () => stop('parent gone');
  process.once('disconnect', onParentGone);
  // The parent may be gone already. Without a channel there is no such property.
  if ('connected' in process && !process.connected) onParentGone();
  return controller.signal;
}

/**
 * Ends the process after its command. Output may still be waiting for a reader, and a reader that does not read would
 * keep the process running forever. So after a signal it waits only a moment, and another signal kills.
 */
export function endProcess(exitCode: number): void {
  process.exitCode = exitCode;
  for (const name of SIGNALS) process.removeAllListeners(name);
  if (isStopping) setTimeout(() => process.exit(), limits.outputGraceMs).unref();
}
