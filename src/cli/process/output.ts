import { once } from 'node:events';
import { printableOutput } from '../../base/text.ts';

/** Writes text without colours, which may quote a server or a file. */
export function print(stream: NodeJS.WritableStream, text: string): void {
  stream.write(printableOutput(text));
}

/** A stream that is written as fast as its reader reads. */
export interface Output {
  /** Aborted when nobody reads any more, as after `| head`. */
  readonly closed: AbortSignal;
  /** Resolves when there is room for more. Rejects with the signal's reason. */
  write(text: string, signal: AbortSignal): Promise<void>;
}

/** Afterwards errors of the stream only end its users, not the process. */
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
