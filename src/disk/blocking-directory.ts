import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { errorCode } from '../base/failure.ts';
import type { Extent, OpenFile } from './file-system.ts';
import { HoleFinder } from './holes.ts';

/** The part of an open file that readers need. */
export type BlockingFile = Pick<OpenFile, 'readAt' | 'extentAt' | typeof Symbol.asyncDispose>;

/**
 * Opens regular files of one directory with blocking calls. It is meant for a thread that only reads: with several such
 * threads, going through Node's thread pool would cost more than the reading itself. `open` returns undefined when
 * there is no such file.
 */
export function openBlocking(
  directory: string,
  followsLinks = false,
): { open(fileName: string): Promise<BlockingFile | undefined> } {
  const holes = new HoleFinder();
  return { open: async (fileName) => openFile(join(directory, fileName), holes, followsLinks) };
}

function openFile(path: string, holes: HoleFinder, followsLinks: boolean): BlockingFile | undefined {
  let fd: number;
  try {
    // O_NONBLOCK, because opening a pipe would block; O_NOFOLLOW, because a link may lead anywhere.
    fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | (followsLinks ? 0 : constants.O_NOFOLLOW));
  } catch (error) {
    const code = errorCode(error);
    if (code === 'ENOENT' || code === 'ELOOP') return undefined;
    throw error;
  }
  if (!fstatSync(fd).isFile()) {
    closeSync(fd);
    return undefined;
  }
  return {
    // Async, so that errors become rejections.
    readAt: async (buffer, position) => readFully(fd, buffer, position),
    extentAt: async (position): Promise<Extent> => holes.extentAt(fd, position),
    [Symbol.asyncDispose]: async () => closeSync(fd),
  };
}

function readFully(fd: number, buffer: Uint8Array, position: number): number {
  let done = 0;
  while (done < buffer.length) {
    const count = readSync(fd, buffer, done, buffer.length - done, position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}
