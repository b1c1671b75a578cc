import { isDeepStrictEqual } from 'node:util';
import type { Baseline } from '../domain/history/baseline.ts';
import {
  BYTES,
  type Codec,
  FINGERPRINT,
  GENERATION,
  LSN,
  READ_TIME,
  RESCUE_ID,
  SIDES,
  SPAN,
  TERM,
  TERMS,
} from './baseline-codecs.ts';
import type { BaselineEntry } from './timeline-status.ts';

// A baseline is stored in two forms. In a timeline's `status.baseline` it is an object. In the cluster's status, the roster and the ledger
// it is a *packed line*: one line of hexadecimal numbers (see packed-positions.ts). The table `FIELDS` defines both forms. A new field of
// `Baseline` does not compile until it has a row in that table.

interface StoredField<Value> {
  readonly codec: Codec<Value>;
  /** The field's name in `status.baseline`. */
  readonly entry: keyof BaselineEntry;
  /**
   * Where the field is in a packed line, which consists of words separated by spaces. A number is the field's position within the first
   * word. A letter means that the field has a word of its own, which begins with that letter and `=`. A new field must get a word of its
   * own.
   */
  readonly packed: number | string;
  /**
   * How soon a change of this field is written to the status and the roster. `Later`: within an hour, for fields that change with every
   * commit. `WhenSet`: at once if the field appears or disappears, and otherwise within an hour.
   */
  readonly write: 'AtOnce' | 'WhenSet' | 'Later';
  /**
   * Set for a field that identifies the history. If two baselines differ in such a field, they describe different histories, or a rescue or
   * `force-donor` has happened between them.
   */
  readonly namesHistory?: true;
}

export type FieldName = keyof Baseline;

export const FIELDS: { readonly [Name in FieldName]-?: StoredField<NonNullable<Baseline[Name]>> } = {
  startLsn: { codec: LSN, entry: 'startLsn', packed: 0, write: 'AtOnce', namesHistory: true },
  commitLsn: { codec: LSN, entry: 'commitLsn', packed: 1, write: 'Later' },
  generation: { codec: GENERATION, entry: 'generation', packed: 2, write: 'AtOnce' },
  endLsn: { codec: LSN, entry: 'highestCommitLsn', packed: 3, write: 'Later' },
  term: { codec: TERM, entry: 'highestCommitTerm', packed: 4, write: 'Later' },
  readAtMs: { codec: READ_TIME, entry: 'readAt', packed: 5, write: 'Later' },
  rescue: { codec: RESCUE_ID, entry: 'rescue', packed: 6, write: 'AtOnce', namesHistory: true },
  replacedBytes: { codec: BYTES, entry: 'replacedBytes', packed: 7, write: 'AtOnce', namesHistory: true },
  terms: { codec: TERMS, entry: 'terms', packed: 8, write: 'Later' },
  decidedLsn: { codec: LSN, entry: 'decidedLsn', packed: 'd', write: 'AtOnce', namesHistory: true },
  replacedEndLsn: { codec: LSN, entry: 'replacedEndLsn', packed: 'r', write: 'AtOnce' },
  resumedTerm: { codec: TERM, entry: 'resumedTerm', packed: 't', write: 'AtOnce' },
  owedLsn: { codec: LSN, entry: 'owedLsn', packed: 'o', write: 'WhenSet' },
  conflict: { codec: SIDES, entry: 'conflict', packed: 'f', write: 'AtOnce' },
  fingerprint: { codec: FINGERPRINT, entry: 'fingerprint', packed: 'p', write: 'Later' },
  replacedSpan: { codec: SPAN, entry: 'replacedSpan', packed: 's', write: 'AtOnce' },
  oldHorizonLsn: { codec: LSN, entry: 'oldHorizonLsn', packed: 'h', write: 'AtOnce' },
  shardsAgreeLsn: { codec: LSN, entry: 'shardsAgreeLsn', packed: 'a', write: 'WhenSet' },
  joinedLsn: { codec: LSN, entry: 'joinedLsn', packed: 'j', write: 'AtOnce' },
};

/** The rows of `FIELDS`, in the order in which the fields appear in a packed line. */
export const ROWS = Object.entries(FIELDS) as unknown as ReadonlyArray<readonly [FieldName, StoredField<unknown>]>;

export function baselineEntry(baseline: Baseline): BaselineEntry {
  const entries = ROWS.map(([name, { codec, entry }]) => {
    const value = baseline[name];
    return [entry, value === undefined ? undefined : codec.toEntry(value)];
  });
  return Object.fromEntries(entries) as BaselineEntry;
}

/** Reads the fields of `status.baseline`. Absent or malformed fields are left out. */
export function fieldsOfEntry(stored: Partial<BaselineEntry>): Partial<Baseline> {
  return Object.fromEntries(ROWS.map(([name, { codec, entry }]) => [name, codec.fromEntry(stored[entry])]));
}

/**
 * Whether two copies of a baseline differ in a field whose change has to be stored at once. `key` returns the name that a field has in
 * these copies, because `Baseline` and `status.baseline` use different names.
 */
function hasUrgentChange<Copy>(before: Copy, after: Copy, key: (row: (typeof ROWS)[number]) => keyof Copy): boolean {
  return ROWS.some((row) => {
    const [{ write }, one, other] = [row[1], before[key(row)], after[key(row)]];
    if (write === 'WhenSet') return (one === undefined) !== (other === undefined);
    return write === 'AtOnce' && !isDeepStrictEqual(one, other);
  });
}

export function isBaselineOutdated(stored: Baseline, current: Baseline): boolean {
  const hasGoneBack = current.commitLsn < stored.commitLsn || current.endLsn < stored.endLsn;
  return hasGoneBack || hasUrgentChange(stored, current, ([name]) => name);
}

export function isEntryOutdated(stored: Partial<BaselineEntry> = {}, current: Partial<BaselineEntry> = {}): boolean {
  // Store a lower commit position at once. Otherwise a restarted operator would still expect the commits whose loss a person has accepted,
  // and would report them as missing.
  const [before, after] = [stored, current].map(({ highestCommitLsn }) => LSN.fromEntry(highestCommitLsn));
  const hasGoneBack = before !== undefined && after !== undefined && after < before;
  return hasGoneBack || hasUrgentChange(stored, current, ([, { entry }]) => entry);
}
