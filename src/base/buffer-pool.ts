/**
 * A borrowed buffer, which still holds data of earlier borrowers. Do not touch it after disposing it. A buffer that is
 * never disposed is not reused.
 */
export interface LentBuffer extends Disposable {
  readonly bytes: Buffer;
}

/**
 * Lends buffers of one size, and reuses them. A new buffer for every transfer would cause page faults and full garbage
 * collections, and would hold memory until those collections. `take` never waits. The pool keeps at most `keptMax`
 * unused buffers.
 */
export class BufferPool {
  readonly sizeBytes: number;
  private readonly keptMax: number;
  private readonly allocate: (sizeBytes: number) => Buffer;
  private readonly kept: Buffer[] = [];

  constructor(sizeBytes: number, keptMax: number, allocate = (size: number): Buffer => Buffer.allocUnsafeSlow(size)) {
    this.sizeBytes = sizeBytes;
    this.keptMax = keptMax;
    this.allocate = allocate;
  }

  take(): LentBuffer {
    const bytes = this.kept.pop() ?? this.allocate(this.sizeBytes);
    let isLent = true;
    return {
      bytes,
      [Symbol.dispose]: () => {
        if (isLent && this.kept.length < this.keptMax) this.kept.push(bytes);
        isLent = false;
      },
    };
  }
}
