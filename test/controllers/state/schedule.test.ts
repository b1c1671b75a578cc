import { expect, test } from 'vitest';
import { CheckSchedule } from '../../../src/controllers/state/schedule.ts';

const HOUR_MS = 3_600_000;

/** A schedule whose checks are done between its ticks. One of files takes `filesMs`. */
function rig(count: number, { random = 0, filesMs = 10, isBusy = false, isMassLoss = false, freeSlots = 0 } = {}) {
  const records = Array.from({ length: count }, (_, at) => ({ name: { key: String(at) } }));
  const seen = { queue: [] as string[], statuses: [] as string[], files: [] as string[], queuedMax: 0, screens: 0 };
  const end = new AbortController();
  let [nowMs, leftMs] = [0, 0];
  const work = () => {
    for (let key = seen.queue.shift(); key !== undefined; key = seen.queue.shift()) {
      using check = schedule.begin(key);
      (check.fileRound === undefined ? seen.statuses : seen.files).push(key);
      if (check.fileRound !== undefined) nowMs += filesMs;
    }
  };
  const sleep = async (durationMs: number) => {
    work();
    leftMs -= durationMs;
    if (leftMs < 0) end.abort();
  };
  const schedule = new CheckSchedule({
    table: { size: count, values: () => records.values(), inventory: { views: new Map() } },
    verifyIntervalMs: () => HOUR_MS,
    areRecoveriesBusy: () => isBusy,
    isMassLoss: () => isMassLoss,
    freeSlots: () => freeSlots,
    screen: async () => (seen.screens++, []),
    enqueue: (key: string) => (seen.queuedMax = Math.max(seen.queuedMax, seen.queue.push(key))),
    clock: { monotonicMs: () => nowMs, sleep },
    random: () => random,
  } as never);
  const run = async (durationMs: number) => {
    leftMs = durationMs;
    await schedule.run(end.signal);
    return seen;
  };
  return { records, schedule, run };
}

test('small clusters are checked more often than verifyInterval asks for, large ones as often', () => {
  expect([10, 1_000, 10_000, 100_000].map((count) => rig(count).schedule.intervalMs)).toEqual([
    60_000,
    360_000,
    HOUR_MS,
    HOUR_MS,
  ]);
});

test('every timeline is read once in an interval, evenly, and the files of a sixth', async () => {
  const { statuses, files, queuedMax } = await rig(10_000).run(HOUR_MS + 1_000);
  expect(new Set(statuses).size).toBe(10_000);
  expect(statuses.length).toBeLessThan(10_010);
  expect(new Set(files).size).toBe(1_667);
  expect(queuedMax).toBeLessThan(10);
});

test('a hundred thousand prioritized timelines are read, a bounded number at a time', async () => {
  const { records, schedule, run } = rig(100_000);
  schedule.prioritize(records as never);
  const { statuses, queuedMax } = await run(0);
  expect([new Set(statuses).size, queuedMax]).toEqual([100_000, 64]);
});

test('beside a mass recovery two checks run at once, and still read every timeline', async () => {
  const { records, schedule, run } = rig(1_000, { isBusy: true, isMassLoss: true });
  schedule.prioritize(records as never);
  const { statuses, queuedMax } = await run(0);
  expect([new Set(statuses).size, queuedMax]).toEqual([1_000, 2]);
});

test.each([
  { freeSlots: 1, delayMs: 0, readCount: 500 },
  { freeSlots: 0, delayMs: 0, readCount: 60 },
  { freeSlots: 1, delayMs: HOUR_MS, readCount: 0 },
])(
  'with $freeSlots free slots, three seconds read $readCount timelines that were deferred by $delayMs ms',
  async ({ freeSlots, delayMs, readCount }) => {
    const { records, schedule, run } = rig(1_000, { isBusy: true, isMassLoss: true, freeSlots });
    for (const record of records.slice(500)) schedule.backlog.add(record.name.key, delayMs);
    expect((await run(3_000)).statuses.filter((key) => Number(key) >= 500)).toHaveLength(readCount);
    const due = records.filter(({ name }) => schedule.backlog.isDue(name.key));
    expect(due).toHaveLength(delayMs === 0 ? 500 - readCount : 0);
  },
);

test('checks of files take a twentieth of the time at most, and none during recoveries', async () => {
  expect((await rig(10_000, { filesMs: 1_000 }).run(HOUR_MS)).files).toHaveLength(180);
  expect((await rig(100, { isBusy: true }).run(HOUR_MS)).files).toEqual([]);
});

test('a restarted operator begins with other files', async () => {
  const firstOf = async (random: number) => (await rig(100, { random }).run(60_000)).files[0];
  expect(await firstOf(0.123_456)).not.toBe(await firstOf(0.654_321));
});

test('large clusters are screened every five minutes, small ones and busy ones not at all', async () => {
  const screensOf = async (...settings: Parameters<typeof rig>) =>
    (await rig(...settings).run(HOUR_MS + 30_000)).screens;
  expect([await screensOf(10_000), await screensOf(100), await screensOf(10_000, { isBusy: true })]).toEqual([
    12, 0, 0,
  ]);
});
