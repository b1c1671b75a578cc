import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

export const REPOSITORY = resolve(import.meta.dirname, '../..');

export interface ShellBlock {
  /** The last one above it. */
  readonly heading: string;
  readonly text: string;
}

export function shellBlocks(page: string): ShellBlock[] {
  const markdown = readFileSync(join(REPOSITORY, page), 'utf8');
  const blocks: ShellBlock[] = [];
  let heading = '';
  for (const [, title, indent = '', language, body = ''] of markdown.matchAll(
    /^#+ (.+)|^( *)```(\w*)\n([^]*?)^ *```$/gm,
  )) {
    heading = title ?? heading;
    if (language === 'sh') blocks.push({ heading, text: body.replaceAll(new RegExp(`^${indent}`, 'gm'), '').trim() });
  }
  return blocks;
}
