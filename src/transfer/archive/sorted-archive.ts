import { join } from 'node:path';
import { limits } from '../../base/limits.ts';
import { explainDiskFailures } from '../../disk/disk-failure.ts';
import type { FileSystem } from '../../disk/file-system.ts';
import { createTempDirectory, type TempDirectory } from '../../disk/temp-directory.ts';
import type { ArchiveReader, TarMember } from '../stream/tar-reader.ts';
import type { SnapshotBody } from '../stream/watched-body.ts';
import { invalidSnapshot } from '../transfer-failure.ts';
import type { TransferMemory } from '../transfer-memory.ts';
import { openArchiveFile } from './archive-file.ts';

export interface SortingPlace {
  readonly files: FileSystem;
  readonly dataDirectory: string;
  readonly memory: TransferMemory;
}

interface Parked extends TarMember {
  readonly path: string;
}

const SEGMENT_NAME = /^([0-9A-F]{24})(\.partial)?$/;

/**
 * Returns an archive's files in the order in which the caller asks for them, because tar packs a directory in any
 * order. A segment that comes too early is parked in a temp directory, and removed from there once it has been read. So
 * unpacking takes hardly more disk space than the timeline itself.
 */
export class ArchiveSorter implements AsyncDisposable {
  private readonly place: SortingPlace;
  private readonly signal: AbortSignal;
  /** The segments that wait in the temp directory, by file name without `.partial`. */
  private readonly parked = new Map<string, Parked>();
  private directory: TempDirectory | undefined;
  private replay: { readonly path: string; readonly body: SnapshotBody } | undefined;

  constructor(place: SortingPlace, signal: AbortSignal) {
    this.place = place;
    this.signal = signal;
  }

  /** Wraps `archive` in a reader that reorders its files. A sorter can serve only one archive. */
  sort(archive: ArchiveReader): ArchiveReader {
    return {
      next: (wanted = '') => explainDiskFailures('the archive cannot be unpacked', () => this.next(archive, wanted)),
      readContent: async () => {
        if (this.replay === undefined) return await archive.readContent();
        this.signal.throwIfAborted();
        const step = await this.replay.body[Symbol.asyncIterator]().next();
        return step.done === true ? undefined : step.value;
      },
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.replay?.body.destroy();
    await this.directory?.[Symbol.asyncDispose]();
  }

  private async next(archive: ArchiveReader, wanted: string): Promise<TarMember | undefined> {
    const { files, memory } = this.place;
    if (this.replay !== undefined) await files.remove(this.replay.path);
    this.replay = undefined;
    while (!this.parked.has(wanted)) {
      const member = await archive.next();
      if (member === undefined) break;
      const [, segment] = SEGMENT_NAME.exec(member.name) ?? [];
      if (segment === undefined || segment.startsWith(wanted)) return member;
      await this.park(archive, segment, member);
    }
    // If the archive has ended without the wanted file, return any segment that is left, so that the caller refuses it.
    const [segment = ''] = this.parked.has(wanted) ? [wanted] : [...this.parked.keys()].sort();
    const member = this.parked.get(segment);
    if (member === undefined) return undefined;
    this.parked.delete(segment);
    this.replay = { path: member.path, ...(await openArchiveFile(files, member.path, memory)) };
    return member;
  }

  private async park(archive: ArchiveReader, segment: string, member: TarMember): Promise<void> {
    const { files, dataDirectory } = this.place;
    if (this.parked.has(segment)) throw invalidSnapshot(`it holds segment ${segment} twice`);
    if (member.sizeBytes > limits.walSegmentSizeMax || this.parked.size >= limits.copySegmentCountMax) {
      throw invalidSnapshot('it holds more or larger segments than a timeline can have');
    }
    // Ignore a failure to remove the directory, because the next start removes it.
    this.directory ??= await createTempDirectory(files, dataDirectory, 'unsorted', () => undefined);
    const path = join(this.directory.path, segment);
    await using file = await files.open(path, 'Create');
    let position = 0;
    for (let piece = await archive.readContent(); piece !== undefined; piece = await archive.readContent()) {
      await file.writev([piece], position);
      position += piece.length;
    }
    this.parked.set(segment, { ...member, path });
  }
}
