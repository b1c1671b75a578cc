import { expect, test } from 'vitest';
import type { Answer } from '../../../src/domain/observation.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { GRACE_MS, id, LOST, NOW_MS, planInput, present } from '../../support/domain/observations.ts';

const plan = (...args: Parameters<typeof planInput>) => planRecovery(planInput(...args)).plan;
const STREAMING = present({ compute: 'Streaming' });
const BUSY: Record<number, Answer> = { 1: STREAMING, 2: STREAMING, 3: LOST };
const MIB = 1024 ** 2;
const WAITING = { kind: 'Wait', reason: 'WaitingForCompute' };

/** One witness has 1 GiB of WAL, the other one 20 MiB less. */
const behind = (snapshotMiB: number, compute: 'None' | 'Streaming' = 'Streaming') => ({
  1: present({ compute: 'Streaming', flushLsn: 1024 * MIB, snapshotSizeBytes: snapshotMiB * MIB }),
  2: present({ compute, flushLsn: 1004 * MIB }),
  3: LOST,
});

test('a compute is looked at again after 5 s, one that is being elected after 1 s', () => {
  expect(plan(BUSY, { policy: { fencing: 'Never' } })).toMatchObject({ ...WAITING, untilMs: NOW_MS + 5_000 });
  const voting = { ...BUSY, 1: present({ compute: 'Connected' }), 2: present() };
  expect(plan(voting)).toMatchObject({ ...WAITING, untilMs: NOW_MS + 1_000 });
  expect(plan(behind(1_000))).toMatchObject({ ...WAITING, untilMs: NOW_MS + 1_000 });
});

test('who restores its own replica has no grace period, so its waits begin with the loss', () => {
  const own = (lostForMs: number, answers: Record<number, Answer>, unknownTimeoutMs = NOW_MS) =>
    plan(answers, {
      ownRecipient: id(3),
      sinceMs: NOW_MS - lostForMs,
      policy: { fencing: 'WhenIdle', unknownTimeoutMs },
    });
  expect(own(GRACE_MS - 1, BUSY)).toMatchObject({ ...WAITING, untilMs: NOW_MS + 1 });
  expect(own(GRACE_MS, BUSY)).toMatchObject({ kind: 'Pull' });
  expect(own(GRACE_MS, behind(1_000), GRACE_MS + 1)).toMatchObject(WAITING);
  expect(own(GRACE_MS, behind(1_000), GRACE_MS)).toMatchObject({ kind: 'Pull' });
});

test('a witness that lags is waited for until `unknownTimeout` after the grace period', () => {
  const over = (unknownTimeoutMs: number) => plan(behind(1_000), { policy: { unknownTimeoutMs } });
  expect(over(NOW_MS - GRACE_MS + 1)).toMatchObject(WAITING);
  expect(over(NOW_MS - GRACE_MS)).toMatchObject({ kind: 'Pull' });
});

test('a pause of 5 s is not worth waiting, nor is a witness that no compute streams to', () => {
  expect(plan(behind(500))).toMatchObject({ kind: 'Pull' });
  expect(plan(behind(550))).toMatchObject(WAITING);
  expect(plan(behind(550, 'None'))).toMatchObject({ kind: 'Pull' });
});
