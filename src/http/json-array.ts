import { describeError, Failure } from '../base/failure.ts';
import { parseJson } from '../base/json.ts';
import { StringSkipper } from './json-strings.ts';

const [QUOTE, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('",[]{}');

/** White space of JSON. */
const BLANK = /^[ \t\n\r]*$/;

/**
 * Yields the items of an arriving JSON array in batches, so that only a piece of it is in memory. Numbers beyond 2^53
 * are rounded, unless `parse` keeps them. Throws a Failure `InvalidJson` when the text is not an array, and
 * `BodyTooLarge` when an item is longer than `itemBytesMax`. The items before the failure are then only a part.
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
    // One chunk may have any length, but several without the end of an item may not.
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

/** Tracks the nesting byte by byte. In UTF-8 no part of another character equals one of these bytes. */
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
  // Otherwise a comma has no item before or after it.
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

/** The same chunks. Throws a Failure `BodyTooLarge` beyond `bytesMax`. */
export async function* boundedBody(body: AsyncIterable<Buffer>, bytesMax: number): AsyncGenerator<Buffer> {
  let sizeBytes = 0;
  for await (const chunk of body) {
    sizeBytes += chunk.length;
    if (sizeBytes > bytesMax) throw new Failure('BodyTooLarge', `the response is larger than ${bytesMax} bytes`);
    yield chunk;
  }
}
