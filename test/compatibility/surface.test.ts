import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { version } from '../../package.json';
import { isRelease, releases } from './releases.ts';
import { publicSurface } from './surface.ts';

const RELEASED = join(import.meta.dirname, 'released.txt');
const recorded = () => readFileSync(RELEASED, 'utf8').trimEnd().split('\n');

test('everything that was released is still there, and every release is recorded', async () => {
  const surface = await publicSurface();
  expect(recorded().filter((fact) => !surface.includes(fact))).toEqual([]);
  if (process.env['RECORD_SURFACE'] === '1') writeFileSync(RELEASED, `${surface.join('\n')}\n`);

  const released = new Set(recorded());
  const due = isRelease() ? surface : surface.filter((fact) => fact.startsWith('release '));
  expect(
    due.filter((fact) => !released.has(fact)),
    'run RECORD_SURFACE=1 make test FILE=test/compatibility at the commit of the release',
  ).toEqual([]);
});

test('only the commit of a release calls itself by that version', () => {
  const versions = releases().map((release) => release.version);
  expect(versions.indexOf(version), 'the version in package.json, among those of the changelog').toBe(
    isRelease() ? 0 : -1,
  );
});
