import { execFileSync } from 'node:child_process';
import { createWriteStream, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { readTexts } from '../../src/disk/read-texts.ts';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'texts-'));
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

test('reads a file as one text', async () => {
  writeFileSync(join(directory, 'a'), 'é');
  expect(await readTexts(join(directory, 'a'))).toEqual(['é']);
});

test('reads the files of a directory by name, for example a mounted Kubernetes Secret', async () => {
  mkdirSync(join(directory, '..2026'));
  writeFileSync(join(directory, '..2026', 'b.pem'), 'b');
  writeFileSync(join(directory, '..2026', 'a.pem'), 'a');
  symlinkSync('..2026', join(directory, '..data'));
  for (const name of ['b.pem', 'a.pem']) symlinkSync(join('..data', name), join(directory, name));
  expect(await readTexts(directory)).toEqual(['a', 'b']);
});

test('throws for a missing path and beyond its bounds', async () => {
  await expect(readTexts(join(directory, 'none'))).rejects.toMatchObject({ code: 'ENOENT' });
  writeFileSync(join(directory, 'large'), Buffer.alloc(limits.credentialFileBytesMax + 1));
  await expect(readTexts(join(directory, 'large'))).rejects.toMatchObject({ reason: 'CredentialFileInvalid' });
  mkdirSync(join(directory, 'many'));
  for (let index = 0; index <= limits.credentialFilesMax; index++)
    writeFileSync(join(directory, 'many', `${index}`), '');
  await expect(readTexts(join(directory, 'many'))).rejects.toMatchObject({ reason: 'CredentialFileInvalid' });
});

test('a pipe keeps its text when it is read again', async () => {
  const pipe = join(directory, 'pipe');
  execFileSync('mkfifo', [pipe]);
  createWriteStream(pipe).end('token');
  expect([await readTexts(pipe), await readTexts(pipe)]).toEqual([['token'], ['token']]);
});
