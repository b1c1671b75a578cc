import type { BufferPool, LentBuffer } from '../../base/buffer-pool.ts';
import { Semaphore } from '../../base/concurrency.ts';
import type { FileSystem, OpenFile } from '../../disk/file-system.ts';
import type { TransferMemory } from '../transfer-memory.ts';

const SYNCS_IN_FLIGHT_MAX = 4;
const WRITES_IN_FLIGHT_MAX = 2;
/** The size and alignment of the blocks that become holes if they are all zero. Larger than a file system's blocks. */
const HOLE_BYTES = 16 * 1024;

interface Batch {
  readonly buffer: LentBuffer;
  readonly written: Promise<void>;
}

/**
 * Buffers for writing files one after another: one is filled while a few others are being written. A further buffer is
 * borrowed only when writing is slower than filling. Disposing it waits for the writes.
 */
export class WriteBuffers implements AsyncDisposable {
  private readonly zeros: Buffer;
  private readonly pool: BufferPool;
  private filling: LentBuffer | undefined;
  /** Oldest first. */
  private readonly batches: Batch[] = [];

  constructor({ writeBuffers, zeros }: Pick<TransferMemory, 'writeBuffers' | 'zeros'>) {
    this.pool = writeBuffers;
    this.zeros = zeros;
  }

  get sizeBytes(): number {
    return this.pool.sizeBytes;
  }

  /** Whether `bytes` is a slice of the shared zero buffer, and so is known to be zero without a comparison. */
  isKnownZero(bytes: Uint8Array): boolean {
    return bytes.buffer === this.zeros.buffer;
  }

  /** Whether the bytes from `from` to `to` are all zero. The range must not be longer than {@link HOLE_BYTES}. */
  isZero(bytes: Uint8Array, from: number, to: number): boolean {
    // Most blocks of WAL begin with a byte that is not zero, so they need no full comparison.
    return bytes[from] === 0 && this.zeros.compare(bytes, from, to, 0, to - from) === 0;
  }

  get current(): Buffer {
    this.filling ??= this.pool.take();
    return this.filling.bytes;
  }

  /** Passes the current buffer to `write` and starts another one. Throws the error of an earlier write. */
  async flush(write: (buffer: Buffer) => Promise<void>): Promise<void> {
    const buffer = this.filling;
    if (buffer === undefined) return;
    this.filling = undefined;
    const written = write(buffer.bytes);
    // A failure can be ignored here, because `awaitOldest` throws it later.
    written.catch(() => undefined);
    this.batches.push({ buffer, written });
    if (this.batches.length > WRITES_IN_FLIGHT_MAX) await this.awaitOldest();
  }

  /** Resolves when all buffers are written; throws the first error. */
  async drain(): Promise<void> {
    while (this.batches.length > 0) await this.awaitOldest();
  }

  /** Resolves when no write is under way, whether the writes succeeded or not. */
  async settle(): Promise<void> {
    await Promise.allSettled(this.batches.map(({ written }) => written));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.settle();
    for (const { buffer } of this.batches) buffer[Symbol.dispose]();
    this.filling?.[Symbol.dispose]();
  }

  private async awaitOldest(): Promise<void> {
    const [oldest] = this.batches;
    await oldest?.written;
    this.batches.shift()?.buffer[Symbol.dispose]();
  }
}

/**
 * Writes a new file of known size in batches: while some are being written the next is filled. Blocks of zeros are
 * skipped, so the unused rest of a segment becomes a hole. Disposing it closes the file.
 */
export class FileWriter implements AsyncDisposable {
  private readonly file: OpenFile;
  private readonly buffers: WriteBuffers;
  /** File offset of the next byte. */
  private position = 0;
  /** Bytes before `position` that are still in the current buffer. */
  private batchBytes = 0;

  private constructor(file: OpenFile, buffers: WriteBuffers) {
    this.file = file;
    this.buffers = buffers;
  }

