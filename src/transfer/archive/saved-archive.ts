import { posix } from 'node:path';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header } from 'tar-stream';
import { describeError } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { BLOCK_BYTES } from '../stream/tar-header.ts';
import { type ArchiveReader, explainOtherFormat, type TarMember } from '../stream/tar-reader.ts';
import { invalidSnapshot } from '../transfer-failure.ts';

/** Names of the metadata files that macOS adds to a directory and to an archive of it. */
const FINDER_FILE = /^\._|^\.DS_Store$/;
const PIECE_BYTES = 1024 * 1024;

/**
 * Reads an archive that any tar may have packed: ustar, GNU or pax, with the files at the top or in one directory.
 * Names come without that directory. Throws a Failure `InvalidSnapshot`, or the error of the source.
 */
export class SavedArchive implements ArchiveReader, Disposable {
  private readonly parser = extract();
  private readonly entries = this.parser[Symbol.asyncIterator]();
  private content: AsyncIterator<unknown> | undefined;
  private directory: string | undefined;
  private sourceFailure: { readonly error: unknown } | undefined;
  /**
   * Bytes received since content was last read. They need a limit, because the parser would skip any amount of padding
   * and headers.
   */
  private overheadBytes = 0;

  constructor(source: AsyncIterable<Uint8Array>) {
    // A failure can be ignored here, because the next read from the archive throws it.
    pipeline(this.copies(source), this.parser as unknown as Writable).catch(() => undefined);
  }

  async next(): Promise<TarMember | undefined> {
    for (;;) {
      const entry = await this.step(this.entries);
      if (entry === undefined) return undefined;
      if (entry.header.type === 'directory' || FINDER_FILE.test(posix.basename(entry.header.name))) {
        entry.resume();
      } else {
        this.content = entry[Symbol.asyncIterator]();
        return this.memberOf(entry.header);
      }
    }
  }

  async readContent(): Promise<Uint8Array | undefined> {
    this.overheadBytes = 0;
    return this.content === undefined ? undefined : ((await this.step(this.content)) as Uint8Array | undefined);
  }

  [Symbol.dispose](): void {
    this.parser.destroy();
  }

  private memberOf({ name, type, size }: Header): TarMember {
    const shown = JSON.stringify(name);
    if (type !== 'file' || name.includes('GNUSparseFile')) {
      throw invalidSnapshot(`${shown} is not a regular file: pack the archive without links and without --sparse`);
    }
    const { dir, base } = posix.parse(posix.normalize(name));
    this.directory ??= dir;
    if (dir !== this.directory) throw invalidSnapshot(`${shown} is in another directory than the files before it`);
    return { name: base, sizeBytes: size };
  }

  private async step<Item>(items: AsyncIterator<Item>): Promise<Item | undefined> {
    try {
      const step = await items.next();
      if (this.sourceFailure === undefined) return step.done === true ? undefined : step.value;
    } catch (error) {
      const problem = describeError(error).replace('Unexpected end of data', 'the archive ends inside an entry');
      if (this.sourceFailure === undefined) throw invalidSnapshot(problem);
    }
    throw this.sourceFailure.error;
  }

  /** Yields copies of the source's chunks, because the parser keeps chunks while the source may reuse their buffers. */
  private async *copies(source: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
    let start = Buffer.alloc(0);
    try {
      for await (const chunk of source) {
        if (start.length < BLOCK_BYTES) {
          start = Buffer.concat([start, chunk.subarray(0, BLOCK_BYTES - start.length)]);
          if (start.length === BLOCK_BYTES) requireTar(start);
        }
        for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
          const piece = Buffer.from(chunk.subarray(at, at + PIECE_BYTES));
          this.overheadBytes += piece.length;
          if (this.overheadBytes > limits.archiveOverheadBytesMax) throw invalidSnapshot('it has too much padding');
          yield piece;
        }
      }
      requireTar(start);
    } catch (error) {
      this.sourceFailure = { error };
      throw error;
    }
  }
}

function requireTar(start: Buffer): void {
  const otherFormat = explainOtherFormat(start);
  if (otherFormat !== undefined) throw invalidSnapshot(otherFormat);
}
