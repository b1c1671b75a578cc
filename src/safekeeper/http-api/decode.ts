/**
 * Decoders turn parsed JSON into domain types and throw a Misfit for anything else. They take a fifth of the CPU time
 * of zod, for responses that are read thousands of times.
 */
export type Decode<Value> = (json: unknown) => Value;

/** The error of a decoder. The message says why a value is invalid, and `path` says where it is in the JSON. */
export class Misfit extends Error {
  readonly path: (string | number)[] = [];
}

/** Accepts any value for which `parse` does not return undefined; `form` names the accepted form in errors. */
export function scalar<Value>(form: string, parse: (json: unknown) => Value | undefined): Decode<Value> {
  return (json) => {
    const value = parse(json);
    if (value !== undefined) return value;
    throw new Misfit(json === undefined ? 'is missing' : `must be ${form}`);
  };
}

export const text = scalar('a text', (json) => (typeof json === 'string' ? json : undefined));

export const anything: Decode<unknown> = (json) => json;

/** Returns `otherwise` for a missing value. That includes `null`, which safekeepers write for an absent value. */
export function optional<Value, Otherwise>(decode: Decode<Value>, otherwise: Otherwise): Decode<Value | Otherwise> {
  return (json) => (json === undefined || json === null ? otherwise : decode(json));
}

/** Decodes a list, and throws at its first invalid item. */
export function list<Item>(decode: Decode<Item>): Decode<Item[]> {
  return (json) => {
    if (!Array.isArray(json)) throw new Misfit(json === undefined ? 'is missing' : 'must be a list');
    return json.map((item, index) => at(index, decode, item));
  };
}

/** Reads the fields of an object. Unknown ones are ignored. */
export type Fields = <Value>(name: string, decode: Decode<Value>) => Value;

export function record<Value>(build: (field: Fields) => Value): Decode<Value> {
  return (json) => {
    if (typeof json !== 'object' || json === null || Array.isArray(json)) {
      throw new Misfit(json === undefined ? 'is missing' : 'must be an object');
    }
    const fields = json as Readonly<Record<string, unknown>>;
    return build((name, decode) => at(name, decode, fields[name]));
  };
}

function at<Value>(step: string | number, decode: Decode<Value>, json: unknown): Value {
  try {
    return decode(json);
  } catch (error) {
    if (error instanceof Misfit) error.path.unshift(step);
    throw error;
  }
}
