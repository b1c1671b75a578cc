import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { publicSurface } from './surface.ts';

const RELEASED = join(import.meta.dirname, 'released.txt');

test('everything that was released is still there', async () => {
  const surface = await publicSurface();
  const released = readFileSync(RELEASED, 'utf8').trimEnd().split('\n');
  expect(released.filter((fact) => !surface.includes(fact))).toEqual([]);
  if (process.env['RECORD_SURFACE'] === '1') writeFileSync(RELEASED, `${surface.join('\n')}\n`);
});
