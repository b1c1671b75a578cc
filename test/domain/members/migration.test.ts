import { expect, test } from 'vitest';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import { laggardsOf, leftBehind, type MigrationInput, planMigration } from '../../../src/domain/members/migration.ts';
import type { Membership } from '../../../src/domain/membership.ts';
import { type Answer, NO_EVIDENCE } from '../../../src/domain/observation.ts';
import type { Members } from '../../../src/domain/members/members.ts';
import { judgeReplicas } from '../../../src/domain/replicas/replica-state.ts';
import { configuration, id, ids, LOST, observe, present } from '../../support/domain/observations.ts';

const REPLACEMENTS = new Map([[id(3), id(4)]]);

function members(generation: number, current: number[], next?: number[]): Members {
  const membership = configuration(generation, current, next);
  const sets = [current, ...(next === undefined ? [] : [next])].map((set) => ids(...set));
  return { all: [...new Set(sets.flat())], sets, membership };
}

const plan = (input: Partial<MigrationInput>) =>
  planMigration({
    members: members(1, [1, 2, 3]),
    replacements: REPLACEMENTS,
    begun: [],
    isConfirmed: false,
    mayLeave: () => true,
    isUntouched: () => true,
    isStuck: false,
    mayRemoveMember: () => true,
    ...input,
  });

test('a safekeeper is replaced in its own place, because the order of the members counts', () => {
  expect(plan({ members: members(1, [3, 2, 1]) })).toMatchObject({ kind: 'Migrate', target: ids(4, 2, 1) });
});

test.each<[string, Partial<MigrationInput>]>([
  ['that may not leave yet', { mayLeave: () => false }],
  ['of a timeline without a configuration', { members: members(0, []) }],
  ['whose successor has the timeline already', { members: members(1, [1, 3, 4]) }],
  ['that the timeline never had', { members: members(1, [1, 2, 5]) }],
  ['that has left, as computes know', { members: members(3, [1, 2, 4]), begun: ids(3), isConfirmed: true }],
  ['while somebody moves it elsewhere', { members: members(2, [1, 2, 3], [1, 2, 5]) }],
])('nothing is done for a safekeeper %s', (_, input) => {
  expect(plan(input)).toBeUndefined();
});

test('a change that was begun goes on in the order of its beginning, whether the old member answers or not', () => {
  const input = { members: members(2, [1, 2, 3], [4, 2, 1]), mayLeave: () => false };
  expect(plan({ ...input, isUntouched: (each) => each !== id(4) })).toEqual({
    kind: 'Migrate',
    leaving: id(3),
    target: ids(4, 2, 1),
    empty: ids(4),
    givenUpBy: ids(3),
    absent: [],
  });
});

test('members that keep a majority from being level are named while no compute is connected', () => {
  const migration = plan({ members: members(2, [1, 2, 3], [1, 2, 4]) })!;
  const laggards = (answers: Record<number, Answer>) =>
    laggardsOf(migration, judgeReplicas(ids(1, 2, 3, 4), observe(answers), new Map(), NO_EVIDENCE));
  const [ahead, behind] = [present({ flushLsn: 2_000 }), present()];
  expect(laggards({ 1: behind, 2: behind, 3: ahead, 4: ahead })).toEqual(ids(1, 2));
  expect(laggards({ 1: behind, 2: ahead, 3: ahead, 4: ahead })).toEqual([]);
  expect(laggards({ 1: present({ compute: 'Streaming' }), 2: behind, 3: ahead, 4: ahead })).toEqual([]);
});

test('a change is taken back that waits for an empty member which cannot be filled', () => {
  const input = { members: members(2, [1, 2, 3], [1, 2, 4]), isStuck: true };
  const isUntouched = (each: SafekeeperId) => each !== id(4);
  expect(plan({ ...input, isUntouched })).toMatchObject({ kind: 'Abort', target: ids(1, 2, 3), givenUpBy: ids(4, 3) });
  expect(plan(input)).toMatchObject({ kind: 'Migrate', target: ids(1, 2, 4) });
});

