import * as fs from 'node:fs';
import { promisify } from 'node:util';

// Calls on file descriptors. The handles of `node:fs/promises` take more CPU time than most of the calls themselves,
// and a pull makes dozens of calls on small files. `fstat` only reads the kernel's memory, so it runs synchronously:
// that takes a microsecond instead of fifty. Calls that look up a name may wait for the disk, so they run in Node's
// thread pool.

export const open: (path: string, flags: number, mode?: number) => Promise<number> = promisify(fs.open);
export const sync: (fd: number) => Promise<void> = promisify(fs.fsync);
export const datasync: (fd: number) => Promise<void> = promisify(fs.fdatasync);
export const truncate: (fd: number, sizeBytes: number) => Promise<void> = promisify(fs.ftruncate);
export const chmod: (fd: number, mode: number) => Promise<void> = promisify(fs.fchmod);
export const chown: (fd: number, uid: number, gid: number) => Promise<void> = promisify(fs.fchown);
export const status: (fd: number) => fs.Stats = fs.fstatSync;

/** Returns the number of bytes read; 0 at the end of the file. */
export function read(fd: number, buffer: Uint8Array, position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.read(fd, buffer, 0, buffer.length, position, (error, count) =>
      error === null ? resolve(count) : reject(error),
    );
  });
}

/** Returns the number of bytes written. */
export function writev(fd: number, buffers: readonly Uint8Array[], position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.writev(fd, buffers, position, (error, count) => (error === null ? resolve(count) : reject(error)));
  });
}

/**
 * Closes a descriptor. The call is synchronous, because the data was synced before and closing does not wait for the
 * disk. No other call on the descriptor may still be running, because the next file that is opened gets the same
 * number.
 */
export const close: (fd: number) => void = fs.closeSync;
