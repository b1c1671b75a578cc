import { readdir, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { pages } from '../../scripts/docs/pages.ts';
import { allSamples } from '../support/docs/samples.ts';

const DOCS = resolve(import.meta.dirname, '../../docs');

test('the pages made from the code are up to date (make docs)', async () => {
  for (const [name, text] of Object.entries(await pages())) {
    expect(await readFile(join(DOCS, name), 'utf8'), name).toBe(text);
  }
});

test('every sample in a page belongs to a test', async () => {
  const names = (await readdir(resolve(DOCS, '../test'), { recursive: true })).filter((name) =>
    name.endsWith('samples.test.ts'),
  );
  const tests = (await Promise.all(names.map((name) => readFile(resolve(DOCS, '../test', name), 'utf8')))).join('');
  expect(allSamples().length).toBeGreaterThan(20);
  expect(allSamples().filter(({ name }) => !tests.includes(`'${name}'`))).toEqual([]);
});

test('the index leads to every page', async () => {
  const index = await readFile(join(DOCS, 'README.md'), 'utf8');
  const names = (await readdir(DOCS, { recursive: true })).filter((name) => /\/.*\.md$/.test(name));
  expect(names.filter((name) => !index.includes(`](${name})`))).toEqual([]);
});
