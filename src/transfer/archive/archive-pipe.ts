import type { Writable } from 'node:stream';
import { describeError, errorCode, Failure } from '../../base/failure.ts';
import { untilAborted } from '../../base/deadline.ts';
import type { ArchiveSink } from './pass-archive.ts';

/**
 * Less than any segment, but more than the end-of-archive marker with the padding before it. So the bytes that are held
 * back always include the end of the last file.
 */
const HELD_BACK_BYTES = 64 * 1024;

/**
 * Writes an archive to a pipe. The reader of a pipe cannot tell whether the writer succeeded, and an archive that
 * breaks off between two entries looks complete. So the last bytes are held back until everything is checked. After a
 * failure, the reader thus gets a truncated last segment, or nothing at all if the archive has only a control file.
 * Throws a Failure `OutputClosed` or `OutputFailed`, or the signal's reason.
 */
export class ArchivePipe implements ArchiveSink {
  private readonly output: Writable;
  private readonly signal: AbortSignal;
  private held: Uint8Array = new Uint8Array(0);

  /** The reader of the pipe may pause for as long as it likes; only the signal ends a wait for it. */
  constructor(output: Writable, signal: AbortSignal) {
    this.output = output;
    this.signal = signal;
    // Ignore the event, because the callback of the failed write gets the same error.
    output.on('error', () => undefined);
  }

  async write(bytes: Uint8Array): Promise<void> {
    const surplus = this.held.length + bytes.length - HELD_BACK_BYTES;
    const fromHeld = Math.min(Math.max(surplus, 0), this.held.length);
    const fromBytes = Math.max(surplus - fromHeld, 0);
    if (fromHeld > 0) await this.send(this.held.subarray(0, fromHeld));
    if (fromBytes > 0) await this.send(bytes.subarray(0, fromBytes));
    this.held = Buffer.concat([this.held.subarray(fromHeld), bytes.subarray(fromBytes)]);
  }

  /** Writes the bytes that were held back. Call it when everything is checked. */
  async finish(): Promise<void> {
    if (this.held.length > 0) await this.send(this.held);
    this.held = new Uint8Array(0);
  }

  /** Resolves when the caller may overwrite the bytes. */
  private async send(bytes: Uint8Array): Promise<void> {
    const sent = new Promise<void>((resolve, reject) => {
      this.output.write(bytes, (error) => (error instanceof Error ? reject(explain(error)) : resolve()));
    });
    await untilAborted(sent, this.signal);
  }
}

function explain(cause: unknown): Failure {
  return errorCode(cause) === 'EPIPE'
    ? new Failure('OutputClosed', 'the reader of standard output has stopped', { cause })
    : new Failure('OutputFailed', `standard output cannot be written: ${describeError(cause)}`, { cause });
}
