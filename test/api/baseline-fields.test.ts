import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  baselineEntry,
  FIELDS,
  fieldsOfEntry,
  isBaselineOutdated,
  isEntryOutdated,
} from '../../src/api/baseline-fields.ts';
import { mergePositions } from '../../src/api/merge-positions.ts';
import { packPositions, unpackPositions } from '../../src/api/packed-positions.ts';
import type { Baseline } from '../../src/domain/history/baseline.ts';
import { completeBaseline } from '../../src/domain/replicas/timeline-facts.ts';

// Mostly small numbers, so that two baselines often agree in a field.
const u64 = fc.oneof({ arbitrary: fc.bigInt(0n, 2n), weight: 9 }, fc.bigInt(0n, 2n ** 64n - 1n));
const maybe = <Value>(value: fc.Arbitrary<Value>) => fc.option(value, { nil: undefined, freq: 2 });
const termLsn = fc.record({ term: u64, lsn: u64 }, { noNullPrototype: true });
const VALUES = {
  startLsn: u64,
  commitLsn: u64,
  generation: fc.constantFrom(0, 1, 2 ** 32 - 1),
  endLsn: u64,
  term: u64,
  readAtMs: fc.constantFrom(0, 1_800_000_000_000, 1_800_000_001_000),
  rescue: maybe(fc.constantFrom('000000000000', 'ffffffffffff')),
  replacedBytes: maybe(fc.constantFrom(0n, 1n, 2n ** 50n)),
  terms: fc.array(termLsn, { maxLength: 4 }),
  decidedLsn: maybe(u64),
  replacedEndLsn: maybe(u64),
  resumedTerm: maybe(u64),
  owedLsn: maybe(u64),
  conflict: maybe(fc.tuple(termLsn, termLsn)),
  fingerprint: maybe(
    fc.record(
      {
        fromLsn: fc.bigInt(0n, 2n),
        lsn: fc.constantFrom(3n, 65_536n),
        digest: fc.constantFrom(0n, 1n, 2n ** 48n - 1n),
        readAtMs: fc.constantFrom(0, 1_800_000_000_000),
      },
      { noNullPrototype: true },
    ),
  ),
  replacedSpan: maybe(
    fc.record(
      { fromLsn: u64, untilLsn: u64, untilMs: fc.constantFrom(0, 1_800_000_000_000) },
      { noNullPrototype: true },
    ),
  ),
  oldHorizonLsn: maybe(u64),
  shardsAgreeLsn: maybe(u64),
  joinedLsn: maybe(u64),
};
const baselines = fc.record(VALUES, { noNullPrototype: true }) as unknown as fc.Arbitrary<Baseline>;
/** A baseline, and one that differs from it in a few fields at most. */
const pairs = fc
  .tuple(baselines, baselines, fc.subarray(Object.keys(VALUES) as Array<keyof Baseline>, { maxLength: 3 }))
  .map(
    ([one, other, names]) =>
      [one, { ...one, ...Object.fromEntries(names.map((name) => [name, other[name]])) }] as const,
  );

const holds = <Value>(values: fc.Arbitrary<Value>, check: (value: Value) => void) =>
  fc.assert(fc.property(values, check), { seed: 1, numRuns: 1_000 });
const positionsOf = (baseline: Baseline | undefined) => ({ baseline, replicas: new Map() });
const merge = (one?: Baseline, other?: Baseline) => mergePositions(positionsOf(one), positionsOf(other)).baseline;

test('every field has values here, and a place of its own', () => {
  const rows = Object.values(FIELDS);
  expect(Object.keys(VALUES)).toEqual(Object.keys(FIELDS));
  expect(rows.map(({ packed }) => packed).join('')).toBe('012345678drtofpshaj');
  expect(new Set(rows.map(({ entry }) => entry)).size).toBe(rows.length);
});

test('a baseline comes back from a status and from a packed line', () =>
  holds(baselines, (baseline) => {
    expect(completeBaseline(fieldsOfEntry(JSON.parse(JSON.stringify(baselineEntry(baseline)))), [])).toEqual(baseline);
    expect(unpackPositions(packPositions(positionsOf(baseline))).baseline).toEqual(baseline);
  }));

test('a line of 0.3.0 is written again as it was', () => {
  const line = '10:20:3:30:4:6b49d200:abcdef012346:9:2:10:4:28 1:20:38:5:4:3 2:18 d=28 r=50 t=4 o=60 f=5:40:6:48';
  const positions = unpackPositions(line);
  expect(positions.baseline).toMatchObject({
    endLsn: 0x30n,
    rescue: 'abcdef012345',
    replacedBytes: 8n,
    owedLsn: 0x60n,
  });
  expect(packPositions(positions)).toBe(line);
});

test('a merge gives one of the copies, and the same one in either order', () =>
  holds(pairs, ([one, other]) => {
    expect([one, other]).toContain(merge(one, other));
    expect(merge(other, one)).toEqual(merge(one, other));
    expect([merge(one, undefined), merge(undefined, one)]).toEqual([one, one]);
  }));

test('within one history a merge keeps the furthest commit, whatever the clock has said', () =>
  holds(fc.tuple(baselines, VALUES.readAtMs), ([given, readAtMs]) => {
    const one = { ...given, conflict: undefined };
    const grown = { ...one, endLsn: one.endLsn + 1n, readAtMs } as Baseline;
    expect(merge(one, grown)).toBe(grown);
  }));

test('a merge does not drop a mark that is the only difference', () =>
  holds(baselines, (baseline) => {
    for (const name of ['replacedBytes', 'replacedEndLsn', 'resumedTerm', 'owedLsn', 'decidedLsn', 'conflict'] as const)
      expect(merge({ ...baseline, [name]: undefined }, baseline)?.[name]).toEqual(baseline[name]);
  }));

test('status and roster are renewed at once for the same changes, and not for commits', () =>
  holds(pairs, ([one, given]) => {
    // Only the roster follows a lower `commitLsn` at once.
    const other = { ...given, commitLsn: one.commitLsn };
    expect(isEntryOutdated(baselineEntry(one), baselineEntry(other))).toBe(isBaselineOutdated(one, other));
    const grown = { ...one, commitLsn: one.commitLsn + 1n, endLsn: one.endLsn + 1n, terms: other.terms } as Baseline;
    expect(isBaselineOutdated(one, grown)).toBe(false);
    expect(isBaselineOutdated({ ...one, resumedTerm: undefined }, one)).toBe(one.resumedTerm !== undefined);
  }));

test('the first LSN at which the shards agree is stored at once, and a later one is not', () =>
  holds(baselines, (baseline) => {
    const [none, first, later] = [undefined, 0x100n, 0x200n].map((shardsAgreeLsn) => ({ ...baseline, shardsAgreeLsn }));
    expect(isBaselineOutdated(none, first)).toBe(true);
    expect(isBaselineOutdated(first, later)).toBe(false);
  }));
