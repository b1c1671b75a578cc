import { expect, test } from 'vitest';
import { type RescueEntry, rescueSchema } from '../../src/api/rescue.ts';
import { rescueOf, storeRescue } from '../../src/api/stored-rescue.ts';
import { mayCancel, type Rescue } from '../../src/domain/rescue/rescue.ts';
import { abandon, beginRescue, copyInstead, enter, retire } from '../../src/domain/rescue/transitions.ts';
import { ALL_LOST, situation } from '../support/domain/rescues.ts';

const COMMON = {
  id: '5be0c1a7d2f4',
  lsn: 0x1800n,
  keepLsn: 0x1700n,
  committedLsn: 0x2400n,
  pageserverLsn: 0x1500n,
  unusedRemoteLsn: 16_384n,
  remoteLsn: 0x2000n,
  lostBranches: ['c'.repeat(32)],
  hasCompute: true,
  foreignTerm: 9n,
  replacedBytes: 16n,
  absent: [3n],
  startedMs: 1_000,
  sinceMs: 2_000,
  checkpointTimeout: '',
};
const ENDS = [{ phase: 'Abandoned' }, { phase: 'Retired', refusal: 'ShardsDiffer' }];
const LEARNED = { term: 7n, compute: 'Found', keepsEmptyRecords: true };
const UNLEARNED = { term: 0n, compute: undefined, keepsEmptyRecords: false };

/** Each of the first with each of the second. */
const product = (first: object[], second: object[]) => first.flatMap((a) => second.map((b) => ({ ...a, ...b })));
const phases = (...names: string[]) => names.map((phase) => ({ phase }));
const either = (name: string, ...values: unknown[]) => values.map((value) => ({ [name]: value }));
const REPLAYS = either('isReplayed', false, true);

const WITH_SURVIVOR = product(
  product([{ ...COMMON, way: 'Survivor', survivor: 1n }], either('detour', undefined, ...product([LEARNED], REPLAYS))),
  [...phases('Uploading'), ...product([...phases('Copying', 'Done'), ...ENDS], either('hadQuorum', false, true))],
);
const FROM_PAGESERVER = product(
  product(
    [{ ...COMMON, way: 'Pageserver', source: 2n, deletes: [1n], readsPartialSegments: true }],
    [
      { ...LEARNED, generation: 4, lastCommits: { fromLsn: 0x2000n, lsn: 0x2400n, digest: 0xabcn, readAtMs: 3_000 } },
      { ...UNLEARNED, generation: 0, lastCommits: undefined },
    ],
  ),
  [
    ...phases('Uploading', 'Probing', 'Replaying', 'Finalizing'),
    ...product(phases('Feeding', 'Seeding', 'Resuming'), REPLAYS),
    ...product(product([...phases('Appending', 'Done'), ...ENDS], REPLAYS), either('ownTerm', undefined, 2_048n)),
  ],
);

const asJson = (value: unknown) => JSON.parse(JSON.stringify(value));

function afterStorage(rescue: Rescue) {
  const { entry, notes } = asJson(storeRescue(rescue));
  return rescueOf(rescueSchema.parse(entry), notes);
}

test('every way and phase comes back from the status as it was stored', () => {
  for (const rescue of [...WITH_SURVIVOR, ...FROM_PAGESERVER] as Rescue[])
    expect(afterStorage(rescue)).toStrictEqual(rescue);
});

test('a move leaves no field of the last phase, and none that the status would lose', () => {
  const { input, plan } = situation(ALL_LOST);
  const of = (phase: string) => FROM_PAGESERVER.findLast((each) => each.phase === phase);
  const steps = [
    enter(input, of('Seeding'), { phase: 'Finalizing' }),
    enter(input, of('Done'), { phase: 'Resuming', isReplayed: true }),
    copyInstead(of('Finalizing'), 2n),
    abandon(input, of('Finalizing')),
    abandon(input, WITH_SURVIVOR[0]),
    retire(input, of('Appending'), 'NoPreviousRecord'),
  ];
  for (const rescue of [beginRescue(input, plan), ...steps.map((step) => step.rescue)])
    expect(afterStorage(rescue)).toStrictEqual(rescue);
});

const OF_0_1_1: RescueEntry = {
  id: '5be0c1a7d2f4',
  phase: 'Uploading',
  startedAt: '2026-12-26T10:00:00.000Z',
  since: '2026-12-26T10:01:00.000Z',
  lsn: '0/1800',
  committedLsn: '0/2400',
  pageserverLsn: '0/1500',
  remoteLsn: '0/2000',
  walLostBytes: 0x400,
  hasCompute: false,
  absent: [],
  deletes: [],
  term: '7',
};
const OF_0_2_0: RescueEntry = { ...OF_0_1_1, keepLsn: '0/1700' };
const REPLAYED = { isReplayed: true, walLostBytes: 0xc00 };
const SURVIVOR = { survivor: 1, term: '0' };

test.each<[Partial<RescueEntry>, object]>([
  [{}, { way: 'Pageserver', phase: 'Uploading', term: 7n }],
  [REPLAYED, { way: 'Pageserver', phase: 'Finalizing' }],
  [
    { phase: 'Replaying', checkpointTimeout: '10m', deletes: [2] },
    { phase: 'Replaying', remoteLsn: 0x2000n, checkpointTimeout: '10m', deletes: [2n] },
  ],
  [
    { ...REPLAYED, phase: 'Resuming', compute: 'Fenced' },
    { phase: 'Resuming', compute: 'Fenced', isReplayed: true },
  ],
  [
    { ...REPLAYED, phase: 'Done', compute: 'Resumed', walLostBytes: 0 },
    { way: 'Pageserver', phase: 'Done', ownTerm: undefined },
  ],
  [SURVIVOR, { way: 'Survivor', phase: 'Uploading', survivor: 1n, detour: undefined }],
  [
    { ...SURVIVOR, phase: 'Copying' },
    { way: 'Survivor', phase: 'Copying', hadQuorum: false },
  ],
])('what an earlier release has stored is read, and written back unchanged: %j', (fields, expected) => {
  for (const entry of [OF_0_1_1, OF_0_2_0].map((each) => ({ ...each, ...fields }))) {
    const rescue = rescueOf(rescueSchema.parse(entry))!;
    expect(rescue).toMatchObject(expected);
    // Release 0.1.1 stored no keepLsn.
    expect(asJson(storeRescue(rescue))).toEqual({
      entry: { keepLsn: '0/0', ...entry },
      notes: {},
    });
  }
});

test('a plan is no rescue yet', () => {
  expect([rescueOf(undefined), rescueOf({ ...OF_0_2_0, phase: 'Planned' })]).toEqual([undefined, undefined]);
});

test('after the replay no upload can be cancelled, whatever its way', () => {
  const answers = [{}, SURVIVOR, REPLAYED, { ...REPLAYED, ...SURVIVOR }].map((fields) =>
    mayCancel(rescueOf({ ...OF_0_2_0, ...fields })!),
  );
  expect(answers).toEqual([true, true, false, false]);
});

test.each<[Partial<RescueEntry>, string]>([
  [{ phase: 'Copying' }, 'Abandoned'],
  [{ phase: 'Seeding', survivor: 1 }, 'Abandoned'],
  [{ phase: 'Feeding' }, 'Uploading'],
  [{ phase: 'Replaying', remoteLsn: undefined }, 'Uploading'],
])('%j, which no release stores, is read as %s', (fields, phase) => {
  expect(rescueOf({ ...OF_0_2_0, ...fields })?.phase).toBe(phase);
});
