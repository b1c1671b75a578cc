import { expect, test } from 'vitest';
import type { Answer } from '../../../src/domain/observation.ts';
import { parseDecision } from '../../../src/domain/rescue/decision.ts';
import { planRescue } from '../../../src/domain/rescue/plan-rescue.ts';
import { type RescueInput, restartsOf } from '../../../src/domain/rescue/rescue-plan.ts';
import { nextRescueStep } from '../../../src/domain/rescue/rescue-step.ts';
import { LOWERED_START_LSN, withoutTrace } from '../../../src/domain/rescue/seed.ts';
import { beginRescue } from '../../../src/domain/rescue/transitions.ts';
import { LOST, NOW_MS, WALL_MS } from '../../support/domain/observations.ts';
import { ALL_LOST, type Answers, changed, situation, written } from '../../support/domain/rescues.ts';

const SEALED: Answer = { kind: 'NotFound', seal: 'Managed' };
const SEED = written(1_000, [0, 1_000]);
const RELAY = written(4_000, [0, 1_000]);

const readersWith = (hasAccess: boolean) =>
  new Map([[2n, { hasAccess, problem: undefined }]]) as RescueInput['readers'];
const sealedBut = (second: Answer) => ({ 1: SEALED, 2: second, 3: SEALED });

/** Only the `restore` of safekeeper 2 can list remote storage. */
function stepAt(answers: Answers, stored: object = {}, changes: Partial<RescueInput> = {}) {
  const first = { ...situation(ALL_LOST).input, readers: readersWith(true) };
  const begun = beginRescue(first, planRescue(first));
  const rescue = { ...begun, id: 'abc', phase: 'Probing', sinceMs: WALL_MS - 120_000, ...stored } as const;
  const input = {
    ...situation(answers).input,
    readers: first.readers,
    pageserverCommit: 7n,
    nowMs: NOW_MS + 60_000,
    ...changes,
  };
  return nextRescueStep(input, rescue);
}

test('the plan says whether partial segments are looked at, and names the restart for it', () => {
  const { input, plan } = situation(ALL_LOST);
  expect([plan.readsPartialSegments, restartsOf(input, plan)]).toEqual([false, []]);
  const able = { ...input, readers: readersWith(false) };
  expect([planRescue(able).readsPartialSegments, restartsOf(able, planRescue(able))]).toEqual([true, [2n]]);
});

test('a member that can look is restarted for it, once no compute could be elected beside its relay', () => {
  expect(stepAt(ALL_LOST)).toMatchObject({ kind: 'Exclude', id: 1n });
  const excluded: Answer = { kind: 'NotFound', isExcluded: true };
  expect(stepAt({ 1: excluded, 2: excluded, 3: excluded })).toMatchObject({
    kind: 'Restart',
    id: 2n,
    seed: { lsn: 1_000n, isProbe: true },
  });
});

test("restore is told the pageserver's last commit, and looks for nothing if that cannot be known", () => {
  const stepWith = (pageserverCommit) => stepAt(sealedBut(SEALED), {}, { pageserverCommit });
  expect(stepWith(7n)).toMatchObject({ kind: 'Restart', seed: { lastCommitUs: 7n } });
  expect(stepWith('None')).toMatchObject({ kind: 'Restart', seed: { isProbe: true, lastCommitUs: 0n } });
  expect(stepWith('Unknown')).toMatchObject({ rescue: { readsPartialSegments: false } });
  expect(stepWith(undefined)).toEqual({ kind: 'Wait', on: 'LastCommit' });
});

test('whole segments are replayed only after a comparison, and a start that it has left lowered is put back', () => {
  expect(stepAt(sealedBut(SEED), {}, { remoteLsn: 9_000n })).toMatchObject({
    kind: 'CompareRemoteWal',
    ifSame: { phase: 'Replaying', remoteLsn: 9_000n },
    otherwise: { phase: 'Seeding', remoteLsn: 0n, unusedRemoteLsn: 9_000n },
  });
  const lowered = withoutTrace(changed(SEED, { timelineStartLsn: LOWERED_START_LSN }));
  expect(stepAt(sealedBut(lowered))).toEqual({ kind: 'ResetStart', id: 2n, lsn: 1_000n });
});

test('whole segments that the plan has seen do not take the place of the probe', () => {
  expect(stepAt(sealedBut(SEALED), { phase: 'Uploading', remoteLsn: 1n << 24n })).toMatchObject({
    rescue: { phase: 'Probing' },
  });
});

test('the relay that restore has planted is adopted, and a lost one is probed for again', () => {
  const replaying = { phase: 'Replaying', remoteLsn: 4_000n };
  expect(stepAt(sealedBut(RELAY))).toMatchObject({ rescue: replaying });
  expect(stepAt(sealedBut(RELAY), replaying)).toEqual({ kind: 'Wait', on: 'Replay' });
  expect(stepAt(sealedBut(SEALED), replaying)).toMatchObject({ rescue: { phase: 'Uploading', remoteLsn: undefined } });
});

test('a relay is also adopted when the pageserver has begun to read it', () => {
  const { pageserver } = situation(ALL_LOST).input;
  const moved = { pageserver: { ...pageserver, lowestLsn: 3_000n, highestLsn: 3_000n, isUploaded: false } } as object;
  expect(stepAt(sealedBut(RELAY), {}, moved)).toMatchObject({ rescue: { phase: 'Replaying', remoteLsn: 4_000n } });
  expect(stepAt(sealedBut(SEED), {}, moved)).toMatchObject({ rescue: { phase: 'Uploading' } });
});

test('a plain seed means that there is nothing only if its container could look', () => {
  expect(stepAt(sealedBut(SEED))).toMatchObject({ rescue: { phase: 'Seeding', readsPartialSegments: true } });
  expect(stepAt(sealedBut(SEED), {}, { readers: readersWith(false) })).toEqual({ kind: 'CannotProbe', id: 2n });
});

test('only a person gives partial segments up', () => {
  const told = (value: string) => stepAt(sealedBut(SEALED), {}, { decision: parseDecision(value) });
  expect(told('other skip-partial-segments')).toMatchObject({ kind: 'Restart', seed: { isProbe: true } });
  expect(told('abc skip-partial-segments')).toMatchObject({ rescue: { readsPartialSegments: false } });
  expect(stepAt({ ...sealedBut(SEALED), 1: LOST }, { readsPartialSegments: false })).toMatchObject({ kind: 'Create' });
});
