import { existsSync } from 'node:fs';
import { delimiter, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../base/text.ts';

/** The used parts of a `tty.WriteStream` or another stream. */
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

/** Size of a terminal. A pseudo terminal without a size has 0 columns and rows. */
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

/** Begins suggested commands: the program's name if a shell finds it, otherwise `node` with its path. */
export function ownCommand(environment = process.env, directory = process.cwd()): string {
  const isFound = (environment.PATH ?? '').split(delimiter).some((path) => path !== '' && existsSync(join(path, NAME)));
  // Next to this file in the bundle. A source tree has none.
  const script = fileURLToPath(new URL(`${NAME}.js`, import.meta.url));
  if (isFound || !existsSync(script)) return NAME;
  const path = relative(directory, script);
  return `node ${shellWord(path.startsWith('..') ? script : path)}`;
}
