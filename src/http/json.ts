import { parse, stringify } from 'json-custom-numbers';
import { describeError, Failure } from '../base/failure.ts';
import { requireBoundedJson } from '../base/json.ts';

/** Matches the key `"__proto__"`, even with escaped letters. The parser would make its value the object's prototype. */
const PROTOTYPE_KEY =
  /"(?:_|\\u005[fF]){2}(?:p|\\u0070)(?:r|\\u0072)(?:o|\\u006[fF])(?:t|\\u0074)(?:o|\\u006[fF])(?:_|\\u005[fF]){2}"\s*:/;
/** An integer with at most 20 digits, enough for 64 bits. Creating a bigint from millions of digits takes seconds. */
const INTEGER = /^-?[0-9]{1,20}$/;

/**
 * Like JSON.parse, but without rounding: integers beyond ±2^53 with up to 20 digits become bigints, because `system_id`
 * is an unsigned 64-bit number. Longer ones are read as by JSON.parse. Throws a Failure `InvalidJson`.
 */
export function parseLosslessJson(text: string): unknown {
  requireBoundedJson(text);
  if (PROTOTYPE_KEY.test(text))
    throw new Failure('InvalidJson', 'JSON with a __proto__ key is refused', { retry: 'never' });
  try {
    return parse(text, undefined, (_key: unknown, digits: string) => {
      const value = Number(digits);
      return Number.isSafeInteger(value) || !INTEGER.test(digits) ? value : BigInt(digits);
    });
  } catch (cause) {
    throw new Failure('InvalidJson', `not valid JSON: ${describeError(cause)}`, { retry: 'never', cause });
  }
}

/** Like JSON.stringify, but writes bigints as plain integers. For our own values, whose depth is bounded. */
export function stringifyLosslessJson(value: unknown): string {
  return stringify(value, undefined, undefined, (_key: unknown, inner: unknown) =>
    typeof inner === 'bigint' ? inner.toString() : undefined,
  );
}
