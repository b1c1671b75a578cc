import { expect, test } from 'vitest';
import { isUnderWay, type ProtectionStatus } from '../../src/api/protection.ts';
import { blockersOf } from '../../src/protection/disruptions/gate.ts';
import { planRepair } from '../../src/protection/disruptions/repair-plan.ts';
import { rehearsed, viewOf } from '../support/protection/views.ts';

const repair = { safekeeper: 1, podUid: 'uid-1', timelines: ['a/b'], restarts: 1, decidedAt: '1970-01-01T00:00:00Z' };

/** A person has declared safekeeper 1 gone. It has returned, and the operator has deleted its pod for a repair. */
function after(seconds: number, waiting = false) {
  const view = viewOf();
  const status = {
    safekeepers: view.status.safekeepers!.map((each) => ({ ...each, reachable: each.id !== 1, waiting })),
    maintenance: { allowed: false, holding: 1, heldBy: [], needed: [], gone: [1] },
    protection: { repair } as ProtectionStatus,
  };
  return { ...rehearsed({ ...view, status, pods: view.pods.slice(1) }, seconds * 1_000), repairAgeMs: seconds * 1_000 };
}

test('the restart of a safekeeper that was declared gone holds other restarts back, for two minutes', () => {
  const view = after(5);
  expect(blockersOf(view, view.pods[1]!, 'Request').map(({ reason }) => reason)).toContain('Needed');
  expect([5, 125].map((seconds) => isUnderWay(planRepair(after(seconds), new Map()).repair))).toEqual([true, false]);
});

test('it holds them back for longer while its restore container responds', () => {
  const repairs = [600, 1_000].map((seconds) => planRepair(after(seconds, true), new Map()).repair);
  expect(repairs.map(isUnderWay)).toEqual([true, false]);
});

test('a jump of the clock does not end that wait', () => {
  expect(isUnderWay(planRepair({ ...after(5), nowMs: 3_600_000 }, new Map()).repair)).toBe(true);
});
