import { expect, test } from 'vitest';
import type { SafekeeperClusterStatus } from '../../../src/api/cluster-status.ts';
import { type HealingFacts, healingOf } from '../../../src/controllers/cluster/healing.ts';

const START = '2030-01-01T00:00:00Z';
const countsOf = (redundant: number, degraded: number, recovering = degraded) => ({
  total: redundant + degraded,
  redundant,
  degraded,
  recovering,
  blocked: 0,
  unavailable: undefined,
});

/** A status every ten seconds. */
function play(...steps: Array<Partial<HealingFacts> & Pick<HealingFacts, 'counts'>>) {
  return steps.reduce<SafekeeperClusterStatus>((before, step, index) => {
    const facts = { isRefilling: false, refillRemaining: undefined, ...step };
    return { timelines: step.counts, healing: healingOf(before, facts, Date.parse(START) + index * 10_000) };
  }, {}).healing;
}

test("the operator's recoveries have a rate and an end", () => {
  expect(play({ counts: countsOf(0, 100) }, { counts: countsOf(5, 95) }, { counts: countsOf(20, 80) })).toEqual({
    by: 'Operator',
    startedAt: START,
    restored: 20,
    remaining: 80,
    timelinesPerHour: 3_600,
    expectedEndAt: '2030-01-01T00:01:40Z',
  });
  expect(play({ counts: countsOf(0, 100) }, { counts: countsOf(100, 0) })).toBeUndefined();
});

test('neither deleted nor new timelines count as restored', () => {
  const healing = play({ counts: countsOf(0, 100) }, { counts: countsOf(0, 50) }, { counts: countsOf(30, 50) });
  expect(healing).toEqual({ by: 'Operator', startedAt: START, restored: 0, remaining: 50 });
});

test('the progress of restore stays between two readings, and ends when the safekeeper starts', () => {
  const waiting = { counts: countsOf(0, 100, 0), isRefilling: true };
  const steps = [{ ...waiting, refillRemaining: 90 }, { ...waiting, refillRemaining: 60 }, waiting];
  expect(play(...steps)).toMatchObject({ by: 'Restore', restored: 30, expectedEndAt: '2030-01-01T00:00:30Z' });
  expect(play(...steps, { ...waiting, isRefilling: false })).toBeUndefined();
  expect(play(waiting)).toBeUndefined();
});
