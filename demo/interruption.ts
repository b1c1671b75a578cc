import { constants } from 'node:os';

/** Reason for an early end of the demo, with the exit code that a shell expects. */
export class Interruption extends Error {
  override readonly name = 'Interruption';
  readonly exitCode: number;

  constructor(cause: string, exitCode: number) {
    super(`interrupted by ${cause}`);
    this.exitCode = exitCode;
  }
}

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Aborts with an Interruption on SIGINT, SIGTERM, SIGHUP, or when nobody reads standard output any more. Until disposed
 * it ignores further signals, because the clean-up takes only a few seconds.
 */
export function listenForInterruption(process: NodeJS.Process): { readonly signal: AbortSignal } & Disposable {
  const controller = new AbortController();
  const handlers = SIGNALS.map((name) => {
    const onSignal = () => controller.abort(new Interruption(name, 128 + constants.signals[name]));
    process.on(name, onSignal);
    return { name, onSignal };
  });
  const onOutputError = () =>
    controller.abort(new Interruption('the end of its output', 128 + constants.signals.SIGPIPE));
  process.stdout.on('error', onOutputError);
  return {
    signal: controller.signal,
    [Symbol.dispose]: () => {
      for (const { name, onSignal } of handlers) process.off(name, onSignal);
    },
  };
}
