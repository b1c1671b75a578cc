import { expect, test } from 'vitest';
import { PACKED_BRANCHES_LENGTH_MAX, packBranches, unpackBranches } from '../../../src/api/packed-branches.ts';
import { lsn } from '../../../src/domain/lsn.ts';
import {
  causeOfLoss,
  NO_BRANCH_FACTS,
  NO_RESCUE,
  withCut,
  withDoubts,
  withLost,
  withoutLossesOf,
} from '../../../src/domain/rescue/branch-facts.ts';
import { judgeAncestry, LOST_BRANCHES_MAX, lostBranchesAfter } from '../../../src/domain/rescue/branches.ts';
import { position } from '../../support/domain/rescues.ts';

const link = (more = {}) => ({ branch: 'child', ancestor: 'main', isReached: true, ...more }) as never;
const cut = (ids: string[], isFinal = true, rescue = 'first') => ({ lost: { rescue, ids, isFinal } });
const WAITS = { ancestor: 'main', lostWith: undefined };
const LOST = { lostWith: 'first' };

test.each<[string, never[], string | undefined, object | undefined]>([
  ['its ancestor has the branch point', [link(cut(['other']))], undefined, undefined],
  ['the pageserver lacks it', [link({ isReached: false })], undefined, WAITS],
  ['another history has got there while the rescue runs', [link(cut(['child'], false))], undefined, WAITS],
  ['the rescue has ended without it', [link(cut(['child']))], undefined, LOST],
  [
    'that happened further up',
    [link({ branch: 'grandchild', ancestor: 'child' }), link(cut(['child']))],
    undefined,
    LOST,
  ],
  ['it was made of a lost branch', [link({ lostWith: 'first' })], undefined, LOST],
  ['too many are lost to be named', [link(cut(Array(LOST_BRANCHES_MAX).fill('other')))], undefined, LOST],
  ["the ancestor's object is gone", [link()], 'first', LOST],
  ['the pageserver has not been read', [], 'first', LOST],
  ['the ancestor was rescued again', [link(cut([], true, 'second'))], 'first', LOST],
  ['a late compute has brought it back', [link(cut([]))], 'first', undefined],
])('a branch when %s', (_what, links, stored, expected) => {
  expect(judgeAncestry(links, stored)).toEqual(expected && expect.objectContaining(expected));
});

const branchId = (number: number) => number.toString(16).padStart(32, '0') as never;

test('branch facts are read from a line with positions, and keep the first cause and the earliest cut', () => {
  const first = withCut(withLost(NO_BRANCH_FACTS, [branchId(1)], 'a'.repeat(12)), lsn(8n));
  const both = withCut(withLost(first, [branchId(1), branchId(2)], NO_RESCUE), lsn(16n));
  const read = unpackBranches(`1:2:0 3:4 ${packBranches(both)} b=12:34 c=x`);
  expect([read.cutLsn, ...read.lost.values()]).toEqual([8n, 'a'.repeat(12), NO_RESCUE]);
  expect(withoutLossesOf(read, NO_RESCUE)).toEqual(first);
});

test('a full list of lost branches fits a status, and stands for those that it lacks', () => {
  const ids = Array.from({ length: LOST_BRANCHES_MAX + 1 }, (_, at) => branchId(at));
  const full = withCut(withLost(NO_BRANCH_FACTS, ids, NO_RESCUE), lsn(2n ** 63n));
  expect(packBranches(full).length).toBeLessThanOrEqual(PACKED_BRANCHES_LENGTH_MAX);
  expect([full.lost.has(ids.at(-1)!), causeOfLoss(full, ids.at(-1)!)]).toEqual([false, NO_RESCUE]);
});

test('a rescue loses the branches that the old history does not reach, and none of the new one', () => {
  const points = { kept: 100n, planned: 200n, newer: 200n, missed: 400n };
  const branches = Object.entries(points).map(([timelineId, at]) => ({ timelineId, lsn: at }));
  const rescue = { lostBranches: ['kept', 'planned'] } as never;
  expect(lostBranchesAfter(position(300n, { branches }) as never, rescue, lsn(100n))).toEqual(['missed', 'planned']);
  expect(lostBranchesAfter({ kind: 'Unknown', problem: '' }, rescue, lsn(100n))).toEqual(['kept', 'planned']);
});

test('a doubt is stored, and yields to a loss in either copy', () => {
  const [first, second] = ['1', '2'].map((digit) => digit.repeat(32));
  const doubts = withDoubts(NO_BRANCH_FACTS, [first, second], 'd'.repeat(12));
  const loss = withLost(NO_BRANCH_FACTS, [first], NO_RESCUE);
  for (const read of [unpackBranches(packBranches(doubts), loss), unpackBranches(packBranches(loss), doubts)])
    expect([[...read.lost.keys()], [...read.doubted]]).toEqual([[first], [[second, 'd'.repeat(12)]]]);
});
