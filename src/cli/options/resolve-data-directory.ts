import { readlink, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { badUsage, errorCode, whyUnusable } from '../../base/failure.ts';
import { SAFEKEEPER_ID_FILE_NAME } from '../../disk/data-directory.ts';
import type { DirectoryEntry } from '../../disk/file-system.ts';
import { nodeFileSystem } from '../../disk/node-file-system.ts';
import { isCanonicalId } from '../../domain/ids.ts';
import { CONTROL_FILE_NAME } from '../../safekeeper/control-file/control-file-codec.ts';

/** Timelines that are checked to recognize a tenant's directory. */
const TIMELINES_MAX = 8;

/**
 * Resolves the links of a given data directory. Throws a Failure `BadUsage` when it does not exist, or when it belongs
 * to a tenant or a timeline. `canNarrow` means that the command has `--tenant` and `--timeline`.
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
  /** The data directory that contains it. */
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

/** For a broken link the system only says that the link itself does not exist. */
async function whyNot(path: string, error: unknown): Promise<string> {
  // Without a slash at the end, because that would follow the link.
  const target = errorCode(error) === 'ENOENT' ? await readlink(resolve(path)).catch(() => undefined) : undefined;
  return target === undefined ? whyUnusable(error) : `it is a symbolic link to ${target}, which does not exist`;
}
