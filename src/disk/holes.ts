import koffi from 'koffi';
import type { Extent } from './file-system.ts';

/** Values on Linux; other systems number them differently. */
const SEEK_DATA = 3;
const SEEK_HOLE = 4;

/** Finds the holes of sparse files with lseek(2), SEEK_HOLE and SEEK_DATA, which Node does not offer. */
export class HoleFinder {
  private lseek: ((fd: number, offset: number, whence: number) => number | bigint) | undefined;

  /**
   * The extent of the open file `fd` that contains `position`. If the system cannot report holes, everything counts as
   * data. The same holds if lseek fails; the next read then reports the error. Blocking is harmless here: there are at
   * most two calls of about a microsecond, which only read metadata.
   */
  extentAt(fd: number, position: number): Extent {
    if (process.platform !== 'linux') return { kind: 'Data', end: Infinity };
    this.lseek ??= koffi.load(null).func('int64_t lseek(int fd, int64_t offset, int whence)');
    const hole = Number(this.lseek(fd, position, SEEK_HOLE));
    if (hole !== position) return { kind: 'Data', end: hole > position ? hole : Infinity };
    const data = Number(this.lseek(fd, position, SEEK_DATA));
    if (data > position) return { kind: 'Hole', end: data };
    const isLast = data < 0 && koffi.errno() === koffi.os.errno['ENXIO'];
    return { kind: isLast ? 'Hole' : 'Data', end: Infinity };
  }
}
