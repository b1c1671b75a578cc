import { expect, test } from 'vitest';
import { DiskSpace } from '../../../src/recovery/access/disk-space.ts';

const never = new AbortController().signal;
const CAPACITY = 1_000;

/** A disk of 1,000 bytes, with a reserve of 100. */
function diskOf(usedBytes: number) {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const disk = { usedBytes, capacityBytes: CAPACITY };
  const space = new DiskSpace(async () => ({ ...disk }), clock);
  return { clock, disk, space };
}

test('simultaneous copies leave the reserve free', async () => {
  const { space } = diskOf(500);
  const copies = await Promise.all([150, 150, 150, 100].map((size) => space.reserve(size, never)));
  expect(copies.map((copy) => copy !== undefined)).toEqual([true, true, false, true]);
});

test('bytes written by a copy count until the disk reports them', async () => {
  const { space, clock, disk } = diskOf(500);
  const copy = await space.reserve(300, never);
  clock.nowMs = 100;
  disk.usedBytes = 800;
  copy?.[Symbol.dispose]();
  // This reading began before the copy ended.
  expect(await space.reserve(150, never)).toBeUndefined();
  clock.nowMs = 1_000;
  expect(await space.reserve(150, never)).toBeUndefined();
  expect(await space.reserve(100, never)).toBeDefined();
});

test('a failed copy returns its space', async () => {
  const { space, clock } = diskOf(500);
  const copy = await space.reserve(400, never);
  expect(await space.reserve(1, never)).toBeUndefined();
  copy?.[Symbol.dispose]();
  copy?.[Symbol.dispose]();
  clock.nowMs = 1_000;
  expect(await space.reserve(400, never)).toBeDefined();
});

test('a plan uses the measured disk, so that reservations of others cause a wait, not an error', async () => {
  const { space } = diskOf(500);
  await space.reserve(400, never);
  expect(await space.measure(never)).toEqual({
    kind: 'Measured',
    capacityBytes: CAPACITY,
    usedBytes: 500,
    reservedBytes: 400,
  });
});

test('a safekeeper that does not report its disk has space for everything', async () => {
  const space = new DiskSpace(async () => undefined, { monotonicMs: () => 0 });
  expect(await space.measure(never)).toEqual({ kind: 'NotOffered' });
  expect(await space.reserve(CAPACITY, never)).toBeDefined();
});

test('the usage for people is read once a minute', async () => {
  const { space, clock, disk } = diskOf(500);
  const refreshed = async (nowMs) => {
    clock.nowMs = nowMs;
    space.refresh();
    await space.measure(never);
    return space.lastUsage?.usedBytes;
  };
  expect(await refreshed(0)).toBe(500);
  disk.usedBytes = 600;
  expect([await refreshed(59_000), await refreshed(60_000)]).toEqual([500, 600]);
});
