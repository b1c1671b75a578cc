import { Failure } from './failure.ts';

/**
 * The time units that Kubernetes, Postgres and safekeepers use, each with its length in ms. A capital M is not
 * accepted, because safekeepers read it as a month.
 */
const UNITS: ReadonlyArray<readonly [RegExp, number]> = [
  [/^(ms|msec|millis|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(w|weeks?)$/, 604_800_000],
];
const PART = /([0-9]+(?:\.[0-9]+)?|\.[0-9]+) *([a-z]+) */gy;

/** Parses `30s`, `1h30m`, `1.5h` or `2 days` to whole milliseconds. Throws a Failure that names the accepted form. */
export function parseDuration(text: string): number {
  const durationMs = durationMsOf(text);
  if (Number.isSafeInteger(durationMs)) return durationMs;
  throw new Failure('InvalidDuration', `"${text}" is not a duration: write it like 30s, 5m or 1h30m`, {
    retry: 'never',
  });
}

/** Like {@link parseDuration}, but returns NaN instead of throwing if the text has the wrong form. */
export function durationMsOf(text: string): number {
  const trimmed = text.trim();
  let totalMs = trimmed !== '' && trimmed.replaceAll(PART, '') === '' ? 0 : Number.NaN;
  for (const [, count, unit = ''] of trimmed.matchAll(PART)) {
    totalMs += Number(count) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
  }
  return Math.round(totalMs);
}

/**
 * The pattern that {@link parseByteSize} accepts, for use in schemas. It refuses a lower-case `m`, which means a
 * thousandth in Kubernetes, and a lower-case `b`, which may mean bits.
 */
export const BYTE_SIZE_PATTERN =
  '^([1-9][0-9]{0,14}|([1-9][0-9]{0,14}([.][0-9]+)?|0?[.]0*[1-9][0-9]*)( ?[kKMGT]i?|[eE][+]?[0-9]{1,2}))( ?B)?(/s)?$';

/** Parses a Kubernetes quantity (`1.5Gi`, `50M`) or `100 MiB` to bytes. Throws a Failure that names the accepted form. */
export function parseByteSize(text: string): number {
  const bytes = bytesOf(text);
  if (Number.isSafeInteger(bytes)) return bytes;
  throw new Failure('InvalidByteSize', `"${text}" is not a number of bytes: write it like 100Mi, 50M or 1Gi`, {
    retry: 'never',
  });
}

/** Like {@link parseByteSize}, but returns NaN instead of throwing if the text has the wrong form. */
export function bytesOf(text: string): number {
  if (!new RegExp(BYTE_SIZE_PATTERN).test(text.trim())) return Number.NaN;
  const power = ['K', 'M', 'G', 'T'].findIndex((prefix) => text.toUpperCase().includes(prefix)) + 1;
  return Math.max(1, Math.round(Number.parseFloat(text) * (text.includes('i') ? 1024 : 1000) ** power));
}
