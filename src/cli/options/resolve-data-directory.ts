import { readlink, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { badUsage, errorCode, whyUnusable } from '../../base/failure.ts';
import { SAFEKEEPER_ID_FILE_NAME } from '../../disk/data-directory.ts';
import type { DirectoryEntry } from '../../disk/file-system.ts';
import { nodeFileSystem } from '../../disk/node-file-system.ts';
import { isCanonicalId } from '../../domain/ids.ts';
import { CONTROL_FILE_NAME } from '../../safekeeper/control-file/control-file-codec.ts';

/** How many subdirectories are searched for a control file, to find out whether the given directory is a tenant's. */
const TIMELINES_MAX = 8;

/**
 * Returns the path of a data directory with symbolic links resolved. Throws a Failure `BadUsage` if the directory is
 * missing or unreadable, or is the subdirectory of one tenant or timeline. Set `canNarrow` if the command has
 * `--tenant` and `--timeline`: the error then suggests them.
 */
export async function resolveDataDirectory(path: string, canNarrow = false): Promise<string> {
  let directory: string;
  let entries: DirectoryEntry[];
  try {
    directory = await realpath(path);
    entries = await nodeFileSystem.list(directory);
  } catch (error) {
    throw badUsage(`the data directory ${path} must exist and be readable: ${await whyNot(path, error)}`);
  }
  const part = await findPart(directory, entries);
  if (part !== undefined) {
    const options = canNarrow ? ` with ${part.options}` : '';
    throw badUsage(`${path} is the directory of one ${part.kind}: give the data directory, ${part.data}${options}`);
  }
  return directory;
}

interface Part {
  readonly kind: 'tenant' | 'timeline';
  /** The data directory that contains the tenant's or timeline's directory. */
  readonly data: string;
  readonly options: string;
}

async function findPart(directory: string, entries: readonly DirectoryEntry[]): Promise<Part | undefined> {
  const names = entries.map(({ name }) => name);
  if (names.includes(SAFEKEEPER_ID_FILE_NAME)) return undefined;
  const [name, parent] = [basename(directory), dirname(directory)];
  if (names.includes(CONTROL_FILE_NAME)) {
    const options = `--tenant ${basename(parent)} --timeline ${name}`;
    return { kind: 'timeline', data: dirname(parent), options };
  }
  for (const timeline of names.filter(isCanonicalId).slice(0, TIMELINES_MAX)) {
    const controlFile = await nodeFileSystem
      .status(join(directory, timeline, CONTROL_FILE_NAME))
      .catch(() => undefined);
    if (controlFile !== undefined) return { kind: 'tenant', data: parent, options: `--tenant ${name}` };
  }
  return undefined;
}

/**
 * Says why `path` cannot be read. A broken symbolic link gets its own message, because the system's error would suggest
 * that the link itself does not exist.
 */
async function whyNot(path: string, error: unknown): Promise<string> {
  // `resolve` removes a trailing slash, with which `readlink` would follow the link instead of reading it.
  const target = errorCode(error) === 'ENOENT' ? await readlink(resolve(path)).catch(() => undefined) : undefined;
  return target === undefined ? whyUnusable(error) : `it is a symbolic link to ${target}, which does not exist`;
}
