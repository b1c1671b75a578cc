import { dirname, join } from 'node:path';
import { SEAL_FILE_NAME } from './data-directory.ts';
import { ensureDirectory } from './durable.ts';
import type { FileSystem } from './file-system.ts';

// A seal is a timeline's directory that is not empty and has no control file. A safekeeper does not load it. And while
// the directory exists, the safekeeper refuses to create or pull a replica of that timeline ("exists on disk, but
// wasn't loaded on startup").

export async function isSeal(files: FileSystem, directory: string): Promise<boolean> {
  const entries = await files.list(directory).catch(() => []);
  return entries.length === 1 && entries[0]?.name === SEAL_FILE_NAME;
}

/**
 * Seals a timeline's directory, which must be absent, empty or already a seal. The file's content is not synced,
 * because only the existence of the directory and the file matters.
 */
export async function writeSeal(files: FileSystem, directory: string, why: string): Promise<void> {
  await ensureDirectory(files, dirname(directory));
  await ensureDirectory(files, directory);
  {
    await using file = await files.open(join(directory, SEAL_FILE_NAME), 'Replace');
    await file.writev([Buffer.from(explain(why))], 0);
  }
  await files.syncDirectory(directory);
}

/**
 * Runs `install`, after removing the seal if `directory` is one. If `install` then fails and leaves no directory, the
 * seal is written again.
 */
export async function inPlaceOfSeal<Result>(
  files: FileSystem,
  directory: string,
  install: () => Promise<Result>,
): Promise<Result> {
  if (!(await isSeal(files, directory))) return await install();
  await files.remove(directory);
  try {
    return await install();
  } catch (error) {
    if ((await files.status(directory)) === undefined) await writeSeal(files, directory, 'its replacement has failed.');
    throw error;
  }
}

function explain(why: string): string {
  return `This replica is sealed: it does not vote, and no compute can create it again.

Why: ${why}

To restore it, restart the safekeeper with "safekeeper-operator restore" once the other members are back.
What was here before, if anything, is in ../../quarantine/.

To lift the seal without a copy, remove this directory. A compute then creates an empty replica, whose vote can
lose acknowledged commits.
`;
}
