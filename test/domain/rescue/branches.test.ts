import { expect, test } from 'vitest';
import { judgeAncestry, LOST_BRANCHES_MAX } from '../../../src/domain/rescue/branches.ts';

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
