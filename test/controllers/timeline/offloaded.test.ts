import { expect, test } from 'vitest';
import { checkDisks, OFFLOADED_INTERVAL_MS } from '../../../src/controllers/timeline/disk-checks.ts';
import { Tracking } from '../../../src/controllers/state/tracking.ts';
import type { DiskEvidence } from '../../../src/domain/observation.ts';
import { id, ids, observe, present } from '../../support/domain/observations.ts';

const UNREAD: DiskEvidence = { kind: 'Missing', segments: ['last_sk2.partial'], isOffloaded: true };
const IDLE = observe({ 1: present(), 2: present(), 3: present() });
const TEN_MINUTES_MS = 600_000;

/** A timeline that all members have offloaded, whose turn is in the middle of each interval. */
function offloaded(timelineId = '80000000') {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, wallTimeMs: () => nowMs };
  const tracking = new Tracking({ damaged: [] }, {}, clock as never);
  const ask = (member: number) => async (_timeline: unknown, _signal: unknown, bringsBack: boolean) => {
    world.asked++;
    expect(bringsBack).toBe(true);
    return member === 2 ? world.second : { kind: 'NotApplicable' };
  };
  const safekeepers = new Map([1, 2, 3].map((member) => [id(member), { disk: { ask: ask(member) } }]));
  const world = {
    second: UNREAD,
    asked: 0,
    known: () => [...tracking.disks.valid(IDLE).keys()],
    /** Returns the damaged members. */
    async checkAfter(elapsedMs: number, observation = IDLE) {
      const context = {
        cluster: { safekeepers },
        record: { verdict: {}, memberFacts: { members: [], hollow: [] }, readAtMs: nowMs },
        tracking,
        clock,
        timeline: { timelineId },
      };
      nowMs += elapsedMs;
      await checkDisks(context as never, observation, undefined, new AbortController().signal);
      return [...tracking.disks.valid().keys()];
    },
  };
  return world;
}

test('a member that cannot read its offloaded WAL twice is damaged, until it can', async () => {
  const world = offloaded();
  expect(await world.checkAfter(OFFLOADED_INTERVAL_MS / 2)).toEqual([]);
  expect([await world.checkAfter(1_000), world.asked]).toEqual([[], 3]);
  expect(await world.checkAfter(TEN_MINUTES_MS)).toEqual(ids(2));
  expect(await world.checkAfter(TEN_MINUTES_MS)).toEqual(ids(2));
  world.second = { kind: 'Complete' };
  expect([await world.checkAfter(TEN_MINUTES_MS), world.known()]).toEqual([[], ids(2)]);
  // A good result expires, also when the replica has not moved.
  await world.checkAfter(TEN_MINUTES_MS);
  expect(world.known()).toEqual([]);
});

test('a short outage of remote storage is no damage', async () => {
  const world = offloaded();
  await world.checkAfter(OFFLOADED_INTERVAL_MS / 2);
  world.second = { kind: 'NotApplicable' };
  expect(await world.checkAfter(TEN_MINUTES_MS)).toEqual([]);
  await world.checkAfter(OFFLOADED_INTERVAL_MS - 2 * TEN_MINUTES_MS);
  expect(world.asked).toBe(6);
  await world.checkAfter(TEN_MINUTES_MS);
  expect(world.asked).toBe(9);
});

test('the turns of timelines are spread by their ids', async () => {
  const worlds = [offloaded('40000000'), offloaded('c0000000')];
  for (const world of worlds) await world.checkAfter(OFFLOADED_INTERVAL_MS / 2);
  expect(worlds.map(({ asked }) => asked)).toEqual([3, 0]);
});

test('a timeline with a compute is not asked about', async () => {
  const world = offloaded();
  await world.checkAfter(
    OFFLOADED_INTERVAL_MS / 2,
    observe({ 1: present({ compute: 'Streaming' }), 2: present(), 3: present() }),
  );
  expect(world.asked).toBe(0);
});
