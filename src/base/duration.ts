import { Failure } from './failure.ts';

/** The units of Kubernetes, Postgres and safekeepers. For the last, a capital M is a month. */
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

/** The same, but NaN for any other text. */
export function durationMsOf(text: string): number {
  const trimmed = text.trim();
  let totalMs = trimmed !== '' && trimmed.replaceAll(PART, '') === '' ? 0 : Number.NaN;
  for (const [, count, unit = ''] of trimmed.matchAll(PART)) {
    totalMs += Number(count) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
  }
  return Math.round(totalMs);
}
