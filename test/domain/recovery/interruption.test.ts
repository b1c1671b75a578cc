import { expect, test } from 'vitest';
import type { Answer } from '../../../src/domain/observation.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { GRACE_MS, id, LOST, NOW_MS, planInput, present } from '../../support/domain/observations.ts';

const plan = (...args: Parameters<typeof planInput>) => planRecovery(planInput(...args)).plan;
const STREAMING = present({ compute: 'Streaming' });
const BUSY: Record<number, Answer> = { 1: STREAMING, 2: STREAMING, 3: LOST };
const WAITING = { kind: 'Wait', reason: 'WaitingForCompute' };

test('a compute is looked at again after 5 s, one that is being elected after 1 s', () => {
  expect(plan(BUSY, { policy: { fencing: 'Never' } })).toMatchObject({ ...WAITING, untilMs: NOW_MS + 5_000 });
  const voting = { ...BUSY, 1: present({ compute: 'Connected' }), 2: present() };
  expect(plan(voting)).toMatchObject({ ...WAITING, untilMs: NOW_MS + 1_000 });
});

test('who restores its own replica has no grace period, so its waits begin with the loss', () => {
  const own = (lostForMs: number, answers: Record<number, Answer>) =>
    plan(answers, {
      ownRecipient: id(3),
      sinceMs: NOW_MS - lostForMs,
      policy: { fencing: 'WhenIdle' },
    });
  expect(own(GRACE_MS - 1, BUSY)).toMatchObject({ ...WAITING, untilMs: NOW_MS + 1 });
  expect(own(GRACE_MS, BUSY)).toMatchObject({ kind: 'Pull' });
});
