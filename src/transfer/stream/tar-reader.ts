import { limits } from '../../base/limits.ts';
import { invalidSnapshot } from '../transfer-failure.ts';
import { BLOCK_BYTES, checksum, DIRECTORY, FIELDS, MAGIC, paddingOf, REGULAR_FILE } from './tar-header.ts';

const ZERO_BLOCK = Buffer.alloc(BLOCK_BYTES);

/** Header of an entry. Its content must be read to its end before the next header. */
export interface TarMember {
  readonly name: string;
  readonly sizeBytes: number;
}

/** The files of an archive, one after another. */
export interface ArchiveReader {
  /** Undefined at the end. A reader that can reorder files prefers one whose name begins with `wanted`. */
  next(wanted?: string): Promise<TarMember | undefined>;
  /** The next piece of the current file, valid until the next call; undefined at its end. */
  readContent(): Promise<Uint8Array | undefined>;
}

/**
 * Reads the plain form of tar that safekeepers send: regular files with names of at most 100 bytes. Damage and
 * everything else (links, directories, extended headers, prefixes) are refused with a Failure `InvalidSnapshot`.
 * Content is returned in pieces as they arrive, each valid only until the next one. The library tar-stream is not used
 * here, because it needs a copy of each piece (see docs/internals/benchmarks.md).
 */
export class TarReader implements ArchiveReader {
  private readonly source: AsyncIterator<Uint8Array>;
  private chunk: Uint8Array = new Uint8Array(0);
  /** Bytes of the current entry that were not read yet. */
  private contentLeft = 0;
  private paddingLeft = 0;
  private isBegun = false;

  constructor(source: AsyncIterable<Uint8Array>) {
    this.source = source[Symbol.asyncIterator]();
  }

  /**
   * The next entry, or undefined at the end of the source, with or without an end-of-archive marker. An archive that
   * was cut between two entries looks complete: only its content can prove that it is.
   */
  async next(): Promise<TarMember | undefined> {
    if (this.contentLeft > 0) throw invalidSnapshot('an entry was not read to its end');
    await this.skipPadding();
    const header = await this.readBlock();
    if (header === undefined) return undefined;
    if (isZero(header)) {
      await this.skipToEnd();
      return undefined;
    }
    const member = parseHeader(header);
    this.contentLeft = member.sizeBytes;
    this.paddingLeft = paddingOf(member.sizeBytes);
    return member;
  }

  /** The next piece of the current entry's content, or undefined at its end. */
  async readContent(): Promise<Uint8Array | undefined> {
    if (this.contentLeft === 0) return undefined;
    const piece = await this.take(this.contentLeft);
    if (piece === undefined) throw invalidSnapshot('the archive ends inside an entry');
    this.contentLeft -= piece.length;
    return piece;
  }

  private async skipPadding(): Promise<void> {
    while (this.paddingLeft > 0) {
      const piece = await this.take(this.paddingLeft);
      if (piece === undefined) throw invalidSnapshot("the archive ends inside an entry's padding");
      this.paddingLeft -= piece.length;
    }
  }

  /** Only zeros may follow the marker; some writers add them as padding. */
  private async skipToEnd(): Promise<void> {
    let skipped = 0;
    for (let piece = await this.take(Infinity); piece !== undefined; piece = await this.take(Infinity)) {
      skipped += piece.length;
      if (!isZero(piece) || skipped > limits.archiveTrailerBytesMax) {
        throw invalidSnapshot('something follows the end-of-archive marker');
      }
    }
  }

  private async readBlock(): Promise<Buffer | undefined> {
    const pieces: Uint8Array[] = [];
    let missing = BLOCK_BYTES;
    while (missing > 0) {
      const piece = await this.take(missing);
      if (piece === undefined) break;
      pieces.push(Buffer.from(piece));
      missing -= piece.length;
    }
    if (missing === BLOCK_BYTES) return undefined;
    const block = Buffer.concat(pieces);
    const otherFormat = this.isBegun ? undefined : explainOtherFormat(block);
    if (otherFormat !== undefined) throw invalidSnapshot(otherFormat);
    if (missing > 0) throw invalidSnapshot('the archive ends inside a header');
    this.isBegun = true;
    return block;
  }

