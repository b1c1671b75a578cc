import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { assert, AssertionError } from '../../src/base/assert.ts';
import { formatTimestamp } from '../../src/base/clock.ts';
import { parseByteSize, parseDuration } from '../../src/base/units.ts';
import { describeError, errorCode, Failure } from '../../src/base/failure.ts';

describe('durations', () => {
  test.each([
    ['0s', 0],
    ['30s', 30_000],
    ['500ms', 500],
    ['1h30m', 5_400_000],
    ['2m1s1ms', 121_001],
    ['1.5h', 5_400_000],
    ['1.1s', 1_100],
    ['1d', 86_400_000],
    ['10min', 600_000],
    [' 1 hour 30 mins\n', 5_400_000],
  ])('%s', (text, expected) => expect(parseDuration(text)).toBe(expected));

  test.each(['', '30', 's', '-1s', '1,5h', '1M', '1h30', '1.2.3s', '1 month', '99999999999999999999h'])(
    '%j is refused',
    (text) => {
      expect(() => parseDuration(text)).toThrow(expect.objectContaining({ reason: 'InvalidDuration', retry: 'never' }));
      expect(() => parseDuration(text)).toThrow(/write it like 30s, 5m or 1h30m/);
    },
  );
});

describe('numbers of bytes', () => {
  test.each([
    ['1', 1],
    ['50M', 50_000_000],
    ['100Mi', 104_857_600],
    ['3Gi', 3_221_225_472],
    ['2k', 2_000],
    ['1.5Gi', 1_610_612_736],
    ['0.5K', 500],
    ['100MB', 100_000_000],
    ['100 MiB/s', 104_857_600],
    ['1e6', 1_000_000],
  ])('%s', (text, expected) => expect(parseByteSize(text)).toBe(expected));

  test.each(['', '0', '0Mi', '-1', '0.0Gi', '1,5Gi', '1.000', '10Mb', '10m', 'Mi', '999999999999999Gi'])(
    '%j is refused',
    (text) => expect(() => parseByteSize(text)).toThrow(/write it like 100Mi, 50M or 1Gi/),
  );
});

describe('failures', () => {
  test('are retried with backoff unless said otherwise, and keep their cause', () => {
    const cause = new Error('disk');
    expect(new Failure('Broken', 'it broke')).toMatchObject({ name: 'Failure', reason: 'Broken', retry: 'backoff' });
    expect(new Failure('Broken', 'it broke', { retry: 'never', cause })).toMatchObject({ retry: 'never', cause });
  });

  test('are described in one line with their causes, without repetitions', () => {
    const system = Object.assign(new Error('connect\n  ECONNREFUSED'), { code: 'ECONNREFUSED' });
    const failure = new Failure('Unreachable', 'GET /x failed', { cause: new Error('outer', { cause: system }) });
    expect(describeError(failure)).toBe('GET /x failed: outer: connect ECONNREFUSED');
    expect(describeError(new Error('a: b', { cause: new Error('b') }))).toBe('a: b');
    expect(describeError(Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' }))).toBe('ECONNREFUSED');
    expect(errorCode(system)).toBe('ECONNREFUSED');
    expect(errorCode({ code: 'ECONNREFUSED' })).toBeUndefined();
  });

  test('are described without throwing, whatever was thrown and however deep', async () => {
    const circular: Record<string, unknown> = {};
    circular.self = circular;
    const endless = new Error('again');
    endless.cause = endless;
    const thrown = [circular, 1n, Symbol('x'), () => 1, null, undefined, 'text', endless];
    for (const value of thrown) expect(typeof describeError(value)).toBe('string');
    expect(describeError('text')).toBe('text');
    expect(describeError(endless)).toBe('again');
    await fc.assert(
      fc.property(fc.anything(), (value) => {
        expect(typeof describeError(value)).toBe('string');
      }),
    );
  });
});

test('a broken invariant names itself', () => {
  expect(() => assert(false, 'a < b')).toThrow(new AssertionError('a < b'));
});

test('timestamps have whole seconds, like those of Kubernetes', () => {
  expect(formatTimestamp(Date.parse('2026-01-02T03:04:05.678Z'))).toBe('2026-01-02T03:04:05Z');
});
