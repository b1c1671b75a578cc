import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { bounds } from '../../src/api/bounds.ts';
import { limits } from '../../src/base/limits.ts';
import { LOCAL_LIMITS, valueOf } from './local-limits.ts';
import { MADE } from './made.ts';

const TIMES = { days: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1 };
const SIZES = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, bytes: 1 };
/** A heading, or an entry with its comment. */
const PART = /^ {2}\/\/ ([^\n]+)|^(?: {2}\/\*\*(.*?)\*\/\n)? {2}(\w+):/gms;

export function limitsPage(): string {
  return [
    MADE,
    '',
    '# Limits',
    '',
    'The fixed limits on what the program accepts, stores and waits for. The values come from the source, where you can search for',
    'their names. Limits that you can set are in [custom resources](custom-resources.md) and [commands](commands.md).',
    '',
    "The one that you are most likely to meet is Neon's own: a safekeeper sends at most 1,000 WAL segments (16 GiB) in a pull. A",
    'timeline with more outside remote storage can only be copied by [`restore`](../guides/restore.md). For the number of timelines,',
    'see [operations](../guides/operations.md#many-timelines).',
    ...Object.entries(LOCAL_LIMITS).flatMap(([title, entries]) => [
      ...heading(title),
      ...entries.map(([constant, description]) => row(constant.replace(/^.* /, ''), valueOf(constant), description)),
    ]),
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
    return row(name, value, comment.replaceAll(/\s*\n\s*\*?\s*/g, ' ').trim());
  });
}

function row(name: string, value: number, description: string): string {
  return `| \`${name}\` | ${format(name, value)} | ${description} |`;
}

function format(name: string, value: number): string {
  if (name.endsWith('_SECONDS')) return `${value} s`;
  const units = /Ms($|[A-Z])|_MS($|_)/.test(name) ? TIMES : /Bytes|Size/.test(name) ? SIZES : {};
  const [unit, size] = Object.entries<number>(units).find(
    ([, each]) => value % each === 0 && (each !== TIMES.days || value > each),
  ) ?? ['', 1];
  return `${(value / size).toLocaleString('en-US')} ${unit}`.trim();
}