  /** Returns 1 to `bytesMax` bytes, or undefined at the end of the source. */
  private async take(bytesMax: number): Promise<Uint8Array | undefined> {
    while (this.chunk.length === 0) {
      const step = await this.source.next();
      if (step.done === true) return undefined;
      this.chunk = step.value;
    }
    const piece = this.chunk.subarray(0, Math.min(bytesMax, this.chunk.length));
    this.chunk = this.chunk.subarray(piece.length);
    return piece;
  }
}

/** Given the first block of a file, explains why the file is not a tar archive. Undefined if it may be one. */
export function explainOtherFormat(block: Buffer): string | undefined {
  if (isZero(block) || magicOf(block) === MAGIC) return undefined;
  return explainCompression(block) ?? 'it is not a tar archive: it must be what the command snapshot has written';
}

function magicOf(header: Buffer): string {
  return header.toString('latin1', FIELDS.magic.at, FIELDS.magic.at + MAGIC.length);
}

function parseHeader(header: Buffer): TarMember {
  const stored = parseOctal(header, FIELDS.checksum);
  if (stored !== checksum(header)) throw invalidSnapshot('the checksum of a header is wrong');
  const end = header.subarray(0, FIELDS.name.bytes).indexOf(0);
  const name = header.toString('latin1', 0, end === -1 ? FIELDS.name.bytes : end);
  const shown = JSON.stringify(name);
  if (magicOf(header) !== MAGIC) throw invalidSnapshot(`${shown} has no ustar header`);
  const type = header[FIELDS.type.at];
  if (type !== 0 && type !== REGULAR_FILE) {
    const remedy = type === DIRECTORY ? ': the files of the timeline must be at the top of the archive' : '';
    throw invalidSnapshot(`${shown} is not a regular file${remedy}`);
  }
  const sizeBytes = parseOctal(header, FIELDS.size);
  if (sizeBytes === undefined) throw invalidSnapshot(`the size of ${shown} is not an octal number`);
  return { name, sizeBytes };
}

function parseOctal(
  header: Buffer,
  { at, bytes }: { readonly at: number; readonly bytes: number },
): number | undefined {
  const match = /^ *([0-7]+)[ \0]*$/.exec(header.toString('latin1', at, at + bytes));
  return match?.[1] === undefined ? undefined : Number.parseInt(match[1], 8);
}

function isZero(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const end = Math.min(bytes.length, at + BLOCK_BYTES);
    if (ZERO_BLOCK.compare(bytes, at, end, 0, end - at) !== 0) return false;
  }
  return true;
}

interface Compression {
  readonly name: string;
  /** The first bytes of such files. */
  readonly magic: string;
  /** Command that unpacks a file to standard output. */
  readonly unpack: string;
}

const COMPRESSIONS: readonly Compression[] = [
  { name: 'gzip', magic: '\x1f\x8b', unpack: 'gunzip -c' },
  { name: 'zstd', magic: '\x28\xb5\x2f\xfd', unpack: 'zstd -dc' },
  { name: 'xz', magic: '\xfd7zXZ', unpack: 'xz -dc' },
  { name: 'bzip2', magic: 'BZh', unpack: 'bunzip2 -c' },
  { name: 'lz4', magic: '\x04\x22\x4d\x18', unpack: 'lz4 -dc' },
  { name: 'zip', magic: 'PK\x03\x04', unpack: 'unzip -p' },
];

/** Says how to unpack a compressed file; undefined when its first bytes show no compression. */
function explainCompression(start: Buffer): string | undefined {
  const text = start.toString('latin1', 0, 8);
  const found = COMPRESSIONS.find(({ magic }) => text.startsWith(magic));
  if (found === undefined) return undefined;
  return `it is compressed with ${found.name}: unpack it first, for example with ${found.unpack}`;
}
