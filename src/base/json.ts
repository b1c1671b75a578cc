import { Failure } from './failure.ts';
import { limits } from './limits.ts';

/** The read-only JSON form of a model class of the Kubernetes client library. A `Date` becomes a string. */
export type AsJson<Model> = Model extends Date
  ? string
  : Model extends ReadonlyArray<infer Item>
    ? readonly AsJson<Item>[]
    : Model extends object
      ? { readonly [Key in keyof Model as Key extends '_from' ? 'from' : Key]: AsJson<Model[Key]> }
      : Model;

/** `Value`, with the optional fields `Key` made required. */
export type With<Value, Key extends keyof Value> = Value & Required<Pick<Value, Key>>;

const [QUOTE, BACKSLASH, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('"\\,[]{}');
/**
 * Roughly the bytes that V8 allocates for an array, an object, and each item in them. An array that is filled item by
 * item starts with space for 17 items.
 */
const HEAP_BYTES = { array: 192, object: 64, item: 32 };
const SMALL_HEAP_BYTES = 1024 * 1024;

/** `JSON.parse` for untrusted text. Also throws what {@link requireBoundedJson} throws. */
export function parseJson(text: string): unknown {
  requireBoundedJson(text);
  return JSON.parse(text);
}

/**
 * Throws a Failure `InvalidJson` if the JSON is nested too deeply, or if parsing it would take too much memory.
 * Limiting the text's length is not enough, because the two bytes of `[]` take about a hundred times as much memory
 * once parsed.
 */
export function requireBoundedJson(text: string): void {
  const heapBytesMax = Math.min(SMALL_HEAP_BYTES + text.length * limits.jsonGrowthMax, limits.jsonHeapBytesMax);
  let [depth, heapBytes] = [0, 0];
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) at = endOfString(text, at);
    else if (code === COMMA) heapBytes += HEAP_BYTES.item;
    else if (code === CLOSE_ARRAY || code === CLOSE_OBJECT) depth--;
    else if (code === OPEN_ARRAY || code === OPEN_OBJECT) {
      heapBytes += code === OPEN_ARRAY ? HEAP_BYTES.array : HEAP_BYTES.object;
      if (++depth > limits.jsonDepthMax) throw refused(`is nested more than ${limits.jsonDepthMax} levels deep`);
    }
  }
  if (heapBytes > heapBytesMax) throw refused('has too many values');
}

function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end !== -1; end = text.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (text.charCodeAt(end - 1 - backslashes) === BACKSLASH) backslashes++;
    if (backslashes % 2 === 0) return end;
  }
  return text.length;
}

function refused(problem: string): Failure {
  return new Failure('InvalidJson', `the JSON ${problem}`, { retry: 'never' });
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
