import { expect, test } from 'vitest';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import { findRepairs } from '../../../src/domain/maintenance/repairs.ts';
import type { JudgedTimeline, TimelineVerdict } from '../../../src/domain/maintenance/timeline-verdict.ts';

const safekeeperId = (id: number) => BigInt(id) as SafekeeperId;
const ids = (...numbers: number[]) => numbers.map(safekeeperId);

function judged(key: string, more: Partial<TimelineVerdict>): JudgedTimeline {
  const all = ids(1, 2, 3);
  const verdict = { conditions: [], sets: [all], memberCount: 3, serving: all, having: all, unanswered: [], ...more };
  return { name: { key }, verdict: verdict as TimelineVerdict, isStale: false, involves: () => true };
}

test('a rescue pauses another timeline beside a member that is gone, but not once that has returned hollow', () => {
  const rescue = { rescue: 'Running', repair: safekeeperId(1), allowsRestart: true, gone: ids(3) } as const;
  const records = [
    judged('rescued', { ...rescue, witnesses: ids(2), sealed: ids(1) }),
    judged('other', { witnesses: ids(1, 2) }),
  ];
  expect([...findRepairs(records, (id) => id !== safekeeperId(3)).keys()]).toEqual([1]);
  expect([...findRepairs(records, () => true).keys()]).toEqual([]);
});

test("a rescue leaves another timeline's survivor running until that is decided too", () => {
  const quorum = (status: 'True' | 'False') => [{ type: 'QuorumIntact', status, reason: 'QuorumLost' } as const];
  const rescue = { rescue: 'Running', repair: safekeeperId(1), allowsRestart: true } as const;
  const restarted = (own: Partial<TimelineVerdict>, other: Partial<TimelineVerdict> = {}) => {
    const lost = { witnesses: ids(1), conditions: quorum('False'), ...other };
    return [...findRepairs([judged('rescued', { ...rescue, ...own }), judged('other', lost)], () => true).keys()];
  };
  const committing = { witnesses: ids(2, 3), conditions: quorum('True') };
  expect(restarted(committing)).toEqual([]);
  expect(restarted(committing, { rescue: 'Running' })).toEqual([1]);
  expect(restarted(committing, { sealed: ids(2, 3) })).toEqual([1]);
  const stopped = { witnesses: ids(2), conditions: quorum('False') };
  expect(restarted(stopped, { isRescuable: true })).toEqual([]);
  // All are hollow, and the plan keeps one of them.
  expect(restarted(stopped, { isRescuable: true, witnesses: [], survivors: [2, 1] })).toEqual([]);
  expect(restarted(stopped, { isRescuable: true, witnesses: [], survivors: [2] })).toEqual([1]);
  // A compute may be committing on the survivor and the hollow replica.
  expect(restarted(stopped, { isRescuable: true, sealed: ids(2), having: ids(1, 3) })).toEqual([]);
  // No decision is possible, or the one bad voter is empty and no majority.
  expect(restarted(stopped)).toEqual([1]);
  expect(restarted(stopped, { isRescuable: true, sealed: ids(2), having: ids(1) })).toEqual([1]);
});

test('a damaged last replica does not keep its safekeeper from replacing the seal of another timeline', () => {
  const records = [
    judged('sealed', { repair: safekeeperId(3), allowsRestart: true, witnesses: ids(1, 2), sealed: ids(3) }),
    judged('lost', { witnesses: [], sealed: ids(1, 2), broken: ids(3) }),
  ];
  expect([...findRepairs(records, () => true).keys()]).toEqual([3]);
});

test('a rescue that replaces its relay goes before a restart together, which then serves that rescue too', () => {
  const lost = { type: 'QuorumIntact', status: 'False', reason: 'QuorumLost' } as const;
  const rescue = { rescue: 'Running', allowsRestart: true, seed: {}, witnesses: [], sealed: ids(2, 3), having: ids(1) };
  const seeding = { ...rescue, conditions: [lost], repair: safekeeperId(2), seedsOn: ids(2, 3) };
  const relayed = { ...rescue, conditions: [lost], repair: safekeeperId(1) };
  const restarted = (...verdicts) => [
    ...findRepairs(
      verdicts.map((each) => judged('any', each)),
      () => true,
    ).keys(),
  ];
  expect(restarted(seeding, relayed)).toEqual([1]);
  expect(restarted(seeding, seeding)).toEqual([2]);
  expect(restarted(seeding, { ...relayed, conditions: [lost, { type: 'Stalled', status: 'True' }] })).toContain(2);
  expect(restarted({ ...seeding, seedsOn: undefined }, relayed)).toContain(2);
});
