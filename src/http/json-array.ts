import { describeError, Failure } from '../base/failure.ts';
import { parseJson } from '../base/json.ts';
import { StringSkipper } from './json-strings.ts';

const [QUOTE, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('",[]{}');

/** White space of JSON. */
const BLANK = /^[ \t\n\r]*$/;

/**
 * Parses a JSON array while it arrives, and yields its items in batches, so that the whole text is never in memory.
 * Numbers beyond 2^53 are rounded, unless `parse` preserves them. Throws a Failure `InvalidJson` if the text is not an
 * array, and `BodyTooLarge` if an item is longer than `itemBytesMax`. Some items may have been yielded before such a
 * failure.
 */
export async function* readJsonArray(
  body: AsyncIterable<Buffer>,
  itemBytesMax: number,
  parse: (text: string) => unknown = parseJson,
): AsyncGenerator<unknown[]> {
  const scanner = new ArrayScanner();
  /** Bytes after the last comma between two items. */
  let rest: Buffer[] = [];
  let restBytes = 0;
  let batchCount = 0;
  for await (const chunk of body) {
    const cut = scanner.scan(chunk);
    if (cut === undefined) {
      rest.push(chunk);
      restBytes += chunk.length;
    } else {
      rest.push(chunk.subarray(0, cut));
      yield parseItems(Buffer.concat(rest), parse, batchCount++ === 0);
      rest = [chunk.subarray(cut + 1)];
      restBytes = chunk.length - cut - 1;
    }
    // Limit the size of an unfinished item. The current chunk is already in memory, so its size is allowed on top.
    if (rest.length > 1 && restBytes > itemBytesMax + chunk.length) {
      throw new Failure('BodyTooLarge', `an item of the list is longer than ${itemBytesMax} bytes`);
    }
  }
  const text = Buffer.concat(rest).toString('utf8');
  const end = text.lastIndexOf(']');
  if (!scanner.isWhole || end < 0 || !BLANK.test(text.slice(end + 1))) throw invalid('it does not end as a list');
  const last = Buffer.from(text.slice(0, end + 1));
  if (batchCount === 0) yield parseArray(last.toString('utf8'), parse);
  else yield parseItems(last.subarray(0, -1), parse, false, true);
}

/** Tracks the nesting of JSON byte by byte. That is safe in UTF-8, where no multi-byte character has ASCII bytes. */
class ArrayScanner {
  private depth = 0;
  private readonly strings = new StringSkipper();
  private hasEnded = false;

  /** Whether the array has been closed. */
  get isWhole(): boolean {
    return this.hasEnded;
  }

  /** Position of the last comma between two items, if there is one. Throws when the text is not an array. */
  scan(chunk: Buffer): number | undefined {
    let cut: number | undefined;
    for (let at = this.strings.resume(chunk); at < chunk.length; at++) {
      const byte = chunk[at];
      if (byte === QUOTE) {
        this.enterText();
        at = this.strings.skip(chunk, at + 1);
      } else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
        if (this.depth === 0 && (byte === OPEN_OBJECT || this.hasEnded)) throw invalid('it is not a list');
        this.depth++;
      } else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) {
        this.depth--;
        if (this.depth < 0) throw invalid('it has more closing brackets than opening ones');
        if (this.depth === 0) this.hasEnded = true;
      } else if (byte === COMMA && this.depth === 1) {
        cut = at;
      }
    }
    return cut;
  }

  private enterText(): void {
    if (this.depth === 0) throw invalid('it is not a list');
  }
}

/** Parses items between commas, without the outer brackets. The first batch still has the opening one. */
function parseItems(bytes: Buffer, parse: (text: string) => unknown, isFirst: boolean, mayBeLast = false): unknown[] {
  const text = bytes.toString('utf8');
  // Blank text means that a comma has no item before or after it. Parsing would accept that as an empty array.
  if (BLANK.test(isFirst ? text.replace('[', '') : text)) {
    throw invalid(mayBeLast ? 'it ends with a comma' : 'an item is missing');
  }
  return parseArray(isFirst ? `${text}]` : `[${text}]`, parse);
}

function parseArray(text: string, parse: (text: string) => unknown): unknown[] {
  let value: unknown;
  try {
    value = parse(text);
  } catch (cause) {
    if (cause instanceof Failure) throw cause;
    throw new Failure('InvalidJson', `not valid JSON: ${describeError(cause)}`, { retry: 'never', cause });
  }
  if (!Array.isArray(value)) throw invalid('it is not a list');
  return value;
}

function invalid(problem: string): Failure {
  return new Failure('InvalidJson', `not valid JSON: ${problem}`, { retry: 'never' });
}

/** Passes the body's chunks through. Throws a Failure `BodyTooLarge` once they total more than `bytesMax`. */
export async function* boundedBody(body: AsyncIterable<Buffer>, bytesMax: number): AsyncGenerator<Buffer> {
  let sizeBytes = 0;
  for await (const chunk of body) {
    sizeBytes += chunk.length;
    if (sizeBytes > bytesMax) throw new Failure('BodyTooLarge', `the response is larger than ${bytesMax} bytes`);
    yield chunk;
  }
}
