import { existsSync } from 'node:fs';
import { delimiter, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../base/text.ts';

/** The members of a `tty.WriteStream`, or of another stream, that this program uses. */
export interface Output {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
  write(text: string): boolean;
}

export type Environment = Readonly<Record<string, string | undefined>>;

export interface ScreenSize {
  readonly columns: number;
  readonly rows: number;
}

const DEFAULT_SIZE: ScreenSize = { columns: 80, rows: 24 };

/**
 * The size of a terminal. Falls back on the default, because a pseudo terminal without a size reports 0 columns and
 * rows.
 */
export function sizeOf({ columns, rows }: Output): ScreenSize {
  return { columns: (columns ?? 0) || DEFAULT_SIZE.columns, rows: (rows ?? 0) || DEFAULT_SIZE.rows };
}

/** Width of a terminal; infinite for other outputs. */
export function lineWidthOf(output: Output): number {
  return output.isTTY === true ? sizeOf(output).columns : Infinity;
}

/** Whether the locale's encoding is UTF-8. */
export function knowsUnicode({ LC_ALL, LC_CTYPE, LANG }: Environment): boolean {
  return /utf-?8/i.test([LC_ALL, LC_CTYPE, LANG].find((value) => (value ?? '') !== '') ?? '');
}

/** Whether printed lines can be replaced. */
export function canRedraw(output: Output, { TERM }: Environment): boolean {
  return output.isTTY === true && TERM !== 'dumb';
}

const NAME = 'safekeeper-operator';

/** How to call this program in a suggested command: by its name if it is on the PATH, otherwise as `node <script>`. */
export function ownCommand(environment = process.env, directory = process.cwd()): string {
  const isFound = (environment.PATH ?? '').split(delimiter).some((path) => path !== '' && existsSync(join(path, NAME)));
  // In the built bundle, the program's script is next to this file. When running from the sources, there is no script.
  const script = fileURLToPath(new URL(`${NAME}.js`, import.meta.url));
  if (isFound || !existsSync(script)) return NAME;
  const path = relative(directory, script);
  return `node ${shellWord(path.startsWith('..') ? script : path)}`;
}
