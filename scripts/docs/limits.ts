import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { bounds } from '../../src/api/bounds.ts';
import { limits } from '../../src/base/limits.ts';
import { MADE } from './made.ts';

const TIMES = { h: 3_600_000, min: 60_000, s: 1_000, ms: 1 };
const SIZES = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, bytes: 1 };
/** A heading, or an entry with its comment. */
const PART = /^ {2}\/\/ ([^\n]+)|^(?: {2}\/\*\*(.*?)\*\/\n)? {2}(\w+):/gms;

export function limitsPage(): string {
  return [
    MADE,
    '',
    '# Limits',
    '',
    'The fixed limits on what the program accepts, stores and waits for. Those that you can set are in',
    '[custom resources](custom-resources.md) and [commands](commands.md).',
    ...heading('Custom resources'),
    ...rows('api/bounds.ts', bounds),
    ...rows('base/limits.ts', limits),
    '',
  ].join('\n');
}

function heading(title: string): string[] {
  return ['', `## ${title}`, '', '| limit | value | of |', '|---|--:|---|'];
}

function rows(file: string, values: Readonly<Record<string, number>>): string[] {
  const source = readFileSync(resolve(import.meta.dirname, '../../src', file), 'utf8');
  return [...source.matchAll(PART)].flatMap(([, title, comment, name = '']) => {
    if (title !== undefined) return heading(title);
    const value = values[name];
    if (comment === undefined || value === undefined) throw new Error(`${name} in src/${file} needs a comment`);
    return `| \`${name}\` | ${format(name, value)} | ${comment.replaceAll(/\s*\n\s*\*?\s*/g, ' ').trim()} |`;
  });
}

function format(name: string, value: number): string {
  const units = /Ms($|[A-Z])/.test(name) ? TIMES : /Bytes|Size/.test(name) ? SIZES : {};
  const [unit, size] = Object.entries<number>(units).find(([, each]) => value % each === 0) ?? ['', 1];
  return `${(value / size).toLocaleString('en-US')} ${unit}`.trim();
}
