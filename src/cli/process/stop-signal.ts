import { limits } from '../../base/limits.ts';
import { SHOW_CURSOR } from '../../terminal/screen.ts';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

let isStopping = false;

/**
 * Returns a signal that is aborted by SIGTERM or SIGINT. If the process was started with an IPC channel, the end of its
 * parent aborts it too. Receiving the same signal a second time kills the process.
 */
export function stopSignal(): AbortSignal {
  const controller = new AbortController();
  const stop = (cause: string) => {
    isStopping = true;
    controller.abort(cause);
  };
  for (const name of SIGNALS) {
    process.once(name, () => {
      // A live display may have hidden the cursor. Show it now, because a second signal would kill the process at once.
      if (process.stdout.isTTY) process.stdout.write(SHOW_CURSOR);
      stop(name);
    });
  }
  const onParentGone = () => stop('parent gone');
  process.once('disconnect', onParentGone);
  // The parent may have ended already. `process.connected` exists only if the process has an IPC channel.
  if ('connected' in process && !process.connected) onParentGone();
  return controller.signal;
}

/**
 * Lets the process end after its command has returned. Node first writes pending output, which takes forever if the
 * reader does not read. So if a signal has stopped the command, the output gets only a moment. From now on, SIGTERM and
 * SIGINT kill the process.
 */
export function endProcess(exitCode: number): void {
  process.exitCode = exitCode;
  for (const name of SIGNALS) process.removeAllListeners(name);
  if (isStopping) setTimeout(() => process.exit(), limits.outputGraceMs).unref();
}
