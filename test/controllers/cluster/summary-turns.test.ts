import { expect, test } from 'vitest';
import { ClusterSummary } from '../../../src/controllers/cluster/summary.ts';
import { TimelineTable } from '../../../src/controllers/state/table.ts';

const KEY = 'ns/c';

/** A summary that takes `passMs`, and the times at which it was made. */
function summaryTaking(passMs) {
  let nowMs = 0;
  const made = [];
  const cluster = {
    key: KEY,
    inventory: { views: new Map() },
    presence: { views: new Map() },
    spec: {
      inventory: { timelines: 'All' },
      recovery: { maxUnavailablePercent: 50 },
      replace: new Map(),
      drain: new Map(),
    },
    expected: [],
    safekeepers: new Map(),
    creations: {},
    schedule: {},
    timelines: new TimelineTable({ metadata: {} }, [], { monotonicMs: () => nowMs }),
  };
  const summary = new ClusterSummary({
    clusters: { get: () => ({ metadata: { name: 'c', namespace: 'ns', generation: 1 }, spec: {} }) },
    registry: { get: () => ({ kind: 'Usable', cluster }) },
    reporter: { report: async () => undefined },
    clock: {
      monotonicMs: () => nowMs,
      // A summary reads it once, for its status.
      wallTimeMs: () => {
        made.push(nowMs);
        return (nowMs += passMs);
      },
    },
  });
  const signal = new AbortController().signal;
  return {
    made,
    /** Every tenth of a second a timeline changes. */
    run: async (untilMs, losesAtMs = () => false) => {
      for (; nowMs < untilMs; nowMs += 100) {
        if (losesAtMs(nowMs)) summary.prioritize(KEY);
        await summary.reconcile(KEY, signal);
      }
    },
  };
}

test('a large cluster that changes all the time is summed up rarely', async () => {
  const { made, run } = summaryTaking(50);
  await run(60_000);
  expect(made.length).toBeGreaterThanOrEqual(60 / 10);
  expect(made.length * 50).toBeLessThanOrEqual(60_000 / 50);
});

test('a loss is summed up at once, though the last summary was just made', async () => {
  const { made, run } = summaryTaking(50);
  let lostAtMs;
  await run(10_000, (nowMs) => {
    if (made.length !== 2 || lostAtMs !== undefined) return false;
    lostAtMs = nowMs;
    return true;
  });
  expect(made[2]).toBe(lostAtMs);
});

test('continuous losses cost a bounded share of the time', async () => {
  const { made, run } = summaryTaking(500);
  await run(100_000, () => true);
  expect(made.length).toBeGreaterThanOrEqual(9);
  expect(made.length * 500).toBeLessThanOrEqual(100_000 / 15);
});
