import { expect, test } from 'vitest';
import { parseTenantId, parseTimelineId } from '../../../src/domain/ids.ts';
import { donorTurn, interruptedComputes, membershipToSend } from '../../../src/domain/recovery/recovery-intent.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import type { Witness } from '../../../src/domain/replicas/replica-state.ts';
import { term } from '../../../src/domain/term.ts';
import {
  configuration,
  FENCE_TERM,
  id,
  LOST,
  planInput,
  present,
  PROCESS,
  type StatusValues,
  statusOf,
  WALL_MS,
} from '../../support/domain/observations.ts';

const ONE_LOST = { 1: present(), 2: present(), 3: LOST };

function intentOf(...args: Parameters<typeof planInput>) {
  const { plan } = planRecovery(planInput(...args));
  if (plan.kind !== 'Pull') throw new Error(`planned to ${plan.kind}`);
  return plan.intent;
}

test('a copy gets the configuration that binds, and none where there is none', () => {
  const membership = configuration(4, [1, 2, 3]);
  const of = present({ membership });
  expect(membershipToSend(intentOf({ 1: of, 2: of, 3: LOST }))).toEqual(membership);
  expect(membershipToSend(intentOf(ONE_LOST))).toBeUndefined();
});

test('turns differ from timeline to timeline and from attempt to attempt', () => {
  const hex = `0a${'0'.repeat(29)}1`;
  const [tenantId, timelineId] = [parseTenantId(hex), parseTimelineId(hex)];
  if (tenantId === undefined || timelineId === undefined) throw new Error('these are ids');
  expect([0, 2].map((attempts) => donorTurn({ tenantId, timelineId }, attempts))).toEqual([11, 13]);
});

test('a new fence is above every term that is known, from members or not', () => {
  const known = intentOf(ONE_LOST, { knownTerm: term(FENCE_TERM + 5n) });
  expect(known.fence.term).toBe(FENCE_TERM + 1_029n);
  const fence = { term: term(FENCE_TERM + 7n), decidedAtMs: WALL_MS, lost: new Map([[id(1), PROCESS]]) };
  expect(intentOf(ONE_LOST, { fence }).fence.term).toBe(FENCE_TERM + 1_031n);
});

test('a fence interrupts as many computes as any one witness has, until all are raised', () => {
  const interrupted = (...all: StatusValues[]) => {
    const witnesses = all.map(
      (values, at): Witness => ({ id: id(at + 1), state: 'Present', status: statusOf(values), message: '' }),
    );
    return interruptedComputes({ term: term(5n), decidedAtMs: WALL_MS, lost: new Map() }, witnesses);
  };
  const busy: StatusValues = { compute: 'Streaming', computes: 3 };
  expect(interrupted({ compute: 'Streaming' }, busy)).toBe(3);
  expect(interrupted({ ...busy, term: 5 }, { term: 4 })).toBe(3);
  expect(interrupted({ ...busy, term: 5 }, { term: 6 })).toBe(0);
  expect(interrupted({}, {})).toBe(0);
});
