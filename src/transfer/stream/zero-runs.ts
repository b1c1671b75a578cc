import { Failure } from '../../base/failure.ts';
import type { SnapshotBody } from './watched-body.ts';

/**
 * The content coding of snapshots between two agents: the unused rest of a segment, which is most of an idle timeline,
 * shrinks to eight bytes. The recipient offers it in `accept-encoding`, the donor confirms it in `content-encoding`;
 * safekeepers know neither. The body is a sequence of entries. Each begins with a little-endian u32: a value n from 1
 * to 2^31 − 1 is followed by n literal bytes; a value of 2^31 + n stands for n bytes of zero.
 */
export const ZERO_RUNS = 'x-zero-runs';

const RUN = 2 ** 31;
const HEADER_BYTES = 4;
/**
 * The encoder looks for zeros in blocks of this size. For a block of other data, the comparison ends after a few bytes.
 */
const BLOCK_BYTES = 16 * 1024;
/**
 * Literals up to this size are copied into one buffer with their header, which costs less than a second socket write.
 */
const JOINED_BYTES_MAX = 32 * 1024;

/**
 * Encodes blocks of zeros as runs. `zeros` must be at least one block long. Pieces that are slices of it are known to
 * be zero, and are not compared.
 *
 * The source may overwrite piece n once piece n + 2 is requested, as it may without this coding. So every piece must
 * produce output: only the reader's next request shows that it is done with the previous piece. Slices of `zeros` need
 * not produce output, because they are never overwritten.
 */
export async function* encodeZeroRuns(
  pieces: AsyncIterable<Uint8Array>,
  zeros: Buffer,
): AsyncGenerator<Uint8Array, void, undefined> {
  let run = 0;
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length;) {
      const end = endOfBlocks(piece, at, zeros);
      if (isZero(piece, at, Math.min(end, at + BLOCK_BYTES), zeros) && run + end - at < RUN) {
        run += end - at;
      } else {
        const parts = [headerOf(run, end - at), piece.subarray(at, end)];
        if (end - at <= JOINED_BYTES_MAX) yield Buffer.concat(parts);
        else yield* parts;
        run = 0;
      }
      at = end;
    }
    if (run > 0 && piece.buffer !== zeros.buffer) {
      yield headerOf(run, 0);
      run = 0;
    }
  }
  if (run > 0) yield headerOf(run, 0);
}

/** Returns the end of the run of blocks from `at` on that are like the first one: all zero, or all with other data. */
function endOfBlocks(piece: Uint8Array, at: number, zeros: Buffer): number {
  if (piece.buffer === zeros.buffer) return piece.length;
  const blockEnd = (start: number) => Math.min(piece.length, start + BLOCK_BYTES);
  let end = blockEnd(at);
  const first = isZero(piece, at, end, zeros);
  while (end < piece.length && isZero(piece, end, blockEnd(end), zeros) === first) end = blockEnd(end);
  return end;
}

/** Whether the bytes from `from` to `to` are all zero. The range must not be longer than one block. */
function isZero(piece: Uint8Array, from: number, to: number, zeros: Buffer): boolean {
  return piece.buffer === zeros.buffer || zeros.compare(piece, from, to, 0, to - from) === 0;
}

function headerOf(run: number, literal: number): Uint8Array {
  const header = Buffer.allocUnsafe((run > 0 ? HEADER_BYTES : 0) + (literal > 0 ? HEADER_BYTES : 0));
  if (run > 0) header.writeUInt32LE(RUN + run, 0);
  if (literal > 0) header.writeUInt32LE(literal, header.length - HEADER_BYTES);
  return header;
}

/** Like {@link ZeroRunDecoder}, as a body. */
export function decodeZeroRuns(body: SnapshotBody, zeros: Uint8Array): SnapshotBody {
  const decoder = new ZeroRunDecoder(body, zeros);
  return { [Symbol.asyncIterator]: () => decoder, destroy: (error) => body.destroy(error) };
}

/**
 * Decodes a body; runs are returned as parts of `zeros`. Throws a Failure `InvalidSnapshot` for a body that ends within
 * an entry, or an entry of length 0. A piece is valid until the next one is requested.
 */
export class ZeroRunDecoder implements AsyncIterableIterator<Uint8Array> {
  private readonly body: AsyncIterator<Uint8Array>;
  private readonly zeros: Uint8Array;
  private chunk: Uint8Array = new Uint8Array(0);
  /** Literal bytes of the current entry that were not read yet. */
  private literalLeft = 0;
  private runLeft = 0;
  private header = 0;
  private headerBytes = 0;

  constructor(body: AsyncIterable<Uint8Array>, zeros: Uint8Array) {
    this.body = body[Symbol.asyncIterator]();
    this.zeros = zeros;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Uint8Array, void>> {
    for (;;) {
      if (this.runLeft > 0) {
        const value = this.zeros.subarray(0, this.runLeft);
        this.runLeft -= value.length;
        return { done: false, value };
      }
      if (this.chunk.length === 0) {
        const step = await this.body.next();
        if (step.done === true) return this.finish();
        this.chunk = step.value;
      } else if (this.literalLeft > 0) {
        const value = this.chunk.subarray(0, this.literalLeft);
        this.chunk = this.chunk.subarray(value.length);
        this.literalLeft -= value.length;
        return { done: false, value };
      } else {
        this.takeHeader();
      }
    }
  }

  async return(): Promise<IteratorResult<Uint8Array, void>> {
    await this.body.return?.();
    return { done: true, value: undefined };
  }

  private takeHeader(): void {
    const bytes = this.chunk.subarray(0, HEADER_BYTES - this.headerBytes);
    this.chunk = this.chunk.subarray(bytes.length);
    for (const byte of bytes) this.header += byte * 2 ** (8 * this.headerBytes++);
    if (this.headerBytes < HEADER_BYTES) return;
    if (this.header >= RUN) this.runLeft = this.header - RUN;
    else this.literalLeft = this.header;
    if (this.runLeft + this.literalLeft === 0) throw broken('an entry has no length');
    this.header = 0;
    this.headerBytes = 0;
  }

  private finish(): IteratorResult<Uint8Array, void> {
    if (this.literalLeft > 0 || this.headerBytes > 0) throw broken('it ends within an entry');
    return { done: true, value: undefined };
  }
}

function broken(problem: string): Failure {
  return new Failure('InvalidSnapshot', `the snapshot is refused: its encoding is invalid, ${problem}`);
}
