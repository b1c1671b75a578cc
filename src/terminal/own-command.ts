import { existsSync } from 'node:fs';
import { delimiter, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../base/shell.ts';

const NAME = 'safekeeper-operator';

/** Begins suggested commands: the program's name if a shell finds it, otherwise `node` with its path. */
export function ownCommand(environment = process.env, directory = process.cwd()): string {
  const isFound = (environment.PATH ?? '').split(delimiter).some((path) => path !== '' && existsSync(join(path, NAME)));
  // Next to this file in the bundle. A source tree has none.
  const script = fileURLToPath(new URL(`${NAME}.js`, import.meta.url));
  if (isFound || !existsSync(script)) return NAME;
  const path = relative(directory, script);
  return `node ${shellWord(path.startsWith('..') ? script : path)}`;
}
