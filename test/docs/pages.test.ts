import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { pages } from '../../scripts/docs/pages.ts';

const DOCS = resolve(import.meta.dirname, '../../docs');

test('the pages made from the code are up to date (make docs)', async () => {
  for (const [name, text] of Object.entries(await pages())) {
    expect(await readFile(join(DOCS, name), 'utf8'), name).toBe(text);
  }
});
