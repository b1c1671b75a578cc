import { describe, expect, test } from 'vitest';
import { lsn } from '../../../src/domain/lsn.ts';
import type { Answer } from '../../../src/domain/observation.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { retryDelayMs } from '../../../src/domain/recovery/recovery-policy.ts';
import { LOST, NOW_MS, planInput, present, SILENT, type StatusValues } from '../../support/domain/observations.ts';

const streaming = (values: StatusValues = {}) => present({ compute: 'Streaming', ...values });
const LEVEL = { 1: streaming(), 2: streaming(), 3: LOST };
const LAGGING = { ...LEVEL, 2: streaming({ flushLsn: 800, commitLsn: 800 }) };

describe('commits wait', () => {
  test.each<[string, Record<number, Answer>, boolean]>([
    ['both survivors keep up', LEVEL, false],
    ['a survivor lacks what was committed a round ago', LAGGING, true],
    ['a survivor lacks only what is not committed', { ...LEVEL, 2: streaming({ flushLsn: 900 }) }, false],
    ['a survivor has not reached the new term', { ...LEVEL, 1: streaming({ term: 4, lastLogTerm: 4 }) }, true],
    ['the compute does not reach a survivor', { ...LEVEL, 2: present() }, true],
    ['a survivor is unreachable for us', { ...LEVEL, 2: SILENT }, false],
    ['there is no compute', { 1: present(), 2: present({ flushLsn: 800, commitLsn: 800 }), 3: LOST }, false],
    ['no replica is lost', { ...LAGGING, 3: present() }, false],
    ['three of five keep up', { ...LAGGING, 4: streaming(), 5: streaming() }, false],
  ])('when %s', (_, answers, expected) => {
    expect(planRecovery(planInput(answers)).commitsWait).toBe(expected);
  });

  test('not because a survivor was read a moment before the other', () => {
    const input = planInput(LAGGING);
    const memory = { ...input.memory, committedBefore: lsn(800n) };
    expect(planRecovery({ ...input, memory }).commitsWait).toBe(false);
  });
});

describe('while commits wait', () => {
  test.each([
    [1, 50],
    [3, 200],
    [20, 3_000],
  ])('failed attempt %i is repeated after %i ms', (count, afterMs) => {
    const nextAttemptAtMs = NOW_MS + retryDelayMs(count);
    const failed = { count, nextAttemptAtMs, reason: 'RecoveryFailed', message: 'it broke' } as const;
    expect(planRecovery(planInput(LAGGING, { failed })).plan).toMatchObject({ untilMs: NOW_MS + afterMs });
    expect(planRecovery(planInput(LAGGING, { failed, nowMs: NOW_MS + afterMs })).plan.kind).toBe('Pull');
    expect(planRecovery(planInput(LEVEL, { failed })).plan).toMatchObject({ untilMs: nextAttemptAtMs });
  });

  test('no idle moment is waited for, unless the compute must never be restarted', () => {
    const kindOf = (answers: Record<number, Answer>, fencing: 'WhenIdle' | 'Never') =>
      planRecovery(planInput(answers, { policy: { fencing }, sinceMs: 29_000 })).plan.kind;
    expect(kindOf(LAGGING, 'WhenIdle')).toBe('Pull');
    expect(kindOf(LEVEL, 'WhenIdle')).toBe('Wait');
    expect(kindOf(LAGGING, 'Never')).toBe('Wait');
  });

  test('the plan leaves the wait for a lagging witness to the fence', () => {
    const ahead = (commitLsn: number) => streaming({ flushLsn: 2 ** 30, commitLsn, snapshotSizeBytes: 2 ** 30 });
    expect(planRecovery(planInput({ ...LEVEL, 1: ahead(2 ** 30) })).plan.kind).toBe('Pull');
    expect(planRecovery(planInput({ ...LEVEL, 1: ahead(900) })).plan.kind).toBe('Pull');
  });

  test('the grace period and an election are still waited for', () => {
    expect(planRecovery(planInput(LAGGING, { sinceMs: 40_000 })).plan).toMatchObject({ reason: 'GracePeriod' });
    const voting = { ...LEVEL, 1: present({ compute: 'Connected' }), 2: present() };
    expect(planRecovery(planInput(voting))).toMatchObject({ commitsWait: true, plan: { reason: 'WaitingForCompute' } });
  });
});
