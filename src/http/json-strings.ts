const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/**
 * Skips over the strings in JSON that arrives in chunks; strings are most of its bytes. Searching bytes for a quote is
 * safe in UTF-8, where no multi-byte character has ASCII bytes.
 */
export class StringSkipper {
  /**
   * If the last chunk ended inside a string: the offset at which to go on in the next chunk. That is 1 if the chunk
   * ended with an escaping backslash, and 0 otherwise. Undefined outside a string.
   */
  private resumesAt: number | undefined;

  /** Skips the rest of a string that began in an earlier chunk. Returns the offset after it, or 0 if there is none. */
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
