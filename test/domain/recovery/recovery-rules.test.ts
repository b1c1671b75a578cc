import { expect, test } from 'vitest';
import type { Answer, SpaceEvidence } from '../../../src/domain/observation.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { RECHECK_MS } from '../../../src/domain/recovery/recovery-rules.ts';
import {
  configuration,
  id,
  ids,
  inspected,
  LOST,
  NOW_MS,
  observe,
  planInput,
  present,
  SILENT,
  statusOf,
  UNCLEAR,
} from '../../support/domain/observations.ts';

const plan = (...args: Parameters<typeof planInput>) => planRecovery(planInput(...args)).plan;
const OK = present();
const ONE_LOST: Record<number, Answer> = { 1: OK, 2: OK, 3: LOST };

test('the processes of all lost members are asked for together, and only what is missing', () => {
  const two = { 1: LOST, 2: OK, 3: OK, 4: OK, 5: LOST };
  const unknown = { ...inspected(observe(two)), processes: new Map() };
  expect(plan(two, { evidence: unknown })).toEqual({ kind: 'Inspect', disks: [], processes: ids(1, 5), space: id(1) });
  const roomless = { ...inspected(observe(ONE_LOST)), spaces: new Map() };
  expect(plan(ONE_LOST, { evidence: roomless })).toEqual({ kind: 'Inspect', disks: [], processes: [], space: id(3) });
});

test('a replica that went back is above its old votes before it counts again, and never counts for a copy', () => {
  const went = (term: number) => new Map([[id(3), { ...statusOf({ term, flushLsn: 1_100 }), generation: 0 as never }]]);
  const third = (term: number) => ({ 1: OK, 2: OK, 3: present({ term }) });
  expect(plan(third(8), { recorded: went(9) })).toMatchObject({ reason: 'ReplicaHollow' });
  expect(plan(third(9), { recorded: went(9) })).toEqual({ kind: 'Settled' });
  const beside = { ...third(3), 4: OK, 5: LOST };
  expect(plan(beside, { recorded: went(3) })).toMatchObject({ kind: 'Pull', intent: { witnesses: ids(1, 2, 4) } });
});

test('a donor whose WAL ends at a segment boundary is named at the first attempt', () => {
  const failed = {
    count: 1,
    nextAttemptAtMs: NOW_MS + 1,
    reason: 'DonorAtSegmentBoundary',
    message: 'broken',
  } as const;
  expect(plan(ONE_LOST, { failed })).toMatchObject({ stalled: 'DonorAtSegmentBoundary', untilMs: NOW_MS + 1 });
});

test('the donor is named beside the plan while a replica is lost', () => {
  expect(planRecovery(planInput(ONE_LOST))).toMatchObject({ donor: id(1), plan: { kind: 'Pull' } });
  expect(planRecovery(planInput({ ...ONE_LOST, 3: OK })).donor).toBeUndefined();
});

test('the three safekeepers of a cluster are the members, where nothing else names them', () => {
  const sources = { declared: undefined, cluster: ids(1, 2, 3) };
  expect(plan(ONE_LOST, { sources })).toMatchObject({ kind: 'Pull', intent: { members: { all: ids(1, 2, 3) } } });
});

test('a wait for members says who is missing and why, and ends with another look', () => {
  const missing = { 1: OK, 2: OK, 3: LOST, 4: SILENT, 5: UNCLEAR };
  expect(plan(missing)).toMatchObject({
    reason: 'WaitingForWitnesses',
    untilMs: NOW_MS + RECHECK_MS,
    message:
      'Waiting for every member: safekeeper 4 is unreachable (connect ECONNREFUSED); ' +
      'safekeeper 5 gives no usable response (HTTP 500).',
  });
});

test('a new member whose replica has not arrived has lost nothing', () => {
  const membership = configuration(4, [1, 2, 3], [1, 2, 4]);
  const here = present({ membership });
  const message = (answers: Record<number, Answer>) => {
    const found = plan(answers, {
      sinceMs: NOW_MS - 1_000,
      sources: { declared: undefined, cluster: ids(1, 2, 3, 4) },
    });
    return 'message' in found ? found.message : undefined;
  };
  expect(message({ 1: here, 2: here, 3: here, 4: LOST })).toContain(
    'moving to safekeeper 4, which does not have it yet',
  );
  expect(message({ 1: here, 2: here, 3: LOST, 4: here })).toContain('Safekeeper 3 lost its replica');
});

test('a safekeeper that does not report its space gets its copy, one without space does not', () => {
  const planWith = (space: SpaceEvidence) =>
    plan(ONE_LOST, { evidence: { ...inspected(observe(ONE_LOST)), spaces: new Map([[id(3), space]]) } });
  expect(planWith({ kind: 'NotOffered' })).toMatchObject({ kind: 'Pull' });
  const full = { kind: 'Measured', capacityBytes: 1024 ** 3, usedBytes: 1024 ** 3 } as const;
  expect(planWith(full)).toMatchObject({ kind: 'Blocked', reason: 'RecipientDiskFull' });
});

test('a donor that would send no WAL is waited for', () => {
  const early = present({ horizonLsn: 0 });
  expect(plan({ 1: early, 2: early, 3: LOST })).toMatchObject({
    reason: 'WaitingForWitnesses',
    untilMs: NOW_MS + RECHECK_MS,
    message: expect.stringContaining('would send its replica without WAL'),
  });
});
