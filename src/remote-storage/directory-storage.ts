import { createReadStream, createWriteStream, type Stats } from 'node:fs';
import { mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { startDeadline } from '../base/deadline.ts';
import { describeError, errorCode } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import {
  type RemoteObject,
  type RemoteStorage,
  remoteObjectMissing,
  remoteStorageAccessDenied,
  remoteStorageFailed,
} from './remote-storage.ts';

const COPY_BYTES = 1024 * 1024;
/** Suffix of safekeepers' unfinished uploads. */
const TEMP_SUFFIX = '___temp';
const METADATA_SUFFIX = '.metadata';

/**
 * Remote storage in a directory, for example a mounted volume. Each object is a file whose path is its key. As with
 * safekeepers, a copy gets no `<key>.metadata` file; only uploads have one. `random` returns digits that make the name
 * of a temp file unique.
 */
export class DirectoryStorage implements RemoteStorage {
  readonly description: string;
  private readonly root: string;
  private readonly random: () => string;

  /** `root` is absolute and must exist. */
  constructor(root: string, random: () => string) {
    this.root = root;
    this.random = random;
    this.description = `remote storage ${root}`;
  }

  async copy(from: string, to: string, signal: AbortSignal): Promise<void> {
    using deadline = startDeadline(limits.remoteStorageTimeoutMs, `copying ${from}`, signal);
    if (!(await this.exists(from, deadline.signal))) throw remoteObjectMissing(this, from);
    const target = join(this.root, to);
    const temp = `${target}.${this.random()}${TEMP_SUFFIX}`;
    try {
      const created = await mkdir(dirname(target), { recursive: true });
      await copyDurably(join(this.root, from), temp, deadline.signal);
      await rename(temp, target);
      await syncDirectories(dirname(target), dirname(created ?? target));
    } catch (cause) {
      await rm(temp, { force: true }).catch(() => undefined);
      deadline.signal.throwIfAborted();
      throw this.explain(cause);
    }
  }

  async exists(key: string, signal: AbortSignal): Promise<boolean> {
    signal.throwIfAborted();
    try {
      return (await stat(join(this.root, key))).isFile();
    } catch (cause) {
      if (errorCode(cause) !== 'ENOENT') throw this.explain(cause);
    }
    // Distinguishes a missing object from storage that is not mounted.
    await stat(this.root).catch((cause: unknown) => {
      throw this.explain(cause);
    });
    return false;
  }

  async read(key: string, position: number, sizeBytes: number, signal: AbortSignal): Promise<Uint8Array> {
    if (!(await this.exists(key, signal))) throw remoteObjectMissing(this, key);
    try {
      const file = await open(join(this.root, key));
      try {
        const bytes = Buffer.alloc(sizeBytes);
        let done = 0;
        for (let read = 1; read > 0 && done < sizeBytes; done += read) {
          ({ bytesRead: read } = await file.read(bytes, done, sizeBytes - done, position + done));
        }
        return bytes.subarray(0, done);
      } finally {
        await file.close();
      }
    } catch (cause) {
      throw this.explain(cause);
    }
  }

  /** Skips `.metadata` files and unfinished uploads. */
  async *list(prefix: string, signal: AbortSignal): AsyncGenerator<RemoteObject> {
    try {
      if (!(await this.hasDirectory(prefix))) return;
      for (const { name } of await readdir(join(this.root, prefix), { withFileTypes: true })) {
        signal.throwIfAborted();
        if (name.endsWith(TEMP_SUFFIX) || name.endsWith(METADATA_SUFFIX)) continue;
        // Undefined when a safekeeper has deleted it since.
        const status = await this.status(join(prefix, name));
        if (status?.isFile() === true) yield { name, sizeBytes: status.size, modifiedMs: status.mtimeMs };
      }
    } catch (cause) {
      signal.throwIfAborted();
      throw this.explain(cause);
    }
  }

  /** Throws when the storage itself is not there, for example not mounted. */
  private async hasDirectory(prefix: string): Promise<boolean> {
    await stat(this.root);
    return (await this.status(prefix))?.isDirectory() === true;
  }

  /** Undefined when there is no such file or directory. */
  private async status(key: string): Promise<Stats | undefined> {
    return await stat(join(this.root, key)).catch((cause: unknown) => {
      if (errorCode(cause) !== 'ENOENT') throw cause;
      return undefined;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // There are no resources to release.
  }

  private explain(cause: unknown): Error {
    const code = errorCode(cause);
    const what = describeError(cause);
    if (code === 'EACCES' || code === 'EPERM' || code === 'EROFS') return remoteStorageAccessDenied(this, what, cause);
    return remoteStorageFailed(this, what, cause);
  }
}

async function copyDurably(from: string, to: string, signal: AbortSignal): Promise<void> {
  const source = createReadStream(from, { highWaterMark: COPY_BYTES });
  await pipeline(source, createWriteStream(to, { flags: 'wx', highWaterMark: COPY_BYTES }), { signal });
  const file = await open(to);
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

/** From `lowest` up to its ancestor `highest`, both included. */
async function syncDirectories(lowest: string, highest: string): Promise<void> {
  for (let path = lowest; ; path = dirname(path)) {
    const directory = await open(path);
    try {
      await directory.sync();
    } finally {
      await directory.close();
    }
    if (path === highest) return;
  }
}
