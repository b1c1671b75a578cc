import { once } from 'node:events';
import { printableOutput } from '../../base/text.ts';

/**
 * Writes text that may quote a server or a file. Secrets are redacted and control characters are escaped, so the text
 * cannot have colours.
 */
export function print(stream: NodeJS.WritableStream, text: string): void {
  stream.write(printableOutput(text));
}

/** An output stream with backpressure: writing waits for a slow reader. */
export interface Output {
  /** Aborted when nobody reads any more, as after `| head`. */
  readonly closed: AbortSignal;
  /** Resolves when the stream can take more text. Rejects if `signal` is aborted. */
  write(text: string, signal: AbortSignal): Promise<void>;
}

/**
 * Wraps a stream as an {@link Output}. From then on, an error of the stream aborts `closed` instead of ending the
 * process.
 */
export function openOutput(stream: NodeJS.WriteStream): Output {
  const controller = new AbortController();
  stream.on('error', (error: Error) => controller.abort(error));
  return {
    closed: controller.signal,
    write: async (text, signal) => {
      signal.throwIfAborted();
      if (!stream.write(text)) await once(stream, 'drain', { signal });
    },
  };
}