  /** Throws `EEXIST` when the file exists. Only one writer at a time may use the buffers. */
  static async create(files: FileSystem, path: string, sizeBytes: number, buffers: WriteBuffers): Promise<FileWriter> {
    const file = await files.open(path, 'Create');
    try {
      // Set the final size first. Writes that do not extend the file do not wait for each other, and trailing zeros are
      // never written.
      await file.truncate(sizeBytes);
    } catch (error) {
      await file[Symbol.asyncDispose]();
      throw error;
    }
    return new FileWriter(file, buffers);
  }

  /**
   * Appends `piece`, but skips blocks of zeros. The bytes are copied, so the caller may reuse the buffer afterwards.
   */
  async write(piece: Uint8Array): Promise<void> {
    for (let at = 0; at < piece.length;) {
      const dataStart = this.endOfRun(piece, at, true);
      if (dataStart > at && this.batchBytes > 0) await this.flush();
      this.position += dataStart - at;
      at = this.endOfRun(piece, dataStart, false);
      if (at > dataStart) await this.append(piece.subarray(dataStart, at));
    }
  }

  /** Writes the rest. The file is not durable yet. */
  async finish(): Promise<OpenFile> {
    await this.flush();
    await this.buffers.drain();
    return this.file;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.buffers.settle();
    await this.file[Symbol.asyncDispose]();
  }

  /**
   * Returns the end of the run of blocks from `piece[at]` on: of zero blocks if `isZero`, otherwise of other blocks.
   */
  private endOfRun(piece: Uint8Array, at: number, isZero: boolean): number {
    if (this.buffers.isKnownZero(piece)) return isZero ? piece.length : at;
    let end = at;
    while (end < piece.length) {
      const next = Math.min(piece.length, end + HOLE_BYTES - ((this.position + end - at) % HOLE_BYTES));
      if (this.buffers.isZero(piece, end, next) !== isZero) break;
      end = next;
    }
    return end;
  }

  private async append(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const count = Math.min(bytes.length - at, this.buffers.sizeBytes - this.batchBytes);
      this.buffers.current.set(bytes.subarray(at, at + count), this.batchBytes);
      this.batchBytes += count;
      this.position += count;
      at += count;
      if (this.batchBytes === this.buffers.sizeBytes) await this.flush();
    }
  }

  private async flush(): Promise<void> {
    const { batchBytes, position } = this;
    if (batchBytes === 0) return;
    this.batchBytes = 0;
    await this.buffers.flush((buffer) => this.file.writev([buffer.subarray(0, batchBytes)], position - batchBytes));
  }
}

/**
 * Syncs and closes written files while the next ones are being written, a few at once. Disposing it waits for all of
 * them; only {@link SyncQueue.drain} reports errors.
 */
export class SyncQueue implements AsyncDisposable {
  private readonly permits = new Semaphore(SYNCS_IN_FLIGHT_MAX);
  private readonly running = new Set<Promise<void>>();
  private failure: { readonly error: unknown } | undefined;

  /**
   * Queues `file` to be synced and closed, and waits while too many files are being synced. Throws the error of an
   * earlier sync. If this method throws, the caller must close the file.
   */
  async add(file: OpenFile, signal: AbortSignal): Promise<void> {
    const permit = await this.permits.acquire(signal);
    if (this.failure !== undefined) {
      permit[Symbol.dispose]();
      throw this.failure.error;
    }
    const syncing = this.sync(file, permit).finally(() => this.running.delete(syncing));
    this.running.add(syncing);
  }

  /** Resolves when all files are durable; throws the first error. */
  async drain(): Promise<void> {
    await Promise.all(this.running);
    if (this.failure !== undefined) throw this.failure.error;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.running);
  }

  private async sync(file: OpenFile, permit: Disposable): Promise<void> {
    using _permit = permit;
    try {
      await using owned = file;
      await owned.datasync();
    } catch (error) {
      this.failure ??= { error };
    }
  }
}
