import { join } from 'node:path';
import type { LentBuffer } from '../base/buffer-pool.ts';
import { errorCode } from '../base/failure.ts';
import type { FileSystem, OpenFile } from '../disk/file-system.ts';
import { isSegmentFileName } from '../safekeeper/wal/wal-segment.ts';
import type { TransferMemory } from '../transfer/transfer-memory.ts';

/** Memory for searching files for zeros. A read buffer is compared with `zeros`, so it must not be longer than that. */
export type ScanMemory = Pick<TransferMemory, 'readBuffers' | 'zeros'>;

/** A file of a timeline's directory as `debug_dump` shows it. */
export interface DumpedFile {
  readonly name: string;
  readonly size: number;
  /** RFC 3339. */
  readonly created: string;
  readonly modified: string;
  /** Number of zero bytes at the beginning. */
  readonly start_zeroes: number;
  /** Number of zero bytes at the end. */
  readonly end_zeroes: number;
}

/**
 * Describes the regular files of a timeline's directory, sorted by name with WAL segments last. Returns undefined when
 * the directory is gone. Each file is read from both ends up to the first byte that is not zero. Files deleted
 * meanwhile are left out.
 */
export async function dumpDiskContent(
  files: FileSystem,
  directory: string,
  memory: ScanMemory,
  signal: AbortSignal,
): Promise<DumpedFile[] | undefined> {
  const names = await unlessGone(() => listFiles(files, directory));
  if (names === undefined) return undefined;
  const dumped: DumpedFile[] = [];
  for (const name of names) {
    await using file = await unlessGone(() => files.open(join(directory, name), 'Read'));
    if (file === undefined) continue;
    const { sizeBytes, createdMs, modifiedMs } = await file.status();
    const zeroes = await countZeroes(file, sizeBytes, memory, signal);
    dumped.push({
      name,
      size: sizeBytes,
      created: new Date(createdMs).toISOString(),
      modified: new Date(modifiedMs).toISOString(),
      start_zeroes: zeroes.start,
      end_zeroes: zeroes.end,
    });
  }
  return dumped;
}

/** Time of the last write to a WAL segment in the directory; undefined without a segment or a directory. */
export async function walLastModified(files: FileSystem, directory: string): Promise<string | undefined> {
  let latestMs: number | undefined;
  for (const name of (await unlessGone(() => listFiles(files, directory))) ?? []) {
    if (!isSegmentFileName(name)) continue;
    const status = await files.status(join(directory, name));
    if (status !== undefined) latestMs = Math.max(latestMs ?? 0, status.modifiedMs);
  }
  return latestMs === undefined ? undefined : new Date(latestMs).toISOString();
}

/**
 * Returns undefined if `read` finds no such file or directory. During a dump, timelines may be deleted and their files
 * replaced.
 */
async function unlessGone<Output>(read: () => Promise<Output>): Promise<Output | undefined> {
  try {
    return await read();
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return undefined;
    throw error;
  }
}

async function listFiles(files: FileSystem, directory: string): Promise<string[]> {
  const names = (await files.list(directory)).filter((entry) => entry.kind === 'File').map((entry) => entry.name);
  return names.sort((a, b) => Number(isSegmentFileName(a)) - Number(isSegmentFileName(b)) || (a < b ? -1 : 1));
}

/** Counts the zero bytes at the beginning and the end of a file. Holes are not read. */
async function countZeroes(
  file: OpenFile,
  sizeBytes: number,
  memory: ScanMemory,
  signal: AbortSignal,
): Promise<{ start: number; end: number }> {
  const extents = await dataExtents(file, sizeBytes);
  using scan = new ZeroScan(file, memory);
  for (const { start, end } of extents) {
    const first = await scan.firstData(start, end, signal);
    if (first === undefined) continue;
    for (const extent of extents.toReversed()) {
      const last = await scan.lastData(extent.start, extent.end, signal);
      if (last !== undefined) return { start: first, end: sizeBytes - last - 1 };
    }
  }
  return { start: sizeBytes, end: sizeBytes };
}

async function dataExtents(file: OpenFile, sizeBytes: number): Promise<Array<{ start: number; end: number }>> {
  const extents: Array<{ start: number; end: number }> = [];
  for (let start = 0; start < sizeBytes;) {
    const extent = await file.extentAt(start);
    const end = Math.min(extent.end, sizeBytes);
    if (extent.kind === 'Data') extents.push({ start, end });
    start = end;
  }
  return extents;
}

/** Searches parts of a file piece by piece for bytes that are not zero. */
class ZeroScan implements Disposable {
  private readonly file: OpenFile;
  private readonly buffer: LentBuffer;
  private readonly zeros: Buffer;
  /**
   * The piece that was read most recently. It is kept so that the searches from both ends read a small file only once.
   */
  private piece: { readonly from: number; readonly to: number; readonly bytes: Buffer } | undefined;

  constructor(file: OpenFile, { readBuffers, zeros }: ScanMemory) {
    this.file = file;
    this.buffer = readBuffers.take();
    this.zeros = zeros;
  }

  async firstData(start: number, end: number, signal: AbortSignal): Promise<number | undefined> {
    for (let from = start; from < end; from += this.buffer.bytes.length) {
      const piece = await this.read(from, Math.min(end, from + this.buffer.bytes.length), signal);
      const zeroBytes = this.zeroBytes(piece, 'Start');
      if (zeroBytes < piece.length) return from + zeroBytes;
    }
    return undefined;
  }

  async lastData(start: number, end: number, signal: AbortSignal): Promise<number | undefined> {
    for (let to = end; to > start; to -= this.buffer.bytes.length) {
      const from = Math.max(start, to - this.buffer.bytes.length);
      const piece = await this.read(from, to, signal);
      const zeroBytes = this.zeroBytes(piece, 'End');
      if (zeroBytes < piece.length) return from + piece.length - zeroBytes - 1;
    }
    return undefined;
  }

  [Symbol.dispose](): void {
    this.buffer[Symbol.dispose]();
  }

  private async read(from: number, to: number, signal: AbortSignal): Promise<Buffer> {
    signal.throwIfAborted();
    if (this.piece?.from === from && this.piece.to === to) return this.piece.bytes;
    const buffer = this.buffer.bytes.subarray(0, to - from);
    const bytes = buffer.subarray(0, await this.file.readAt(buffer, from));
    this.piece = { from, to, bytes };
    return bytes;
  }

  /**
   * Counts zero bytes at one side by comparing ever smaller parts with zeros, which is much faster than a loop over the
   * bytes.
   */
  private zeroBytes(piece: Buffer, side: 'Start' | 'End'): number {
    let known = 0;
    for (let step = piece.length; step > 0;) {
      const from = side === 'Start' ? known : piece.length - known - step;
      const isZero = step <= piece.length - known && piece.compare(this.zeros, 0, step, from, from + step) === 0;
      if (isZero) known += step;
      else step = Math.floor(step / 2);
    }
    return known;
  }
}
