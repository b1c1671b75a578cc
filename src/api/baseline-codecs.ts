import { formatTimestamp } from '../base/clock.ts';
import { DIGEST_HEX_DIGITS, type Fingerprint, WINDOW_BYTES } from '../domain/fingerprint.ts';
import { TERMS_MAX } from '../domain/history/history.ts';
import type { ReplacedSpan } from '../domain/history/baseline.ts';
import { formatLsn, type Lsn, lsn, parseLsn } from '../domain/lsn.ts';
import { type Generation, generation } from '../domain/membership.ts';
import { parseTerm, type Term, term, type TermLsn } from '../domain/term.ts';

/**
 * Converts one kind of value to and from its two stored forms: an entry of `status.baseline`, and unsigned 64-bit numbers in a line of text
 * (see packed-positions.ts).
 */
export interface Codec<Value> {
  toEntry(value: Value): unknown;
  /** Returns undefined if the entry is absent or malformed, unless this kind of value has a default. */
  fromEntry(entry: unknown): Value | undefined;
  toNumbers(value: Value): bigint[];
  /** Decodes the value from the start of `numbers`. The numbers of later fields may follow, and must be ignored. */
  fromNumbers(numbers: readonly bigint[]): Value | undefined;
}

const U32_MAX = 2n ** 32n - 1n;

const textOf = (entry: unknown) => (typeof entry === 'string' ? entry : '');

export const LSN: Codec<Lsn> = {
  toEntry: formatLsn,
  fromEntry: (entry) => parseLsn(textOf(entry)),
  toNumbers: (value) => [value],
  fromNumbers: ([number]) => (number === undefined ? undefined : lsn(number)),
};

export const TERM: Codec<Term> = {
  toEntry: String,
  fromEntry: (entry) => parseTerm(textOf(entry)),
  toNumbers: (value) => [value],
  fromNumbers: ([number]) => (number === undefined ? undefined : term(number)),
};

export const GENERATION: Codec<Generation> = {
  toEntry: (value) => (value === 0 ? undefined : String(value)),
  fromEntry: (entry) => generation(Number(textOf(entry)) >>> 0),
  toNumbers: (value) => [BigInt(value)],
  fromNumbers: ([number = 0n]) => (number > U32_MAX ? undefined : generation(Number(number))),
};

/** Wall time in ms, stored in whole seconds; 0 when it is not known. */
export const READ_TIME: Codec<number> = {
  toEntry: (value) => (value === 0 ? undefined : formatTimestamp(value)),
  fromEntry: (entry) => Date.parse(textOf(entry)) || 0,
  toNumbers: (value) => [BigInt(Math.max(0, Math.floor(value / 1_000)))],
  fromNumbers: ([seconds = 0n]) => (seconds > U32_MAX * 16n ? 0 : Number(seconds) * 1_000),
};

/** The id of a rescue. In a packed line the number 0 means that there is no id, so the id is stored with 1 added. */
export const RESCUE_ID: Codec<string> = {
  toEntry: (value) => value,
  fromEntry: (entry) => (typeof entry === 'string' ? entry : undefined),
  toNumbers: (value) => [/^[0-9a-f]{12}$/.test(value) ? BigInt(`0x${value}`) + 1n : 0n],
  fromNumbers: ([number = 0n]) => (number === 0n ? undefined : (number - 1n).toString(16).padStart(12, '0')),
};

/** A number of bytes. In a packed line the number 0 means that the field is absent, so the value is stored with 1 added. */
export const BYTES: Codec<bigint> = {
  toEntry: (value) => Math.min(Number(value), Number.MAX_SAFE_INTEGER),
  fromEntry: (entry) => (typeof entry === 'number' ? BigInt(entry) : undefined),
  toNumbers: (value) => [value + 1n],
  fromNumbers: ([number = 0n]) => (number === 0n ? undefined : number - 1n),
};

