import { formatTimestamp } from '../base/clock.ts';
import { TERMS_MAX } from '../domain/history/history.ts';
import { formatLsn, type Lsn, lsn, parseLsn } from '../domain/lsn.ts';
import { type Generation, generation } from '../domain/membership.ts';
import { parseTerm, type Term, term, type TermLsn } from '../domain/term.ts';

/** How one kind of value is stored: in `status.baseline`, and as unsigned 64-bit numbers in a packed line. */
export interface Codec<Value> {
  toEntry(value: Value): unknown;
  /** Undefined for what is absent or malformed, unless the value has a default. */
  fromEntry(entry: unknown): Value | undefined;
  toNumbers(value: Value): bigint[];
  /** Gets the numbers from its own place to the end of the word. */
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

/** It has a place in the first word, where 0 means absent. So it is stored as one more. */
export const RESCUE_ID: Codec<string> = {
  toEntry: (value) => value,
  fromEntry: (entry) => (typeof entry === 'string' ? entry : undefined),
  toNumbers: (value) => [/^[0-9a-f]{12}$/.test(value) ? BigInt(`0x${value}`) + 1n : 0n],
  fromNumbers: ([number = 0n]) => (number === 0n ? undefined : (number - 1n).toString(16).padStart(12, '0')),
};

/** Stored as one more, too. */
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
  fromNumbers: (numbers) =>
    numbers
      .slice(0, 2 * TERMS_MAX)
      .flatMap((number, at) => (at % 2 === 0 ? [] : { term: term(numbers[at - 1] ?? 0n), lsn: lsn(number) })),
};

/** The two sides of a conflict. */
export const SIDES: Codec<readonly TermLsn[]> = {
  ...TERMS,
  fromEntry: (entry) => (entry === undefined ? undefined : TERMS.fromEntry(entry)),
  fromNumbers: (numbers) => (numbers.length === 4 ? TERMS.fromNumbers(numbers) : undefined),
};
