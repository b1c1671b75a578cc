import { join } from 'node:path';
import type { BufferPool, LentBuffer } from '../../base/buffer-pool.ts';
import { errorCode, Failure } from '../../base/failure.ts';
import type { FileSystem, OpenFile } from '../../disk/file-system.ts';
import { CONTROL_FILE_NAME, encodeControlFile } from '../../safekeeper/control-file/control-file-codec.ts';
import {
  partialSegmentFileName,
  segmentCount,
  segmentFileName,
  segmentNumber,
  type SegmentNumber,
  segmentsOf,
} from '../../safekeeper/wal/wal-segment.ts';
import { smallFile, type TarEntry, writeArchive } from '../stream/tar-writer.ts';
import {
  finishSnapshot,
  requireBoundedSegments,
  type SnapshotContext,
  type SnapshotParties,
  startSnapshot,
} from './snapshot-context.ts';
import type { Timeline } from '../timelines/timeline.ts';
import type { TransferMemory } from '../transfer-memory.ts';
import type { TransferMeter } from '../transfer-progress.ts';

export interface DonateOptions extends SnapshotParties {
  readonly files: FileSystem;
  readonly memory: TransferMemory;
  /** Counts every segment and byte that is sent. */
  readonly meter: TransferMeter;
  /** Test hook: awaited before the first segment, to keep a snapshot under way. */
  readonly afterList?: (context: SnapshotContext, signal: AbortSignal) => Promise<void>;
}

/**
 * Generates the snapshot archive of a timeline: control file, every segment in order, end-of-archive marker. An
 * offloaded timeline has no segments, and any number of its snapshots may be sent at once. If the archive is incomplete
 * or may mix two histories, the iteration throws before the marker, and the server must then break off the response.
 * Everything is released when the caller leaves the iteration early, the signal aborts, or the timeline is deleted.
 * Buffers are reused: piece n may be overwritten once piece n + 2 is requested.
 *
 * Failures: those of {@link startSnapshot} before the first byte; `WalRemovalOnHold` (another snapshot of this timeline
 * is being sent) and `TooManySegments` after the control file, as with safekeepers; `SegmentMissing`, `SegmentDamaged`,
 * and those of {@link finishSnapshot}.
 */
export async function* donate(
  timeline: Timeline,
  options: DonateOptions,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const context = await startSnapshot(timeline, options, signal);
  const buffers = new ReadBuffers(options.memory.readBuffers);
  yield* writeArchive(entriesOf(context, buffers, options, signal));
  // Return the buffers to the pool only after a complete archive, when the last segment is known to be sent. After an
  // error or an early exit, their bytes may still be on the way to the client. Another transfer could then overwrite
  // them with another tenant's WAL.
  buffers.giveBack();
}

async function* entriesOf(
  context: SnapshotContext,
  buffers: ReadBuffers,
  options: DonateOptions,
  signal: AbortSignal,
): AsyncGenerator<TarEntry, void, undefined> {
  const controlFile = encodeControlFile(context.controlFile);
  options.meter.expect(snapshotSizeBytes(context, controlFile.length));
  yield smallFile(CONTROL_FILE_NAME, controlFile);
  options.meter.addBytes(controlFile.length);

  // Safekeepers refuse at this point, too: after the control file and before its padding.
  requireBoundedSegments(context.segments);
  using _hold = context.controlFile.eviction.kind === 'Offloaded' ? undefined : context.timeline.holdWalRemoval();
  await options.afterList?.(context, signal);
  const { walSegmentSize } = context.controlFile.server;
  for (const segment of context.segments === undefined ? [] : segmentsOf(context.segments)) {
    const { name, file: opened } = await openSegment(options.files, context, segment);
    await using file = opened;
    const { sizeBytes, modifiedMs } = await file.status();
    if (sizeBytes !== walSegmentSize) throw segmentDamaged(name, `has ${sizeBytes} of ${walSegmentSize} bytes`);
    yield { name, sizeBytes, modifiedMs, content: readSegment({ name, file }, buffers, context, options, signal) };
    options.meter.addSegment();
  }
  finishSnapshot(context);
}

async function* readSegment(
  { name, file }: { readonly name: string; readonly file: OpenFile },
  buffers: ReadBuffers,
  context: SnapshotContext,
  options: DonateOptions,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const sizeBytes = context.controlFile.server.walSegmentSize;
  for (let position = 0; position < sizeBytes;) {
    const { kind, end } = await file.extentAt(position);
    const extentEnd = Math.min(end, sizeBytes);
    for (; position < extentEnd;) {
      signal.throwIfAborted();
      context.timeline.cancelled.throwIfAborted();
      // Reading a hole would make the kernel fill the page cache with zeros.
      const buffer = kind === 'Hole' ? options.memory.zeros : buffers.next();
      const piece = buffer.subarray(0, extentEnd - position);
      if (kind === 'Data' && (await file.readAt(piece, position)) < piece.length) {
        throw segmentDamaged(name, 'became shorter meanwhile');
      }
      yield piece;
      options.meter.addBytes(piece.length);
      position += piece.length;
    }
  }
}

/**
 * Two buffers that are filled in turn, borrowed on first use. Allocating a buffer for each read took two fifths of the
 * donor's CPU time.
 */
class ReadBuffers {
  private readonly pool: BufferPool;
  private readonly buffers: LentBuffer[] = [];
  private reads = 0;

  constructor(pool: BufferPool) {
    this.pool = pool;
  }

  next(): Buffer {
    return (this.buffers[this.reads++ % 2] ??= this.pool.take()).bytes;
  }

  giveBack(): void {
    for (const buffer of this.buffers) buffer[Symbol.dispose]();
  }
}

/**
 * Opens a segment's file. A data directory that was copied twice may have both a complete and a `.partial` file for one
 * segment. From the segment of commit_lsn on, `.partial` is preferred: the end of the WAL was found in it, and the
 * complete file may hold WAL that a later compute has replaced. For earlier segments the complete file is preferred,
 * because `.partial` is an older state of it.
 */
async function openSegment(
  files: FileSystem,
  { timeline, controlFile }: SnapshotContext,
  segment: SegmentNumber,
): Promise<{ name: string; file: OpenFile }> {
  const { walSegmentSize } = controlFile.server;
  const fullName = segmentFileName(segment, walSegmentSize);
  const names = [fullName, partialSegmentFileName(segment, walSegmentSize)];
  if (segment >= segmentNumber(controlFile.commitLsn, walSegmentSize)) names.reverse();
  for (const name of names) {
    try {
      return { name, file: await files.open(join(timeline.directory, name), 'Read') };
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error;
    }
  }
  throw new Failure('SegmentMissing', `couldn't find WAL segment file ${join(timeline.directory, fullName)}`, {
    retry: 'after-change',
  });
}

function snapshotSizeBytes(context: SnapshotContext, controlFileBytes: number): number {
  const { segments, controlFile } = context;
  const count = segments === undefined ? 0 : Number(segmentCount(segments));
  return controlFileBytes + count * controlFile.server.walSegmentSize;
}

function segmentDamaged(name: string, problem: string): Failure {
  return new Failure('SegmentDamaged', `WAL segment file ${name} ${problem}`, { retry: 'after-change' });
}
