import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect } from 'vitest';

// A code block below a line `<!-- sample: NAME -->` belongs to a test. Several pages may show the same sample.

const ROOT = resolve(import.meta.dirname, '../../..');
const SAMPLE = /^(<!-- sample: (\S+) -->\n```\w*\n)([^]*?)^```$/gm;
const PAGES = [
  'README.md',
  ...readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => join('docs', name)),
];

const read = (page: string) => readFileSync(join(ROOT, page), 'utf8');

export function allSamples(): Array<{ readonly page: string; readonly name: string; readonly text: string }> {
  return PAGES.flatMap((page) =>
    [...read(page).matchAll(SAMPLE)].map(([, , name = '', text = '']) => ({ page, name, text })),
  );
}

/** What the pages tell users to write, such as a manifest. */
export function readSample(name: string): string {
  const texts = new Set(samplesNamed(name).map(({ text }) => text));
  if (texts.size > 1) throw new Error(`the pages disagree about the sample ${name}`);
  return [...texts].join('');
}

/** The pages must show this output, except for what `varies` matches, such as durations. `make docs` writes it there. */
export function expectSample(name: string, output: string, varies?: RegExp): void {
  const wanted = `${output.replaceAll(/ +$/gm, '').trimEnd()}\n`;
  const steady = (text: string) => (varies === undefined ? text : text.replaceAll(varies, '…'));
  for (const { page, text } of samplesNamed(name)) {
    if (process.env['WRITE_SAMPLES'] === undefined) {
      expect.soft(steady(text), `the sample ${name} in ${page} is outdated (make docs)`).toBe(steady(wanted));
    } else if (steady(text) !== steady(wanted)) {
      const replace = (block: string, head: string, own: string) => (own === name ? `${head}${wanted}\`\`\`` : block);
      writeFileSync(join(ROOT, page), read(page).replaceAll(SAMPLE, replace));
    }
  }
}

function samplesNamed(name: string) {
  const found = allSamples().filter((sample) => sample.name === name);
  if (found.length === 0) throw new Error(`no page has a code block below <!-- sample: ${name} -->`);
  return found;
}
