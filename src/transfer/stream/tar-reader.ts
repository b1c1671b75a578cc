import { limits } from '../../base/limits.ts';
import { invalidSnapshot } from '../transfer-failure.ts';
import { explainCompression } from './compression.ts';

export const BLOCK_BYTES = 512;
const NAME_BYTES = 100;
const TYPE_AT = 156;
const MAGIC_AT = 257;
const MAGIC = 'ustar';
const DIRECTORY = 0x35;
const CHECKSUM_AT = 148;
const CHECKSUM_BYTES = 8;
const SIZE_AT = 124;
const SIZE_BYTES = 12;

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
 * Content is returned in pieces as they arrive, each valid only until the next one. tar-stream needs a copy of each
 * (docs/internals/benchmarks.md).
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
    this.paddingLeft = (BLOCK_BYTES - (member.sizeBytes % BLOCK_BYTES)) % BLOCK_BYTES;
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

  /** Only zeros may follow the marker; some writers add them to fill a record. */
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

/** Of the first block of a file that is no archive: what it is instead. */
export function explainOtherFormat(block: Buffer): string | undefined {
  if (isZero(block) || magicOf(block) === MAGIC) return undefined;
  return explainCompression(block) ?? 'it is not a tar archive: it must be what the command snapshot has written';
}

function magicOf(header: Buffer): string {
  return header.toString('latin1', MAGIC_AT, MAGIC_AT + MAGIC.length);
}

function parseHeader(header: Buffer): TarMember {
  const stored = parseOctal(header.subarray(CHECKSUM_AT, CHECKSUM_AT + CHECKSUM_BYTES));
  if (stored !== checksum(header)) throw invalidSnapshot('the checksum of a header is wrong');
  const end = header.subarray(0, NAME_BYTES).indexOf(0);
  const name = header.toString('latin1', 0, end === -1 ? NAME_BYTES : end);
  const shown = JSON.stringify(name);
  if (magicOf(header) !== MAGIC) throw invalidSnapshot(`${shown} has no ustar header`);
  const type = header[TYPE_AT];
  if (type !== 0 && type !== 0x30) {
    const remedy = type === DIRECTORY ? ': the files of the timeline must be at the top of the archive' : '';
    throw invalidSnapshot(`${shown} is not a regular file${remedy}`);
  }
  const sizeBytes = parseOctal(header.subarray(SIZE_AT, SIZE_AT + SIZE_BYTES));
  if (sizeBytes === undefined) throw invalidSnapshot(`the size of ${shown} is not an octal number`);
  return { name, sizeBytes };
}

/** Sum of all bytes, with the checksum field counted as spaces. */
function checksum(header: Buffer): number {
  let sum = CHECKSUM_BYTES * 0x20;
  for (const [at, byte] of header.entries()) {
    if (at < CHECKSUM_AT || at >= CHECKSUM_AT + CHECKSUM_BYTES) sum += byte;
  }
  return sum;
}

function parseOctal(field: Buffer): number | undefined {
  const match = /^ *([0-7]+)[ \0]*$/.exec(field.toString('latin1'));
  return match?.[1] === undefined ? undefined : Number.parseInt(match[1], 8);
}

function isZero(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte === 0);
}
