import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, realpath, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

/**
 * Copies this bundled program to a new directory and returns the path of its script, because a build in the same clone
 * may replace the original while the demo still starts processes.
 */
export async function copyProgram(directory: string): Promise<string> {
  const script = await realpath(process.argv[1] ?? '');
  const source = dirname(script);
  await mkdir(directory);
  const files = (await readdir(source, { withFileTypes: true })).filter((entry) => entry.isFile());
  for (const { name } of files) await copyFile(join(source, name), join(directory, name));
  await writeFile(join(directory, 'package.json'), '{"type": "module"}');
  // The bundle does not include native packages.
  await symlink(findPackages(source), join(directory, 'node_modules'));
  return join(directory, basename(script));
}

/** The `node_modules` that a file in `directory` imports from. */
function findPackages(directory: string): string {
  const path = join(directory, 'node_modules');
  return existsSync(path) || dirname(directory) === directory ? path : findPackages(dirname(directory));
}
