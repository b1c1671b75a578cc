import { constants } from 'node:fs';
import { lstat, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import koffi from 'koffi';
import { errorCode, Failure } from '../base/failure.ts';
import * as descriptor from './descriptor.ts';
import { explainDiskFailures } from './disk-failure.ts';
import { openOwned, readOwnership } from './ownership.ts';

export const PID_FILE_NAME = 'safekeeper.pid';

const LOCK_SH = 1;
const LOCK_EX = 2;
const LOCK_NB = 4;
const PID_BYTES_MAX = 32;
/** A held flock in /proc/locks: process, device, inode. */
const FLOCK_LINE = /^[0-9]+: FLOCK +ADVISORY +(?:READ|WRITE) ([0-9]+) ([0-9a-f]+:[0-9a-f]+):([0-9]+) /gm;

/**
 * Claims a data directory as a safekeeper does: takes an flock on `safekeeper.pid` and writes this process's id into
 * it. Until the guard is disposed no safekeeper starts on the directory, and while one runs this call fails. The file
 * is never removed, because a second process could then create and lock a new file of that name. Throws a Failure
 * `DataDirectoryLocked`, `DataDirectoryMissing`, `PidLockFailed`, `DiskFull` or `DiskFailed`.
 */
export async function acquirePidLock(dataDirectory: string): Promise<AsyncDisposable> {
  let fd: number;
  try {
    fd = await openLocked(dataDirectory, constants.O_RDWR, LOCK_EX);
  } catch (error) {
    if (!(error instanceof Failure) || errorCode(error.cause) !== 'EACCES') throw error;
    // The file belongs to a safekeeper that ran as another user. A read-only descriptor is enough for the lock.
    return guardOf(await openLocked(dataDirectory, constants.O_RDONLY, LOCK_EX));
  }
  try {
    await explainDiskFailures(`${join(dataDirectory, PID_FILE_NAME)} cannot be written`, () => writePid(fd));
  } catch (error) {
    descriptor.close(fd);
    throw error;
  }
  return guardOf(fd);
}

/**
 * Locks out safekeepers like {@link acquirePidLock}, but allows other readers and writes nothing, so it works on a full
 * or read-only disk. Returns undefined for a read-only directory without `safekeeper.pid`, where no safekeeper can run.
 * Throws a Failure `DataDirectoryLocked`, `DataDirectoryMissing` or `PidLockFailed`.
 */
export async function acquireReadLock(dataDirectory: string): Promise<AsyncDisposable | undefined> {
  try {
    // A shared lock, because network file systems require a writable descriptor for an exclusive one.
    return guardOf(await openLocked(dataDirectory, constants.O_RDONLY, LOCK_SH));
  } catch (error) {
    if (error instanceof Failure && errorCode(error.cause) === 'EROFS') return undefined;
    throw error;
  }
}

/**
 * The process that holds the pid lock of a data directory; undefined when none is found. It reads the kernel's list and
 * takes no lock itself. It does not see processes in another PID namespace, such as another container, and works only
 * on Linux.
 */
export async function findPidLockHolder(dataDirectory: string): Promise<number | undefined> {
  const path = join(dataDirectory, PID_FILE_NAME);
  // Read first, so that a lock taken during this call does not count.
  const locks = await readFile('/proc/locks', 'utf8').catch(() => '');
  const status = await lstat(path).catch(() => undefined);
  if (status?.isFile() !== true || status.size > PID_BYTES_MAX) return undefined;
  const owner = await readFile(path, 'latin1').catch(() => '');
  for (const [, pid = '', device, inode] of locks.matchAll(FLOCK_LINE)) {
    if (inode !== String(status.ino)) continue;
    // Overlay and some other file systems report another device for the same file.
    if (device === deviceName(status.dev) || pid === owner) return Number(pid);
  }
  return undefined;
}

/** Major and minor number in hex, as the kernel prints them. */
function deviceName(device: number): string {
  const major = Math.floor(device / 256) % 4096;
  const minor = (device % 256) + Math.floor(device / 2 ** 20) * 256;
  return [major, minor].map((number) => number.toString(16).padStart(2, '0')).join(':');
}

async function openLocked(dataDirectory: string, access: number, lock: number): Promise<number> {
  const fd = await openPidFile(dataDirectory, access);
  try {
    if (flock()(fd, lock | LOCK_NB) !== 0) await explainLock(koffi.errno(), dataDirectory);
    return fd;
  } catch (error) {
    descriptor.close(fd);
    throw error;
  }
}

async function openPidFile(dataDirectory: string, access: number): Promise<number> {
  try {
    const ownership = await readOwnership(dataDirectory);
    return await openOwned(join(dataDirectory, PID_FILE_NAME), access | constants.O_CREAT, ownership);
  } catch (cause) {
    if (errorCode(cause) === 'ENOENT')
      throw new Failure('DataDirectoryMissing', `the data directory ${dataDirectory} must exist`, {
        retry: 'after-change',
        cause,
      });
    throw new Failure('PidLockFailed', 'the data directory cannot be locked', { retry: 'after-change', cause });
  }
}

async function writePid(fd: number): Promise<void> {
  await descriptor.truncate(fd, 0);
  await descriptor.writev(fd, [Buffer.from(String(process.pid))], 0);
  await descriptor.sync(fd);
}

/** A guard that releases the lock by closing `fd`. The kernel also releases the lock when the process dies. */
function guardOf(fd: number): AsyncDisposable {
  let isOpen = true;
  return {
    [Symbol.asyncDispose]: async () => {
      if (isOpen) descriptor.close(fd);
      isOpen = false;
    },
  };
}

async function explainLock(number: number, dataDirectory: string): Promise<never> {
  if (number !== koffi.os.errno['EWOULDBLOCK'] && number !== koffi.os.errno['EAGAIN']) {
    throw new Failure('PidLockFailed', `cannot lock ${PID_FILE_NAME} in ${dataDirectory}: errno ${number}`);
  }
  // The pid in the file may be stale: a process with a read lock does not overwrite the last safekeeper's pid.
  const pid = await findPidLockHolder(dataDirectory);
  const who = pid === undefined ? 'another process' : `process ${pid}`;
  throw new Failure('DataDirectoryLocked', `${dataDirectory} is in use by ${who}: ${PID_FILE_NAME} is already locked`, {
    retry: 'after-change',
  });
}

/** flock(2) of the C library, which Node does not offer. */
function flock(): (fd: number, operation: number) => number {
  const call = koffi.load(null).func('int flock(int fd, int operation)');
  return (fd, operation) => Number(call(fd, operation));
}
