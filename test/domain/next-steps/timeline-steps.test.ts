import { expect, test } from 'vitest';
import type { PodRestart, Refusal } from '../../../src/domain/next-steps/restart.ts';
import {
  nextStepOf,
  type RepairCause,
  TIMELINE_ROWS,
  type TimelineTrouble,
} from '../../../src/domain/next-steps/timeline-steps.ts';
import { ids } from '../../support/domain/observations.ts';

const id = ids(3)[0]!;
const NEEDED: Refusal = { reason: 'Needed', message: 'timelines need it', isPassing: true };
const NO_RESTORE: Refusal = {
  reason: 'NoRestore',
  message: 'it has none',
  isPassing: false,
  advice: { text: 'Add it' },
};
const REPAIRS = {
  RestoreFails: {},
  FenceForbidden: {},
  LeftToPerson: {},
  RestartChangedNothing: {},
  RestartsKeepFailing: {},
  RestartPaused: {},
  RestartDue: {},
  MemberGetsNoWal: { member: 2n, hasCompute: false },
  RestartBlocked: { obstacle: NO_RESTORE },
} satisfies Record<RepairCause['kind'], object>;
const RESTARTS: PodRestart[] = [[], [NEEDED], [NO_RESTORE], [NO_RESTORE, NEEDED]].flatMap((refusals) =>
  [true, false].map((needsRestore) => ({ id, pod: 'sk-3', refusals, needsRestore })),
);
const HELD = { id, pod: 'sk-3', refusals: [NEEDED], needsRestore: true };
RESTARTS.push(...[undefined, NEEDED, NO_RESTORE].map((refusalOfAll) => ({ ...HELD, deadlock: { refusalOfAll } })), {
  ...HELD,
  mayStopInPlace: 'AnyTime',
  liftsSeal: { kind: 'Status' },
});

/** Each part of a trouble, with its values. */
const PARTS: Partial<TimelineTrouble>[][] = [
  [
    { reason: 'ReplicaHollow' },
    { reason: 'WaitingForCompute', forbidsFence: true },
    { reason: 'ReplicaSealed' },
    { reason: 'RecoveryDisabled' },
    { reason: 'StormBrake' },
    { reason: 'StormBrake', areTooManyAway: true },
    { reason: 'WaitingForWitnesses', stalled: 'ReplicaUnreachable', replacedMajority: ids(1, 2) },
    { reason: 'TimelineDeleted', remedy: 'DeleteObject' },
    { reason: 'MembersUnknown', remedy: 'NameMembers' },
  ],
  [{}, { cause: { kind: 'Sealed', id } }, { cause: { kind: 'DisksLost' } }, { cause: { kind: 'TwoHistories' } }],
  [
    {},
    ...Object.entries(REPAIRS).flatMap(([kind, rest]) =>
      [undefined, ...RESTARTS].map((restart) => ({ repair: { kind, id, ...rest } as RepairCause, restart })),
    ),
  ],
  [{ hasObject: true }, { hasObject: false }],
  [{ isRescuable: true }, { isRescuable: false }],
  [{}, { owners: { mode: 'Timeline', fencing: 'Timeline' } }],
];
const ALL = PARTS.reduce((all, values) => all.flatMap((each) => values.map((value) => ({ ...each, ...value }))))
  .map((each) => each as TimelineTrouble)
  .map((trouble) => ({ ...trouble, ...nextStepOf(trouble) }));
type Case = (typeof ALL)[number];

test('every row decides some trouble', () => {
  expect(new Set(ALL.flatMap(({ row }) => row ?? []))).toEqual(new Set(TIMELINE_ROWS));
});

test.each<[string, (each: Case) => unknown, (each: Case) => unknown]>([
  [
    'repair is advised only if the gate has no objection',
    ({ advice }) => advice?.action?.kind === 'Repair',
    ({ restart }) => restart?.refusals.length === 0,
  ],
  [
    'all pods are restarted only if no single one may be, and the gate has no objection',
    ({ advice }) => advice?.action?.kind === 'RepairAll',
    ({ restart }) => restart?.deadlock !== undefined && restart.deadlock.refusalOfAll === undefined,
  ],
  [
    'a pod is deleted only if it merely lacks restore, and does not need it',
    ({ advice }) => advice?.action?.kind === 'DeletePod',
    ({ restart }) => restart?.needsRestore === false && restart.refusals.every((each) => each === NO_RESTORE),
  ],
  [
    'rescue is advised only if it would begin',
    ({ advice }) => advice?.action?.kind === 'Rescue',
    ({ isRescuable, hasObject }) => isRescuable && hasObject,
  ],
  [
    'a rescue for lost disks follows the harmless step, with its price',
    ({ row, cause }) => row === 'Rescue' && cause?.kind === 'DisksLost',
    ({ advice }) => /loses nothing\. Alternative, only if .* Its price: /.test(advice!.text),
  ],
  [
    'no command names an object that does not exist',
    ({ hasObject }) => !hasObject,
    ({ advice }) => !['SetTimeline', 'DeleteObject'].includes(advice?.action?.kind ?? ''),
  ],
  [
    'a restart that the operator is about to do is no step',
    ({ repair, reason, restart }) =>
      repair?.kind === 'RestartDue' && reason === 'ReplicaHollow' && !restart?.deadlock && !restart?.mayStopInPlace,
    ({ advice }) => advice === undefined,
  ],
  [
    'a repair that the operator does not do is a step',
    ({ repair, restart }) => restart && !['RestartDue', 'RestartPaused'].includes(repair!.kind),
    ({ advice }) => advice !== undefined,
  ],
])('%s', (_, applies, holds) => {
  const cases = ALL.filter(applies);
  expect(cases.length).toBeGreaterThan(0);
  expect(cases.find((each) => !holds(each))).toBeUndefined();
});

test.each<Partial<TimelineTrouble>>([
  { reason: 'ReplicaHollow', cause: { kind: 'DisksLost' } },
  { reason: 'ReplicaDamaged', cause: { kind: 'RepairLacksWitnesses', id } },
  { reason: 'ReplicaCorrupt', repair: { kind: 'RestartBlocked', id, obstacle: NEEDED }, restart: HELD },
])('a replaced majority has to run again before the last replica can be mended: $reason', (own) => {
  const trouble = { hasObject: true, replacedMajority: ids(1, 2), ...own } as TimelineTrouble;
  expect(nextStepOf({ ...trouble, unheard: ids(1, 2) }).row).toBe('UndoReplacements');
  // While one of them responds, a majority is there.
  expect(nextStepOf({ ...trouble, unheard: ids(1) }).row).not.toBe('UndoReplacements');
});

test('a deleted timeline does not need its replaced members', () => {
  const away = { replacedMajority: ids(1, 2), unheard: ids(1, 2) };
  const { row } = nextStepOf({ reason: 'TimelineDeleted', remedy: 'DeleteObject', hasObject: true, ...away });
  expect(row).toBe('DeleteObject');
});
