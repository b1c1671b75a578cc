import { expect, test } from 'vitest';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import { acceptedLosses } from '../../../src/domain/maintenance/repairs.ts';
import { findRestartGroup } from '../../../src/domain/maintenance/restart-together.ts';
import type { JudgedTimeline, TimelineVerdict } from '../../../src/domain/maintenance/timeline-verdict.ts';

const ids = (...numbers: number[]) => numbers.map((id) => BigInt(id) as SafekeeperId);

function judged(more: Partial<TimelineVerdict>, members = ids(1, 2, 3)): JudgedTimeline {
  const verdict = { sets: [members], sealed: ids(2, 3), ...more } as TimelineVerdict;
  return { name: { key: 'a/b' }, verdict, isStale: false, involves: (id) => members.includes(id) };
}

const SEEDING = { repair: ids(2)[0], seedsOn: ids(2, 3), acceptedLoss: 'plan', allowsRestart: true };

test.each<[string, JudgedTimeline, boolean]>([
  ['is sealed on both', judged({}), true],
  ['is on other safekeepers', judged({ sealed: [] }, ids(1, 4, 5)), true],
  ['was deleted', judged({ sealed: [], isObsolete: true }), true],
  ['commits', judged({ sealed: [] }), false],
  ['commits on three of five members', judged({}, ids(1, 2, 3, 4, 5)), false],
  ['has its last replica on one of them', judged({ sealed: ids(1, 2) }), false],
  ['has unknown members', judged({ sets: [] }), false],
  ['was never read', { ...judged({}), verdict: undefined }, false],
  ['may have changed since it was read', { ...judged({}), isStale: true }, false],
])('whether two safekeepers get their seeds together, if another timeline %s', (_, other, areTogether) => {
  const records = [judged(SEEDING), other];
  expect(findRestartGroup(records)).toEqual(areTogether ? ids(2, 3) : []);
  expect(ids(2, 3).map((id) => acceptedLosses(records, id).length)).toEqual([1, Number(areTogether)]);
});

test('a timeline that allows no restart forms no group', () => {
  expect(findRestartGroup([judged({ ...SEEDING, allowsRestart: false })])).toEqual([]);
});
