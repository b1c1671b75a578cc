import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { pages } from './pages.ts';

const DOCS = resolve(import.meta.dirname, '../../docs');
for (const [name, text] of Object.entries(await pages())) await writeFile(join(DOCS, name), text);
