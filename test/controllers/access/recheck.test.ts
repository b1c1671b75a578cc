import { expect, test } from 'vitest';
import { recheckMs } from '../../../src/controllers/access/inventory/inventory.ts';

const NOW_MS = 1_767_225_600_000;
const MINUTE_MS = 60_000;

test('a safekeeper that has just gone is looked for every two seconds, one that stays away with every scan', () => {
  const away = (minutes: number, hasTimedOut = false) => ({
    state: { kind: 'Unreachable', problem: 'refused', hasTimedOut } as const,
    lastSeenMs: NOW_MS - minutes * MINUTE_MS,
  });
  const there = { state: { kind: 'Reachable' } as const, lastSeenMs: NOW_MS };
  expect(recheckMs([there, away(1)], NOW_MS)).toBe(2_000);
  expect(recheckMs([there, away(3)], NOW_MS)).toBe(Infinity);
  expect(recheckMs([there, away(3, true)], NOW_MS)).toBe(10_000);
  expect(recheckMs([there], NOW_MS)).toBe(Infinity);
});
