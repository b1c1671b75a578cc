import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseJson, requireBoundedJson } from '../../src/base/json.ts';
import { limits } from '../../src/base/limits.ts';
import { parseLosslessJson, stringifyLosslessJson } from '../../src/http/json.ts';

test('64-bit integers stay exact in both directions', () => {
  const text =
    '{"system_id":18446744073709551615,"small":-7,"edge":[9007199254740991,9007199254740993,-9223372036854775808]}';
  expect(parseLosslessJson(text)).toEqual({
    system_id: 18446744073709551615n,
    small: -7,
    edge: [9007199254740991, 9007199254740993n, -9223372036854775808n],
  });
  expect(stringifyLosslessJson(parseLosslessJson(text))).toBe(text);
});

test('other values are written and read like by JSON', async () => {
  const plain = fc.jsonValue({ maxDepth: 4 }).filter((value) => !JSON.stringify(value).includes('__proto__'));
  await fc.assert(
    fc.property(plain, (value) => {
      const text = JSON.stringify(value);
      expect(stringifyLosslessJson(parseLosslessJson(text))).toBe(text);
      expect(stringifyLosslessJson(value)).toBe(text);
    }),
  );
});

test('integers longer than 64 bits are read like by JSON.parse, and quickly', () => {
  const digits = '9'.repeat(1_000_000);
  expect(parseLosslessJson(digits)).toBe(Number.POSITIVE_INFINITY);
  expect(parseLosslessJson('184467440737095516150')).toBe(1.844674407370955e20);
});

describe.each([parseJson, parseLosslessJson])('the memory of parser %# is bounded', (parse) => {
  const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);

  test('deep nesting and masses of tiny values are refused before parsing', () => {
    expect(JSON.stringify(parse(nested(128)))).toBe(nested(128));
    expect(() => parse(nested(129))).toThrow('nested more than 128 levels');
    expect(() => parse(`["\\\\",${'{"a":'.repeat(200)}`)).toThrow('nested more than 128 levels');
    for (const item of ['{}', nested(20)]) expect(() => parse(`[${`${item},`.repeat(50_000)}1]`)).toThrow('too many');
  });

  test('brackets in strings do not count', () => {
    const text = `\\"${'['.repeat(200)}`;
    expect(parse(JSON.stringify([text]))).toEqual([text]);
  });
});

test('the longest term history is within the bounds', () => {
  const history = `[${'{"term":1,"lsn":"0/1"},'.repeat(limits.controlFileListItemsMax)}{}]`;
  expect(() => requireBoundedJson(history)).not.toThrow();
});

describe('a key that is a prototype', () => {
  test.each([
    '{"__proto__":{"admin":true}}',
    '[{"a":1,"__proto__" : null}]',
    String.raw`{"\u005f\u005Fproto__":1}`,
    String.raw`{"__\u0070\u0072\u006f\u0074\u006F\u005f_"
:1}`,
  ])('is refused: %s', (text) => {
    expect(() => parseLosslessJson(text)).toThrow(expect.objectContaining({ reason: 'InvalidJson', retry: 'never' }));
  });

  test('is refused in every form', async () => {
    const written = fc.tuple(
      ...Array.from('__proto__', (letter) => {
        const hex = letter.charCodeAt(0).toString(16).padStart(4, '0');
        return fc.constantFrom(letter, `\\u${hex}`, `\\u${hex.toUpperCase()}`);
      }),
    );
    await fc.assert(
      fc.property(written, (letters) => {
        expect(() => parseLosslessJson(`{"${letters.join('')}":{}}`)).toThrow(/__proto__/);
      }),
    );
  });

  test.each([
    { note: '__proto__' },
    { note: '{"__proto__": 1}' },
    { __PROTO__: 1, proto: 2, ___proto__: 3 },
    ['__proto__', 'constructor'],
  ])('is not what a text or another key says: %j', (value) => {
    expect(parseLosslessJson(JSON.stringify(value))).toEqual(value);
  });
});

test.each(['', '{', '[1,]', "{'a':1}", 'nul', '01', '1 2', '\ufeff{}'])('%j is not JSON', (text) => {
  expect(() => parseLosslessJson(text)).toThrow(expect.objectContaining({ reason: 'InvalidJson' }));
});
