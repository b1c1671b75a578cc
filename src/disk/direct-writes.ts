import { constants } from 'node:fs';
import { errorCode } from '../base/failure.ts';
import * as descriptor from './descriptor.ts';

/** The strictest alignment of memory, position and size that devices and file systems require for direct writes. */
const ALIGNMENT_BYTES = 4096;
/** Smaller writes are faster through the page cache, which collects them. */
const DIRECT_BYTES_MIN = 256 * 1024;

const alignedMemory = new WeakSet<ArrayBufferLike>();

/** Allocates a zeroed buffer that is aligned for direct writes (O_DIRECT). It takes no memory before its first use. */
export function allocateAligned(sizeBytes: number): Buffer {
  // A resizable ArrayBuffer begins at a page boundary; others may not.
  const memory = new ArrayBuffer(sizeBytes, { maxByteLength: sizeBytes });
  alignedMemory.add(memory);
  return Buffer.from(memory, 0, sizeBytes);
}

/**
 * Writes large aligned pieces of a file with O_DIRECT, bypassing the page cache. That saves a copy and evicts no other
 * data from the cache. Restored segments need no caching, because they are not read again soon. Where the system does
 * not support direct writes, the caller writes as usual.
 */
export class DirectWrites implements AsyncDisposable {
  private readonly fd: number;
  /**
   * A second descriptor of the file, opened with O_DIRECT on first use. Resolves to undefined if that is unsupported.
   */
  private direct: Promise<number | undefined> | undefined;

  /** `fd` must stay open until this is disposed. */
  constructor(fd: number) {
    this.fd = fd;
  }

  /** Returns how many bytes were written; the caller writes the rest. */
  async write(bytes: Uint8Array, position: number): Promise<number> {
    if (!isAligned(bytes, position)) return 0;
    const direct = await (this.direct ??= this.open());
    if (direct === undefined) return 0;
    try {
      return await descriptor.writev(direct, [bytes], position);
    } catch (error) {
      if (errorCode(error) !== 'EINVAL') throw error;
      return 0;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const direct = await this.direct;
    if (direct !== undefined) descriptor.close(direct);
  }

  private async open(): Promise<number | undefined> {
    try {
      return await descriptor.open(`/proc/self/fd/${this.fd}`, constants.O_WRONLY | constants.O_DIRECT);
    } catch {
      return undefined;
    }
  }
}

function isAligned(bytes: Uint8Array, position: number): boolean {
  return (
    bytes.length >= DIRECT_BYTES_MIN &&
    [bytes.byteOffset, bytes.length, position].every((value) => value % ALIGNMENT_BYTES === 0) &&
    alignedMemory.has(bytes.buffer)
  );
}
