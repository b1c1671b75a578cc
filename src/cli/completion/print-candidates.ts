import type { Command } from 'commander';
import { print } from '../process/output.ts';
import { complete } from './candidates.ts';
import { objectNames } from './object-names.ts';

/** The last line of the output, which says whether file names are possible (the protocol of kubectl's completion). */
const DIRECTIVES = { files: ':0', nothing: ':4' } as const;

/** Prints the candidates, one per line with the description after a tab, and the line for the shell. */
export async function printCandidates(program: Command, words: readonly string[]): Promise<void> {
  const { candidates, files } = await complete(program, words, objectNames);
  const lines = candidates.map(({ value, description }) => (description === '' ? value : `${value}\t${description}`));
  print(process.stdout, `${[...lines, files ? DIRECTIVES.files : DIRECTIVES.nothing].join('\n')}\n`);
}
