import { dirname } from 'node:path';
import { errorCode, Failure } from '../base/failure.ts';
import type { FileSystem } from './file-system.ts';

/**
 * Replaces a file's content so that a crash leaves the old or the new one: writes `<path>.partial`, syncs it, renames
 * it, and syncs the directory. The caller must not write one path twice at once.
 */
export async function writeFileDurably(files: FileSystem, path: string, content: Uint8Array): Promise<void> {
  const partialPath = `${path}.partial`;
  {
    await using file = await files.open(partialPath, 'Replace');
    await file.writev([content], 0);
    await file.sync();
  }
  await files.rename(partialPath, path);
  await files.syncDirectory(dirname(path));
}

/**
 * Moves a directory durably to a path that does not exist yet. `synced` is the parent directory to sync afterwards. If
 * that sync fails, the move is undone. Throws a Failure `PathExists` when the target exists (rename alone would replace
 * an empty directory), or `OtherFileSystem`. The caller must ensure that nobody else writes to either path.
 */
export async function moveDirectory(files: FileSystem, from: string, to: string, synced: string): Promise<void> {
  if ((await files.status(to)) !== undefined) {
    throw new Failure('PathExists', `${to} exists already`, { retry: 'after-change' });
  }
  try {
    await files.rename(from, to);
  } catch (cause) {
    if (errorCode(cause) !== 'EXDEV') throw cause;
    const problem = `${from} cannot be moved to ${to}, which is on another file system`;
    throw new Failure('OtherFileSystem', problem, { retry: 'after-change', cause });
  }
  try {
    await files.syncDirectory(synced);
  } catch (error) {
    // The caller will report a failure, so undo the move, and do it durably. If `to` is in a temp directory, anything
    // left there would be removed.
    await files.rename(to, from);
    await files.syncDirectory(synced);
    throw error;
  }
}

/** Creates a directory durably unless it exists. Entries that are later added to it need a sync of their own. */
export async function ensureDirectory(files: FileSystem, path: string): Promise<void> {
  try {
    await files.makeDirectory(path);
  } catch (error) {
    if (errorCode(error) !== 'EEXIST') throw error;
  }
  await files.syncDirectory(dirname(path));
}

/** Reads a whole file; undefined when it does not exist. Throws a Failure `FileTooLarge` beyond `sizeBytesMax`. */
export async function readSmallFile(
  files: FileSystem,
  path: string,
  sizeBytesMax: number,
): Promise<Uint8Array | undefined> {
  if ((await files.status(path)) === undefined) return undefined;
  await using file = await files.open(path, 'Read');
  const { sizeBytes } = await file.status();
  if (sizeBytes > sizeBytesMax) {
    throw new Failure('FileTooLarge', `${path} has ${sizeBytes} bytes, at most ${sizeBytesMax} are accepted`, {
      retry: 'never',
    });
  }
  const content = Buffer.alloc(sizeBytes);
  return content.subarray(0, await file.readAt(content, 0));
}
