import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { acquirePidLock, acquireReadLock, findPidLockHolder, PID_FILE_NAME } from '../../src/disk/pid-lock.ts';

async function temporary(): Promise<AsyncDisposable & { path: string }> {
  const path = await mkdtemp(join(tmpdir(), 'pid-lock-'));
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true }) };
}

describe('acquirePidLock', () => {
  test('writes the pid, and keeps a second process out until it is released', async () => {
    await using directory = await temporary();
    {
      await using _lock = await acquirePidLock(directory.path);
      expect(await readFile(join(directory.path, PID_FILE_NAME), 'latin1')).toBe(String(process.pid));
      await expect(acquirePidLock(directory.path)).rejects.toMatchObject({
        reason: 'DataDirectoryLocked',
        message: expect.stringContaining(`in use by process ${process.pid}`) as string,
      });
    }
    await using _again = await acquirePidLock(directory.path);
    expect(await readFile(join(directory.path, PID_FILE_NAME), 'latin1')).toBe(String(process.pid));
  });

  const hasFlock = spawnSync('flock', ['--version']).status === 0;
  if (!hasFlock) console.warn('SKIPPED: flock is not on the PATH, so the lock was not tried against another program');
  test.skipIf(!hasFlock)('excludes and is excluded by another program that uses flock', async () => {
    await using directory = await temporary();
    const path = join(directory.path, PID_FILE_NAME);
    const other = spawn('flock', ['--exclusive', path, '-c', 'echo locked; read line'], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    await once(other.stdout, 'data');
    await expect(acquirePidLock(directory.path)).rejects.toMatchObject({ reason: 'DataDirectoryLocked' });
    other.stdin.end('\n');
    await once(other, 'exit');

    await using _lock = await acquirePidLock(directory.path);
    const refused = spawn('flock', ['--nonblock', '--exclusive', path, 'true'], { stdio: 'ignore' });
    const [code] = (await once(refused, 'exit')) as [number];
    expect(code).toBe(1);
  });

  test('names a problem with the file itself', async () => {
    await using directory = await temporary();
    await mkdir(join(directory.path, PID_FILE_NAME));
    const failure = { reason: 'PidLockFailed', cause: { code: 'EISDIR' } };
    await expect(acquirePidLock(directory.path)).rejects.toMatchObject(failure);
  });

  test('names the file when the disk refuses it', async () => {
    await using directory = await temporary();
    const path = join(directory.path, PID_FILE_NAME);
    await symlink('/dev/full', path);
    await expect(acquirePidLock(directory.path)).rejects.toMatchObject({
      reason: 'DiskFailed',
      message: expect.stringContaining(`${path} cannot be written: E`) as string,
    });
  });

  test('names the data directory that does not exist', async () => {
    await using directory = await temporary();
    const missing = join(directory.path, 'nowhere');
    await expect(acquirePidLock(missing)).rejects.toMatchObject({
      reason: 'DataDirectoryMissing',
      message: expect.stringContaining(missing) as string,
    });
  });
});

test('readers share a lock that keeps others out, and leave the file unchanged', async () => {
  await using directory = await temporary();
  const path = join(directory.path, PID_FILE_NAME);
  {
    await using _first = await acquireReadLock(directory.path);
    // A program that starts meanwhile must find it empty.
    expect(await readFile(path, 'latin1')).toBe('');
  }
  await writeFile(path, '12345');
  {
    await using _first = await acquireReadLock(directory.path);
    await using _second = await acquireReadLock(directory.path);
    expect(await findPidLockHolder(directory.path)).toBe(process.pid);
    await expect(acquirePidLock(directory.path)).rejects.toMatchObject({
      reason: 'DataDirectoryLocked',
      message: expect.stringContaining(`in use by process ${process.pid}`) as string,
    });
    expect(await readFile(path, 'latin1')).toBe('12345');
  }
  await using _lock = await acquirePidLock(directory.path);
  await expect(acquireReadLock(directory.path)).rejects.toMatchObject({ reason: 'DataDirectoryLocked' });
});

test('the holder of the lock is found without taking it', async () => {
  await using directory = await temporary();
  const { path } = directory;
  expect(await findPidLockHolder(path)).toBeUndefined();
  await writeFile(join(path, PID_FILE_NAME), '12345');
  // Left by a process that is gone.
  expect(await findPidLockHolder(path)).toBeUndefined();
  {
    await using _lock = await acquirePidLock(path);
    expect(await findPidLockHolder(path)).toBe(process.pid);
  }
  expect(await findPidLockHolder(path)).toBeUndefined();
});
