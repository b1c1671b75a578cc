import { expect } from 'vitest';

/**
 * Expects a fence that follows the clock, as when no higher term was known. It may be an hour off, because test clocks
 * run ahead.
 */
export function expectFence(term: bigint, nowMs = Date.now()): void {
  expect(term % 1_024n).toBe(0n);
  expect(Math.abs(Number(term / 1_024n) - nowMs / 1_000)).toBeLessThan(3_600);
}