test('a safekeeper that gives a replica up has to answer', () => {
  const input = { members: members(2, [1, 2, 3], [1, 2, 4]), begun: ids(3) };
  const without = (absent: number) => ({ ...input, mayRemoveMember: (each: SafekeeperId) => each !== id(absent) });
  expect(plan(without(3))).toMatchObject({ kind: 'Migrate', absent: ids(3) });
  expect(plan(without(4))).toMatchObject({ kind: 'Migrate', absent: [] });
  const undo = { replacements: new Map() };
  expect(plan({ ...without(4), ...undo })).toMatchObject({ kind: 'Abort', absent: ids(4) });
  // The change may be committed already, and is then finished.
  expect(plan({ ...without(3), ...undo })).toMatchObject({ kind: 'Abort', absent: ids(3) });
});

test('the last configuration is requested until it is confirmed', () => {
  const input = { members: members(3, [1, 2, 4]), begun: ids(3) };
  expect(plan(input)).toMatchObject({ kind: 'Migrate', target: ids(1, 2, 4) });
});

test('of several safekeepers that have left, each has to answer until the last configuration is confirmed', () => {
  const input = {
    members: members(5, [1, 4, 6]),
    begun: ids(3, 5),
    mayRemoveMember: (each: SafekeeperId) => each !== id(5),
  };
  expect(plan(input)).toMatchObject({ kind: 'Migrate', givenUpBy: ids(3, 5), absent: ids(5) });
});

test('what is no longer wanted is finished when it is committed, and taken back otherwise', () => {
  const input = { begun: ids(3), replacements: new Map() };
  expect(plan({ ...input, members: members(3, [1, 2, 4]) })).toMatchObject({ kind: 'Migrate', target: ids(1, 2, 4) });
  // The storage controller may have stored a change without telling a safekeeper.
  expect(plan(input)).toMatchObject({ kind: 'Abort', target: ids(1, 2, 3) });
  expect(plan({ ...input, isConfirmed: true })).toBeUndefined();
});

test('only a change that was begun for a replacement is taken back', () => {
  const input = { members: members(2, [1, 2, 3], [1, 2, 4]), replacements: new Map() };
  expect(plan({ ...input, begun: ids(3) })).toMatchObject({ kind: 'Abort', target: ids(1, 2, 3) });
  expect(plan(input)).toBeUndefined();
});

test('a replica counts as left behind when nothing of it can be missing elsewhere', () => {
  const now = configuration(3, [1, 2, 4]);
  const before = configuration(2, [1, 2, 3], [1, 2, 4]);
  const has = (membership: Membership, lsn: number) => present({ membership, flushLsn: lsn, commitLsn: lsn });
  const left = (answers: Readonly<Record<number, Answer>>, joint?: true) => {
    const observation = observe(answers);
    const known = joint === true ? members(2, [1, 2, 3], [1, 2, 4]) : members(3, [1, 2, 4]);
    return leftBehind(ids(3), known, judgeReplicas(known.all, observation, new Map(), NO_EVIDENCE), observation);
  };
  const whole = { 1: has(now, 3000), 2: has(now, 3000), 4: has(now, 3000) };
  expect(left({ ...whole, 3: has(before, 3000) })).toEqual(ids(3));
  expect(left({ ...whole, 3: has(before, 4000) })).toEqual([]);
  expect(left({ ...whole, 3: has(now, 3000) })).toEqual([]);
  expect(left({ ...whole, 3: has(configuration(0, []), 3000) })).toEqual([]);
  expect(left({ ...whole, 4: LOST, 3: has(before, 3000) })).toEqual([]);
  expect(left({ ...whole, 3: has(before, 3000) }, true)).toEqual([]);
  // Nobody asked to take the timeline from this one.
  expect(left({ ...whole, 5: has(before, 3000) })).toEqual([]);
});
