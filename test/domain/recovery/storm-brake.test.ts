import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { TenantId, TimelineId } from '../../../src/domain/ids.ts';
import { type LostReplica, type StormInput, stormBrake } from '../../../src/domain/recovery/storm-brake.ts';
import { id } from '../../support/domain/observations.ts';

const replica = (safekeeper: number, timeline: number, sinceMs = 0): LostReplica => ({
  safekeeperId: id(safekeeper),
  tenantId: '0'.repeat(32) as TenantId,
  timelineId: timeline.toString(16).padStart(32, '0') as TimelineId,
  sinceMs,
});
const many = (safekeeper: number, count: number, sinceMs = 0) =>
  Array.from({ length: count }, (_, at) => replica(safekeeper, at, sinceMs));
const brake = (changes: Partial<StormInput>) =>
  stormBrake({
    safekeeperCount: 3,
    unreachableCount: 0,
    timelineCount: 100,
    lost: [],
    gracePeriodMs: 30_000,
    maxUnavailable: 0.5,
    maxLost: 0.05,
    ...changes,
  });

test('allows one safekeeper to lose everything, at any times', async () => {
  const times = fc.array(fc.integer({ min: 0, max: 100_000 }), { maxLength: 200 });
  await fc.assert(
    fc.property(times, (list) => {
      expect(brake({ lost: list.map((sinceMs, at) => replica(1, at, sinceMs)) })).toBeUndefined();
    }),
  );
});

test('brakes when more than maxLost of the timelines are lost on two safekeepers within one grace period', () => {
  expect(brake({ lost: [...many(1, 4), replica(2, 50)] })).toBeUndefined();
  expect(brake({ lost: [...many(1, 5), replica(2, 50)] })).toMatch(/6 timelines .* 2 safekeepers/);
  expect(brake({ lost: [...many(1, 5), replica(2, 4)] })).toBeUndefined();
});

test('brakes until the replicas are back, however long it takes', () => {
  expect(brake({ lost: [...many(1, 5, -900_000), replica(2, 50, -870_000)] })).toBeDefined();
  expect(brake({ lost: [...many(1, 5, -900_000), replica(2, 50, -869_999)] })).toBeUndefined();
  expect(brake({ lost: many(1, 5, -900_000) })).toBeUndefined();
});

test('brakes when more than maxUnavailable of the safekeepers do not answer', () => {
  expect(brake({ unreachableCount: 1 })).toBeUndefined();
  expect(brake({ unreachableCount: 2 })).toMatch(/2 of 3/);
  expect(brake({ safekeeperCount: 4, unreachableCount: 2 })).toBeUndefined();
});

test('counts the whole storm, and asks for a check only while every timeline has its quorum', () => {
  expect(brake({ lost: [...many(1, 14), ...many(2, 14)] })).toMatch(/^14 timelines .* Keep computes/);
  expect(brake({ lost: [replica(2, 50), ...many(1, 14)] })).toMatch(/^15 timelines .*Check the safekeepers/);
});
