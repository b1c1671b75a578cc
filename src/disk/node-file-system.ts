import { constants, type Dirent, lstat, type Stats } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { DirectWrites } from './direct-writes.ts';
import * as descriptor from './descriptor.ts';
import { HoleFinder } from './holes.ts';
import { openOwned, ownDirectory, type Ownership, readOwnership } from './ownership.ts';
import type { EntryKind, Extent, FileStatus, FileSystem, OpenFile, OpenMode } from './file-system.ts';

const OPEN_FLAGS: Readonly<Record<OpenMode, number>> = {
  Read: constants.O_RDONLY,
  Create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
  Replace: constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC,
  Update: constants.O_RDWR | constants.O_CREAT,
};

const holes = new HoleFinder();

/** The machine's own file system. */
export const nodeFileSystem = createFileSystem();

/** The file system for a data directory: new files get an {@link Ownership} derived from that directory. */
export async function openDataFileSystem(dataDirectory: string): Promise<FileSystem> {
  return createFileSystem(await readOwnership(dataDirectory));
}

function createFileSystem(ownership?: Ownership): FileSystem {
  return {
    open: async (path, mode) =>
      new NodeFile(await openOwned(path, OPEN_FLAGS[mode], mode === 'Read' ? undefined : ownership)),
    status: readStatus,
    list: async (path) =>
      (await readdir(path, { withFileTypes: true })).map((entry) => ({ name: entry.name, kind: entryKind(entry) })),
    makeDirectory: async (path) => {
      await mkdir(path);
      if (ownership !== undefined) await ownDirectory(path, ownership);
    },
    rename,
    remove: (path) => rm(path, { recursive: true, force: true }),
    syncDirectory: async (path) => {
      const directory = await descriptor.open(path, constants.O_RDONLY | constants.O_DIRECTORY);
      try {
        await descriptor.sync(directory);
      } finally {
        descriptor.close(directory);
      }
    },
  };
}

/**
 * An open file. The kernel reuses the number of a closed descriptor at once, so a late call could reach another file.
 * Closing therefore waits for running calls, and a closed file refuses new calls.
 */
class NodeFile implements OpenFile {
  private readonly fd: number;
  private readonly directWrites: DirectWrites;
  private readonly underWay = new Set<Promise<unknown>>();
  private closing: Promise<void> | undefined;

  constructor(fd: number) {
    this.fd = fd;
    this.directWrites = new DirectWrites(fd);
  }

  readAt(buffer: Uint8Array, position: number): Promise<number> {
    return this.use(async (fd) => {
      let done = 0;
      while (done < buffer.length) {
        const count = await descriptor.read(fd, buffer.subarray(done), position + done);
        if (count === 0) break;
        done += count;
      }
      return done;
    });
  }

  extentAt(position: number): Promise<Extent> {
    return this.use(async (fd) => holes.extentAt(fd, position));
  }

  writev(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.use(async (fd) => {
      const [first] = buffers;
      const directBytes = first === undefined ? 0 : await this.directWrites.write(first, position);
      let rest = withoutFirstBytes(buffers, directBytes);
      let at = position + directBytes;
      while (rest.length > 0) {
        const count = await descriptor.writev(fd, rest, at);
        at += count;
        rest = withoutFirstBytes(rest, count);
      }
    });
  }

  datasync(): Promise<void> {
    return this.use(descriptor.datasync);
  }

  sync(): Promise<void> {
    return this.use(descriptor.sync);
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.use((fd) => descriptor.truncate(fd, sizeBytes));
  }

  status(): Promise<FileStatus> {
    return this.use(async (fd) => toStatus(descriptor.status(fd)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.closing ??= this.close();
    return this.closing;
  }

  private async use<Value>(call: (fd: number) => Promise<Value>): Promise<Value> {
    if (this.closing !== undefined) throw Object.assign(new Error('EBADF: the file is closed'), { code: 'EBADF' });
    const running = call(this.fd);
    this.underWay.add(running);
    try {
      return await running;
    } finally {
      this.underWay.delete(running);
    }
  }

  private async close(): Promise<void> {
    if (this.underWay.size > 0) await Promise.allSettled(this.underWay);
    try {
      await this.directWrites[Symbol.asyncDispose]();
    } finally {
      descriptor.close(this.fd);
    }
  }
}

/**
 * Returns what is left to write after `count` bytes. writev(2) may write less than requested, as when the disk fills.
 */
function withoutFirstBytes(buffers: readonly Uint8Array[], count: number): Uint8Array[] {
  let skip = count;
  const rest: Uint8Array[] = [];
  for (const buffer of buffers) {
    if (skip >= buffer.length) skip -= buffer.length;
    else {
      rest.push(skip === 0 ? buffer : buffer.subarray(skip));
      skip = 0;
    }
  }
  return rest;
}

/**
 * Uses the callback form of `lstat`. Most paths that are looked up do not exist, and the promise form would capture a
 * stack trace for each of them.
 */
function readStatus(path: string): Promise<FileStatus | undefined> {
  return new Promise((resolve, reject) =>
    lstat(path, (error, stats) => {
      if (error === null) resolve(toStatus(stats));
      else if (error.code === 'ENOENT') resolve(undefined);
      else reject(error);
    }),
  );
}

function toStatus(stats: Stats): FileStatus {
  return { kind: entryKind(stats), sizeBytes: stats.size, createdMs: stats.birthtimeMs, modifiedMs: stats.mtimeMs };
}

function entryKind(entry: Stats | Dirent): EntryKind {
  if (entry.isFile()) return 'File';
  return entry.isDirectory() ? 'Directory' : 'Other';
}
