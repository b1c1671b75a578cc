import { mkdir, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { nodeFileSystem } from '../../../src/disk/node-file-system.ts';
import type { FileSystem } from '../../../src/disk/file-system.ts';
import { openArchiveFile, writeArchiveFile } from '../../../src/transfer/archive/archive-file.ts';
import { TransferMemory } from '../../../src/transfer/transfer-memory.ts';
import { faultyFileSystem, type Operation, systemError } from '../../support/transfer/faulty-file-system.ts';
import { collect } from '../../support/transfer/donor.ts';
import { temporaryDirectory } from '../../support/transfer/harness.ts';

const MIB = 1024 * 1024;
/** Bytes, zeros, bytes, zeros: the pattern of an idle timeline's archive. */
const CONTENT = Buffer.concat([
  Buffer.alloc(700_001, 'WAL'),
  Buffer.alloc(4 * MIB),
  Buffer.alloc(513, 'x'),
  Buffer.alloc(3 * MIB + 7),
]);

function write(
  path: string,
  content: Uint8Array,
  { files = nodeFileSystem, replace = false, problem }: { files?: FileSystem; replace?: boolean; problem?: Error } = {},
): Promise<string> {
  return writeArchiveFile(
    path,
    { files, memory: new TransferMemory(), random: () => 'r4nd0m', replace },
    async (sink) => {
      for (let at = 0; at < content.length; at += 300_007) await sink.write(content.subarray(at, at + 300_007));
      if (problem !== undefined) throw problem;
      return 'written';
    },
  );
}

test('writes the content byte for byte, zeros as holes, and reads it back', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'a.tar');
  expect(await write(path, CONTENT)).toBe('written');
  expect((await readFile(path)).equals(CONTENT)).toBe(true);
  expect((await stat(path)).blocks * 512).toBeLessThan(2 * MIB);
  expect(await readdir(directory.path)).toEqual(['a.tar']);

  const { body, sizeBytes } = await openArchiveFile(nodeFileSystem, path, new TransferMemory());
  expect(sizeBytes).toBe(CONTENT.length);
  expect((await collect(body)).bytes.equals(CONTENT)).toBe(true);
});

test('renames the file last, when content and checks are done and everything is durable', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'a.tar');
  const calls: string[] = [];
  const files = faultyFileSystem((operation, on) => {
    if (['sync', 'rename', 'syncDirectory'].includes(operation)) calls.push(`${operation} ${on}`);
  });
  await write(path, CONTENT, { files });
  const partial = join(directory.path, '.a.tar.r4nd0m.partial');
  expect(calls).toEqual([`sync ${partial}`, `rename ${path}`, `syncDirectory ${directory.path}`]);
});

test('leaves nothing behind when a step fails, and keeps an existing file', async () => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'a.tar');
  await writeFile(path, 'before');
  const writing = write(path, CONTENT, { replace: true, problem: new Error('the last check fails') });
  await expect(writing).rejects.toThrow('the last check fails');
  expect(await readdir(directory.path)).toEqual(['a.tar']);
  expect(await readFile(path, 'utf8')).toBe('before');
});

describe('an existing target', () => {
  test('is replaced only on request', async () => {
    await using directory = await temporaryDirectory();
    const path = join(directory.path, 'a.tar');
    await writeFile(path, 'before');
    await expect(write(path, CONTENT)).rejects.toMatchObject({
      reason: 'PathExists',
      message: expect.stringContaining('--force'),
    });
    expect(await readFile(path, 'utf8')).toBe('before');
    await write(path, CONTENT, { replace: true });
    expect((await readFile(path)).equals(CONTENT)).toBe(true);
  });

  test('is not replaced when it appeared during the write', async () => {
    await using directory = await temporaryDirectory();
    const path = join(directory.path, 'a.tar');
    const files = faultyFileSystem(async (operation) => {
      if (operation === 'sync') await writeFile(path, 'of somebody else');
    });
    await expect(write(path, CONTENT, { files })).rejects.toMatchObject({ reason: 'PathExists' });
    expect(await readdir(directory.path)).toEqual(['a.tar']);
    expect(await readFile(path, 'utf8')).toBe('of somebody else');
  });

  test('is never replaced when it is not a regular file', async () => {
    await using directory = await temporaryDirectory();
    const [link, folder] = [join(directory.path, 'link'), join(directory.path, 'folder')];
    await symlink('/dev/null', link);
    await mkdir(folder);
    for (const path of [link, folder]) {
      await expect(write(path, CONTENT, { replace: true })).rejects.toMatchObject({
        message: expect.stringContaining('not a regular file'),
      });
    }
  });
});

test('names a directory that does not exist', async () => {
  await expect(write('/nowhere/at/all/a.tar', CONTENT)).rejects.toMatchObject({
    reason: 'DirectoryMissing',
    message: 'there is no directory /nowhere/at/all',
  });
});

test.each<[Operation, RegExp]>([
  ['open', /partial$/],
  ['writev', /partial$/],
  ['truncate', /partial$/],
  ['sync', /partial$/],
  ['rename', /a\.tar$/],
  ['syncDirectory', /./],
])('a disk that is full at %s is said so, and no partial file is left', async (operation, on) => {
  await using directory = await temporaryDirectory();
  const path = join(directory.path, 'a.tar');
  const files = faultyFileSystem((called, onPath) => {
    if (called === operation && on.test(onPath)) throw systemError('ENOSPC');
  });
  await expect(write(path, CONTENT, { files })).rejects.toMatchObject({
    reason: 'DiskFull',
    message: expect.stringContaining(`${path} cannot be written`) as string,
  });
  expect((await readdir(directory.path)).filter((name) => name.endsWith('.partial'))).toEqual([]);
});

describe('an unreadable archive', () => {
  test('is refused with what it is instead', async () => {
    await using directory = await temporaryDirectory();
    const open = (path: string) => openArchiveFile(nodeFileSystem, path, new TransferMemory());
    await expect(open(join(directory.path, 'none'))).rejects.toMatchObject({
      reason: 'ArchiveUnreadable',
      message: expect.stringContaining('there is no such file') as string,
    });
    await expect(open(directory.path)).rejects.toMatchObject({
      message: expect.stringContaining('not a regular file') as string,
    });
  });

  test('is closed when the reader stops early', async () => {
    await using directory = await temporaryDirectory();
    const path = join(directory.path, 'a.tar');
    await write(path, CONTENT);
    const calls: string[] = [];
    const files = faultyFileSystem((operation) => void calls.push(operation));
    const { body } = await openArchiveFile(files, path, new TransferMemory());
    const pieces = body[Symbol.asyncIterator]();
    await pieces.next();
    expect(calls).not.toContain('close');
    body.destroy();
    await expect.poll(() => calls.at(-1)).toBe('close');
    expect(await pieces.next()).toEqual({ done: true, value: undefined });
  });

  test('reports an error in the middle of the file', async () => {
    await using directory = await temporaryDirectory();
    const path = join(directory.path, 'a.tar');
    await write(path, CONTENT);
    let reads = 0;
    const files = faultyFileSystem((operation) => {
      if (operation === 'readAt' && ++reads > 1) throw systemError('EIO');
    });
    const { error } = await collect((await openArchiveFile(files, path, new TransferMemory())).body);
    expect(error).toMatchObject({ reason: 'ArchiveUnreadable', message: `${path} cannot be read: EIO: injected` });
  });
});