export const TERMS: Codec<readonly TermLsn[]> = {
  toEntry: (value) =>
    value.length === 0 ? undefined : value.map((each) => ({ term: String(each.term), lsn: formatLsn(each.lsn) })),
  fromEntry: (entry = []) =>
    (entry as ReadonlyArray<Record<keyof TermLsn, unknown>>).flatMap((each) => {
      const [writer, position] = [TERM.fromEntry(each.term), LSN.fromEntry(each.lsn)];
      return writer === undefined || position === undefined ? [] : { term: writer, lsn: position };
    }),
  toNumbers: (value) => value.flatMap((each) => [each.term, each.lsn]),
  fromNumbers: (numbers) => pairsOf(numbers.slice(0, 2 * TERMS_MAX)),
};

function pairsOf(numbers: readonly bigint[]): TermLsn[] {
  return numbers.flatMap((number, at) => (at % 2 === 0 ? [] : { term: term(numbers[at - 1] ?? 0n), lsn: lsn(number) }));
}

/** Two histories that are in conflict, each given by a term and an LSN. */
export const SIDES: Codec<readonly TermLsn[]> = {
  ...TERMS,
  fromEntry: (entry) => (entry === undefined ? undefined : TERMS.fromEntry(entry)),
  fromNumbers: (numbers) => (numbers.length === 4 ? pairsOf(numbers) : undefined),
};

/**
 * In a packed line, a fingerprint is four numbers: the LSN at which the hashed WAL ends, by how many bytes that WAL is shorter than
 * `WINDOW_BYTES`, the digest, and the time at which the digest was read.
 */
export const FINGERPRINT: Codec<Fingerprint> = {
  toEntry: (value) => ({
    fromLsn: formatLsn(value.fromLsn),
    lsn: formatLsn(value.lsn),
    digest: value.digest.toString(16).padStart(DIGEST_HEX_DIGITS, '0'),
    readAt: READ_TIME.toEntry(value.readAtMs),
  }),
  fromEntry: (entry) => {
    const { fromLsn, lsn: end, digest, readAt } = (entry ?? {}) as Record<string, unknown>;
    const [from, until] = [LSN.fromEntry(fromLsn), LSN.fromEntry(end)];
    if (from === undefined || until === undefined || !/^[0-9a-f]+$/.test(textOf(digest))) return undefined;
    const time = READ_TIME.toNumbers(READ_TIME.fromEntry(readAt) ?? 0);
    return FINGERPRINT.fromNumbers([until, WINDOW_BYTES - (until - from), BigInt(`0x${textOf(digest)}`), ...time]);
  },
  toNumbers: ({ fromLsn, lsn: end, digest, readAtMs }) => [
    end,
    WINDOW_BYTES - (end - fromLsn),
    digest,
    ...READ_TIME.toNumbers(readAtMs),
  ],
  fromNumbers: ([end, lacking = 0n, digest, ...time]) => {
    const length = WINDOW_BYTES - lacking;
    if (end === undefined || digest === undefined || digest >= 16n ** BigInt(DIGEST_HEX_DIGITS)) return undefined;
    if (lacking < 0n || length <= 0n || length > end) return undefined;
    return { fromLsn: lsn(end - length), lsn: lsn(end), digest, readAtMs: READ_TIME.fromNumbers(time) ?? 0 };
  },
};

export const SPAN: Codec<ReplacedSpan> = {
  toEntry: ({ fromLsn, untilLsn, untilMs }) => ({
    fromLsn: formatLsn(fromLsn),
    untilLsn: formatLsn(untilLsn),
    until: READ_TIME.toEntry(untilMs),
  }),
  fromEntry: (entry) => {
    const stored = (entry ?? {}) as Record<string, unknown>;
    const [fromLsn, untilLsn] = [LSN.fromEntry(stored['fromLsn']), LSN.fromEntry(stored['untilLsn'])];
    if (fromLsn === undefined || untilLsn === undefined) return undefined;
    return { fromLsn, untilLsn, untilMs: READ_TIME.fromEntry(stored['until']) ?? 0 };
  },
  toNumbers: ({ fromLsn, untilLsn, untilMs }) => [fromLsn, untilLsn, ...READ_TIME.toNumbers(untilMs)],
  fromNumbers: ([from, until, ...time]) => {
    if (from === undefined || until === undefined) return undefined;
    return { fromLsn: lsn(from), untilLsn: lsn(until), untilMs: READ_TIME.fromNumbers(time) ?? 0 };
  },
};
