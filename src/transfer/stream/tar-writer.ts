import { assert } from '../../base/assert.ts';
import { BLOCK_BYTES, checksum, FIELDS, MAGIC, paddingOf, REGULAR_FILE } from './tar-header.ts';

/** A regular file with mode 0644. */
export interface TarEntry {
  /** Without directories; at most 100 ASCII characters. */
  readonly name: string;
  /** Less than 8 GiB. */
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

/**
 * Makes the bytes of a tar archive around the content of its files, which the caller sends as it is. Padding comes with
 * the bytes that follow it, so an archive that stops behind its control file does not look complete.
 */
export class TarWriter {
  private paddingBytes = 0;

  /** The header. Exactly `sizeBytes` of content must follow. */
  begin({ name, sizeBytes, modifiedMs }: TarEntry): Buffer {
    assert(name.length <= FIELDS.name.bytes && sizeBytes < 8 ** 11, 'an entry fits a ustar header');
    const bytes = Buffer.alloc(this.paddingBytes + BLOCK_BYTES);
    const header = bytes.subarray(this.paddingBytes);
    this.paddingBytes = paddingOf(sizeBytes);
    header.write(name, FIELDS.name.at, 'latin1');
    header.write(`${octal(0o644, 6)}\0${octal(0, 6)}\0${octal(0, 6)}\0`, FIELDS.modeAndOwners.at, 'latin1');
    header.write(octal(sizeBytes, 11), FIELDS.size.at, 'latin1');
    header.write(octal(modifiedMs / 1000, 11), FIELDS.modified.at, 'latin1');
    header[FIELDS.type.at] = REGULAR_FILE;
    header.write(`${MAGIC}\u000000`, FIELDS.magic.at, 'latin1');
    header.write(`${octal(0, 6)}\0${octal(0, 6)}`, FIELDS.device.at, 'latin1');
    header.write(octal(checksum(header), 6), FIELDS.checksum.at, 'latin1');
    return bytes;
  }

  /** The header and the content of a small file. */
  file(name: string, content: Uint8Array): Buffer {
    return Buffer.concat([this.begin({ name, sizeBytes: content.length, modifiedMs: 0 }), content]);
  }

  /** The end-of-archive marker. */
  finish(): Buffer {
    return Buffer.alloc(this.paddingBytes + 2 * BLOCK_BYTES);
  }
}

/** A time that does not fit becomes the nearest one that does. */
function octal(value: number, digits: number): string {
  const fitting = Math.min(Math.max(0, Math.floor(value)), 8 ** digits - 1);
  return `${fitting.toString(8).padStart(digits, '0')} `;
}
