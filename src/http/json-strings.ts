const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Skips the strings of arriving JSON, which are most of its bytes. In UTF-8 no part of another character is a quote. */
export class StringSkipper {
  /** Where the next chunk continues a string: at 1 after a backslash. Undefined outside of strings. */
  private resumesAt: number | undefined;

  /** Position of the first byte that does not belong to a string of earlier chunks. */
  resume(chunk: Buffer): number {
    const { resumesAt } = this;
    this.resumesAt = undefined;
    return resumesAt === undefined ? 0 : this.skip(chunk, resumesAt) + 1;
  }

  /** Position of the closing quote, or the chunk's length. `from` is inside the string. */
  skip(chunk: Buffer, from: number): number {
    const { length } = chunk;
    let at = from;
    for (; at < length; at++) {
      const byte = chunk[at];
      if (byte === QUOTE) return at;
      if (byte === BACKSLASH) at++;
    }
    this.resumesAt = at - length;
    return length;
  }
}
