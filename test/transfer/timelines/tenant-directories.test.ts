import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { nodeFileSystem } from '../../../src/disk/node-file-system.ts';
import { TenantDirectories } from '../../../src/transfer/timelines/timeline-map.ts';
import { faultyFileSystem, type Operation, systemError } from '../../support/transfer/faulty-file-system.ts';
import { temporaryDirectory } from '../../support/transfer/harness.ts';

test('creates and syncs a directory once, also for simultaneous callers', async () => {
  await using root = await temporaryDirectory();
  const calls: Operation[] = [];
  const directories = new TenantDirectories(faultyFileSystem((operation) => void calls.push(operation)));
  const path = join(root.path, 'tenant');
  const work = async () => {
    expect(calls).toEqual(['makeDirectory', 'syncDirectory']);
    expect(existsSync(path)).toBe(true);
  };
  await Promise.all([directories.within(path, work), directories.within(path, work)]);
  await directories.within(path, work);
});

test('creates a removed directory again', async () => {
  await using root = await temporaryDirectory();
  const directories = new TenantDirectories(nodeFileSystem);
  const path = join(root.path, 'tenant');
  const addTo = (name: string) => directories.within(path, () => nodeFileSystem.makeDirectory(join(path, name)));
  await addTo('first');
  rmSync(path, { recursive: true });
  await addTo('second');
  expect(existsSync(join(path, 'second'))).toBe(true);
});

test('tries again when a directory could not be made durable', async () => {
  await using root = await temporaryDirectory();
  let isBroken = true;
  const files = faultyFileSystem((operation) => {
    if (operation === 'syncDirectory' && isBroken) throw systemError('EIO');
  });
  const directories = new TenantDirectories(files);
  let worked = 0;
  const work = async () => {
    worked++;
  };
  await expect(directories.within(join(root.path, 'tenant'), work)).rejects.toThrow('EIO');
  expect(worked).toBe(0);
  isBroken = false;
  await directories.within(join(root.path, 'tenant'), work);
  expect(worked).toBe(1);
});
