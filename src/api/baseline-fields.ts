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

// A baseline is stored in `status.baseline` as an object. The cluster's status, the roster and the ledger have it as a packed line.
// All of them follow this table, so a new field of `Baseline` does not compile without its row.

interface StoredField<Value> {
  readonly codec: Codec<Value>;
  /** Its name in `status.baseline`. */
  readonly entry: keyof BaselineEntry;
  /** In a packed line: its place among the numbers of the first word, or the letter of its own word. Only words can be added. */
  readonly packed: number | string;
  /**
   * When a status and a roster get a change. `Later`: within an hour, because commits change it. `WhenSet`: at once when it appears or
   * goes, and otherwise later.
   */
  readonly write: 'AtOnce' | 'WhenSet' | 'Later';
  /** Set if two baselines that differ in it are of different histories, or have a decision between them. */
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
  shardsAgreeLsn: { codec: LSN, entry: 'shardsAgreeLsn', packed: 'a', write: 'Later' },
  joinedLsn: { codec: LSN, entry: 'joinedLsn', packed: 'j', write: 'AtOnce' },
};

/** In the order of a packed line. */
export const ROWS = Object.entries(FIELDS) as unknown as ReadonlyArray<readonly [FieldName, StoredField<unknown>]>;

export function baselineEntry(baseline: Baseline): BaselineEntry {
  const entries = ROWS.map(([name, { codec, entry }]) => {
    const value = baseline[name];
    return [entry, value === undefined ? undefined : codec.toEntry(value)];
  });
  return Object.fromEntries(entries) as BaselineEntry;
}

/** Leaves out what is absent or malformed. */
export function fieldsOfEntry(stored: Partial<BaselineEntry>): Partial<Baseline> {
  return Object.fromEntries(ROWS.map(([name, { codec, entry }]) => [name, codec.fromEntry(stored[entry])]));
}

/** Whether a stored baseline has to be renewed at once. Either argument has the values under the names of `key`. */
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
  // The next operator would otherwise miss commits whose loss was accepted.
  const [before, after] = [stored, current].map(({ highestCommitLsn }) => LSN.fromEntry(highestCommitLsn));
  const hasGoneBack = before !== undefined && after !== undefined && after < before;
  return hasGoneBack || hasUrgentChange(stored, current, ([, { entry }]) => entry);
}
