import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { nodeFileSystem } from '../../../src/disk/node-file-system.ts';
import { parseSafekeeperId } from '../../../src/domain/ids.ts';
import { claimDataDirectory, readSafekeeperId } from '../../../src/transfer/timelines/safekeeper-identity.ts';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'identity-'));
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

function read(configured?: bigint) {
  return readSafekeeperId(
    nodeFileSystem,
    directory,
    configured === undefined ? undefined : parseSafekeeperId(configured),
  );
}

test('writes a given id when the directory is claimed, so that the next start needs none', async () => {
  const id = await read(3n);
  expect(id).toBe(3n);
  expect(readdirSync(directory)).toEqual([]);
  await claimDataDirectory(nodeFileSystem, directory, id);
  expect(readFileSync(join(directory, 'safekeeper.id'), 'latin1')).toBe('3');
  expect(await read()).toBe(3n);
});

test('refuses a directory without an id when none is given', async () => {
  await expect(read()).rejects.toMatchObject({ reason: 'SafekeeperIdMissing' });
});

test('refuses the directory of another safekeeper', async () => {
  writeFileSync(join(directory, 'safekeeper.id'), '7');
  await expect(read(3n)).rejects.toMatchObject({ reason: 'SafekeeperIdConflict' });
  expect(readFileSync(join(directory, 'safekeeper.id'), 'latin1')).toBe('7');
});

test.each(['', '3\n', ' 3', '-3', '3x', '18446744073709551616'])('%j is not an id', async (content) => {
  writeFileSync(join(directory, 'safekeeper.id'), content);
  await expect(read(3n)).rejects.toMatchObject({ reason: 'SafekeeperIdInvalid' });
});

test('accepts the greatest id', async () => {
  writeFileSync(join(directory, 'safekeeper.id'), '18446744073709551615');
  expect(await read()).toBe(2n ** 64n - 1n);
});
