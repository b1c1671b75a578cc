import { join } from 'node:path';
import { errorCode } from '../base/failure.ts';
import type { DirectoryEntry, EntryKind, FileSystem, OpenFile } from './file-system.ts';

/** Opens files of one directory for reading. Returns undefined when there is no such file. */
export interface ReadableDirectory {
  open(fileName: string): Promise<OpenFile | undefined>;
}

export function openInDirectory(files: FileSystem, directory: string): ReadableDirectory {
  return {
    open: async (fileName) => {
      try {
        return await files.open(join(directory, fileName), 'Read');
      } catch (error) {
        if (errorCode(error) === 'ENOENT') return undefined;
        throw error;
      }
    },
  };
}

export interface FollowedEntry {
  readonly name: string;
  /** Undefined for a broken link. */
  readonly kind: EntryKind | undefined;
}

/**
 * Returns the entries, with each symbolic link given the kind of its target. Safekeepers also treat a link like its
 * target, because they look only at an entry's name.
 */
export async function followLinks(
  files: FileSystem,
  directory: string,
  entries: readonly DirectoryEntry[],
): Promise<FollowedEntry[]> {
  const followed: FollowedEntry[] = [];
  for (const { name, kind } of entries) {
    followed.push({ name, kind: kind === 'Other' ? await kindOfTarget(files, join(directory, name)) : kind });
  }
  return followed;
}

/** An unreadable directory counts as a directory; reading it reports the error. */
async function kindOfTarget(files: FileSystem, path: string): Promise<EntryKind | undefined> {
  try {
    await files.list(path);
    return 'Directory';
  } catch (error) {
    const code = errorCode(error);
    if (code === 'ENOENT' || code === 'ELOOP') return undefined;
    return code === 'ENOTDIR' ? 'Other' : 'Directory';
  }
}
