import { join } from 'node:path';
import type { RateLimit } from '../../base/rate-limit.ts';
import type { FileSystem } from '../../disk/file-system.ts';
import type { SegmentRange } from '../../safekeeper/wal/wal-segment.ts';
import { type ArchivedControlFile, readArchivedControlFile, SegmentMembers } from '../stream/archive-members.ts';
import { FileWriter, type SyncQueue, WriteBuffers } from '../stream/file-writer.ts';
import { type ArchiveReader, TarReader } from '../stream/tar-reader.ts';
import type { TransferMemory } from '../transfer-memory.ts';
import type { TransferMeter } from '../transfer-progress.ts';
import { type BodyWatch, type SnapshotBody, WatchedBody } from '../stream/watched-body.ts';

export interface ReceiveOptions extends BodyWatch {
  readonly files: FileSystem;
  readonly memory: TransferMemory;
  /** Syncs the segments. It may still be busy when all of them are written. */
  readonly syncs: SyncQueue;
  readonly meter: TransferMeter;
  /** Gets the bytes of all segments in order. */
  readonly onWal?: ((piece: Uint8Array) => void) | undefined;
  /** The rate limit. It is awaited between two pieces, so that the wait does not count towards the stall timeout. */
  readonly rate?: RateLimit | undefined;
}

/** A received snapshot: its segments are files in the directory, its control file is in memory only. */
export interface ReceivedSnapshot extends ArchivedControlFile {
  readonly segments: SegmentRange | undefined;
}

/** Reads every WAL record in `directory`; throws a Failure `InvalidSnapshot` when one is damaged. */
export type RecordCheck = (received: ReceivedSnapshot, directory: string, signal: AbortSignal) => Promise<void>;

/** An archive whose control file has been read, and whose segments come next. Disposing it destroys the body. */
export interface OpenedArchive extends ArchivedControlFile, Disposable {
  readonly archive: ArchiveReader;
}

/**
 * Writes a snapshot's segments into an empty directory; the directory is not synced yet. The archive must hold the
 * control file, then consecutive segments of full size from the first that the control file needs, and nothing else;
 * the body must end cleanly. Whether the segments reach far enough is checked later. Failures: `InvalidSnapshot` for
 * wrong content, `SnapshotBroken` for a broken body, `DonorStalled`, the signal's reason, or errors of the file system.
 * The body is always destroyed.
 */
export async function receive(
  body: SnapshotBody,
  directory: string,
  options: ReceiveOptions,
  signal: AbortSignal,
): Promise<ReceivedSnapshot> {
  using opened = await openArchive(body, options, signal);
  return await receiveSegments(opened, directory, options, signal);
}

/** The first half of {@link receive}, for callers that need the control file first. */
export async function openArchive(
  body: SnapshotBody,
  watch: BodyWatch,
  signal: AbortSignal,
  read = (chunks: AsyncIterable<Uint8Array>): ArchiveReader => new TarReader(chunks),
): Promise<OpenedArchive> {
  const chunks = new WatchedBody(body, watch, signal);
  try {
    const archive = read(chunks);
    const controlFile = await readArchivedControlFile(archive);
    return { ...controlFile, archive, [Symbol.dispose]: () => chunks[Symbol.dispose]() };
  } catch (error) {
    chunks[Symbol.dispose]();
    throw error;
  }
}

/** The second half of {@link receive}. */
export async function receiveSegments(
  { archive, controlFile, controlFileBytes }: OpenedArchive,
  directory: string,
  options: ReceiveOptions,
  signal: AbortSignal,
): Promise<ReceivedSnapshot> {
  options.meter.addBytes(controlFileBytes.length);
  const members = new SegmentMembers(archive, controlFile);
  await using buffers = new WriteBuffers(options.memory);
  for (let member = await members.next(); member !== undefined; member = await members.next()) {
    await receiveSegment(archive, join(directory, member.name), member.sizeBytes, buffers, options, signal);
    options.meter.addSegment();
  }
  return { controlFile, controlFileBytes, segments: members.range };
}

async function receiveSegment(
  archive: ArchiveReader,
  path: string,
  sizeBytes: number,
  buffers: WriteBuffers,
  options: ReceiveOptions,
  signal: AbortSignal,
): Promise<void> {
  const writer = await FileWriter.create(options.files, path, sizeBytes, buffers);
  try {
    for (let piece = await archive.readContent(); piece !== undefined; piece = await archive.readContent()) {
      options.onWal?.(piece);
      await writer.write(piece);
      options.meter.addBytes(piece.length);
      await options.rate?.wait(signal);
    }
    await options.syncs.add(await writer.finish(), signal);
  } catch (error) {
    await writer[Symbol.asyncDispose]();
    throw error;
  }
}
