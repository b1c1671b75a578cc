import { expect, test } from 'vitest';
import { startsOf } from '../../../src/controllers/cluster/starts.ts';

const DOWN = { id: 3, url: 'http://192.0.2.3:7676', reachable: false };
const [EARLIER, ORDERED, NOW] = ['2026-01-01T11:00:00Z', '2026-01-01T11:59:00Z', '2026-01-01T12:00:00Z'];

test.each([
  ['is merely unreachable', {}, undefined, undefined, undefined],
  ['has lost its pod to a repair', {}, EARLIER, ORDERED, ORDERED],
  ['begins to wait for restore', { waiting: true }, undefined, undefined, NOW],
  ['still waits', { waiting: true }, EARLIER, undefined, EARLIER],
  ['is silent after restore', {}, EARLIER, undefined, EARLIER],
  ['responds', { reachable: true }, EARLIER, ORDERED, undefined],
])('the start of a safekeeper that %s', (_, entry, before, ordered, since) => {
  const startAt = (time?: string) => (time === undefined ? undefined : [{ safekeeper: 3, since: time }]);
  const orderedAtMs = () => (ordered === undefined ? undefined : Date.parse(ordered));
  expect(startsOf([{ ...DOWN, ...entry }], startAt(before), orderedAtMs, Date.parse(NOW))).toEqual(startAt(since));
});
