import type { SafekeeperId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import type { RemoteStorage } from '../../remote-storage/remote-storage.ts';
import { findWalEnd } from '../../safekeeper/wal/wal-end.ts';
import { readArchivedControlFile } from '../stream/archive-members.ts';
import { ArchivedWal } from './archived-wal.ts';
import { TarReader } from '../stream/tar-reader.ts';
import type { TransferMeter } from '../transfer-progress.ts';
import { takeOver } from '../uploaded-segment.ts';
import { checkContent, checkIdentity, type SnapshotClaims, type SnapshotContent } from '../recipient/validate.ts';
import { type BodyWatch, type SnapshotBody, WatchedBody } from '../stream/watched-body.ts';

export interface ArchiveSink {
  /** The caller may overwrite `bytes` once the promise resolves. */
  write(bytes: Uint8Array): Promise<void>;
}

export interface PassOptions extends BodyWatch {
  readonly meter: TransferMeter;
  /** The safekeeper that the snapshot is for, and its remote storage if that is known. */
  readonly recipient: SafekeeperId;
  readonly remoteStorage: RemoteStorage | undefined;
}

export interface PassedArchive extends SnapshotContent {
  /** The end of its WAL. */
  readonly flushLsn: Lsn;
}

/**
 * Streams a snapshot to a sink byte for byte, and checks it by the rules of {@link receive} and {@link validate},
 * without a disk. It returns only when the snapshot was whole and of the claimed timeline. Each piece is written before
 * it is checked, so the sink must make sure that a part of a snapshot cannot pass for a whole one. Failures:
 * `InvalidSnapshot`, those of {@link WatchedBody}, of the sink and of remote storage. The body is always destroyed.
 */
export async function passArchive(
  body: SnapshotBody,
  sink: ArchiveSink,
  claims: SnapshotClaims,
  options: PassOptions,
  signal: AbortSignal,
): Promise<PassedArchive> {
  using chunks = new WatchedBody(body, options, signal);
  const archive = new TarReader(new Tee(chunks, sink));
  const { controlFile, controlFileBytes } = await readArchivedControlFile(archive);
  options.meter.addBytes(controlFileBytes.length);
  checkIdentity(controlFile, claims);
  const wal = new ArchivedWal(archive, controlFile, options.meter);
  const flushLsn =
    controlFile.eviction.kind === 'Offloaded'
      ? controlFile.eviction.flushLsn
      : await findWalEnd({ source: wal, startLsn: controlFile.commitLsn, ...controlFile.server, signal });
  const content = { controlFile, segments: await wal.finish() };
  checkContent(content, flushLsn, claims);
  await takeOver(controlFile, options.recipient, options.remoteStorage, signal);
  return { ...content, flushLsn };
}

/** The same chunks; each is written to the sink before it is returned. */
class Tee implements AsyncIterableIterator<Uint8Array> {
  private readonly chunks: AsyncIterator<Uint8Array>;
  private readonly sink: ArchiveSink;

  constructor(chunks: AsyncIterator<Uint8Array>, sink: ArchiveSink) {
    this.chunks = chunks;
    this.sink = sink;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Uint8Array, void>> {
    const step = await this.chunks.next();
    if (step.done === true) return { done: true, value: undefined };
    await this.sink.write(step.value);
    return step;
  }
}
