import { expect, test } from 'vitest';
import { blocked } from '../../../src/domain/recovery/plan.ts';
import { againAfterMs } from '../../../src/controllers/timeline/requeue.ts';

test.each([
  ['ReplicaHollow', 5_000],
  ['QuorumLost', 30_000],
] as const)('%s is looked at again after %i ms', (reason, delayMs) => {
  expect(againAfterMs(blocked(reason, ''), { monotonicMs: () => 0 })).toBe(delayMs);
});
