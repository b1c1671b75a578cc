import { expect, test } from 'vitest';
import type { RescueEntry } from '../../../src/api/rescue.ts';
import { describePosition, storyOf } from '../../../src/status/model/rescue-story.ts';

const NOW_MS = Date.parse('2030-01-02T02:30:00Z');
const at = (time: string) => `2030-01-02T${time}.000Z`;
const TIMES = { lastKept: at('02:14:07'), lastSeen: at('02:21:40'), pageserverStarted: '2029-12-20T10:00:00.000Z' };
const RESTARTED = { ...TIMES, pageserverStarted: at('02:23:00') };
const PLAN: RescueEntry = {
  id: 'a',
  phase: 'Planned',
  lsn: '0/100',
  pageserverLsn: '0/100',
  committedLsn: '0/100',
  walLostBytes: 0,
  hasCompute: false,
  absent: [],
  deletes: [],
  times: TIMES,
};

const told = (more: Partial<RescueEntry>) =>
  Object.fromEntries(storyOf({ ...PLAN, ...more }, NOW_MS).map(({ label, texts }) => [label, texts.join('; ')]));

test('no plan rules out later commits, whatever a survivor says of its compute', () => {
  expect(told({})).toMatchObject({ Lost: 'no commit that the operator or the pageserver has seen' });
  expect(told({ hasCompute: true, survivor: 1 })['Unknown']).toContain('later commits');
  expect(told({ wasAtRest: true })['Unknown']).toMatch(/^[^;]*commits in the last moments[^;]*$/);
});

test('a plan says when its replica could not be compared with the pageserver', () => {
  expect(told({ survivor: 1, isUnproven: true })['Unknown']).toContain('no commit could be compared');
  expect(told({ survivor: 1 })['Unknown']).not.toContain('compared');
});

test('a plan warns of joined histories only if it keeps a replacing history that could not be compared', () => {
  const replaced = { survivor: 1, walLostBytes: 9, walReplacedBytes: 9 };
  expect(told({ ...replaced, isUnproven: true })['Unknown']).toContain('#two-histories-in-one-pageserver');
  for (const other of [replaced, { survivor: 1, walLostBytes: 9, isUnproven: true }])
    expect(told(other)['Unknown']).not.toContain('joined');
});

test('a plan that skips remote storage says so, and promises nothing from there', () => {
  const { Unknown, ...promises } = told({ skipsRemoteWal: true, walLostBytes: 1 });
  expect(Unknown).toMatch(/remote storage .* does not read that storage/);
  expect(Object.values(promises).join()).not.toContain('remote');
  expect(told({ walLostBytes: 1 })['Goes on']).toContain('remote storage');
});

test('a plan for a timeline whose WAL was never read says that it leaves replicas in quarantine unused', () => {
  expect(told({ restarts: [1], committedLsn: '0/0' })['Unknown']).toMatch(/quarantine.* unused/);
  expect(told({ restarts: [1], walLostBytes: 1, isPastUnknown: true })['Unknown']).toMatch(/quarantine.* unused/);
  expect(told({ restarts: [1], walLostBytes: 1 })['Unknown']).toMatch(/quarantine.* uses/);
  expect(told({ committedLsn: '0/0' })['Unknown']).not.toContain('quarantine');
});

test("a plan that refuses a compute does not promise the replicas in quarantine that end in the compute's term", () => {
  const plan = { restarts: [1], walLostBytes: 1 };
  expect(told({ ...plan, foreignTerm: '7' })['Unknown']).toMatch(/quarantine.* except replicas that end in term 7/);
  expect(told(plan)['Unknown']).not.toContain('except');
});

test('a pageserver that has restarted since the last read may have forgotten commits', () => {
  expect(told({ times: RESTARTED })).toMatchObject({
    Lost: expect.stringMatching(/^perhaps .* restarted at 02:23:00 UTC$/),
    Unknown: expect.stringMatching(/later commits.*partial segments/),
  });
  expect(told({ times: RESTARTED, readsPartialSegments: true })['Unknown']).not.toContain('partial');
  expect(told({ times: undefined })['Unknown']).toContain('later commits');
});

test('a position says what it means in time', () => {
  const describe = (more: Partial<RescueEntry>, nowMs = NOW_MS) => describePosition({ ...PLAN, ...more }, nowMs);
  expect(describe({ walLostBytes: 2_048 })).toBe(
    'at 0/100, last commit 02:14:07 UTC; without 2.0 KiB of committed WAL, last seen at about 02:21:40 UTC',
  );
  expect(describe({ lsn: '0/200' }, NOW_MS + 86_400_000)).toBe('at 0/200, commits to at least 2030-01-02 02:14:07 UTC');
});

test('the plan names the pods that restart, and how long it can be cancelled', () => {
  expect(told({ restarts: [2, 3], survivor: 1 })).toMatchObject({
    Changes: expect.stringContaining('the pods of safekeepers 2 and 3 restart'),
    Cancel: expect.stringContaining('copying'),
  });
  expect(told({ phase: 'Seeding' })).not.toHaveProperty('Cancel');
});

test('a plan that counts on remote WAL says what is lost if that WAL cannot be proven', () => {
  const remoteLsn = '0/1000000';
  expect(told({ remoteLsn, committedLsn: '0/900' })['Lost']).toContain('the commits from 0/100 to 0/900');
  expect(told({ remoteLsn, committedLsn: '0/2000000' })['Lost']).toContain('the commits from 0/100 to 0/1000000');
  expect(told({ remoteLsn })['Lost']).toMatch(/^no commit/);
});

test('a plan says how much a compute on outdated replicas loses', () => {
  expect(describePosition({ ...PLAN, foreignTerm: '3', walForeignBytes: 2_048 }, NOW_MS)).toMatch(
    /; gives up all commits of a compute on outdated replicas, at least 2.0 KiB$/,
  );
});

test('a plan warns that its restarts pause other timelines while a safekeeper is gone', () => {
  expect(told({ restarts: [2], absent: [1] })['Changes']).toMatch(/commits also pause .* without safekeeper 1/);
  expect(told({ restarts: [2] })['Changes']).not.toContain('pause');
  expect(told({ absent: [1] })['Changes']).not.toContain('pause');
});

test('a plan that gives up a compute says to save its rows before the rescue', () => {
  expect(told({ foreignTerm: '3', survivor: 1 })['Changes']).toMatch(/may crash .* pg_dump first/);
  expect(told({ survivor: 1 })['Changes']).not.toContain('pg_dump');
});

test('a plan warns that remote WAL may not continue the replica which is read first', () => {
  expect(told({ source: 1, remoteLsn: '0/200' })['Unknown']).toContain('continues the WAL of the remaining replica');
  for (const other of [{ source: 1 }, { remoteLsn: '0/200' }])
    expect(told(other)['Unknown']).not.toContain('continues');
});

test('a plan without any known commit warns that it may leave WAL in remote storage unused', () => {
  expect(told({ committedLsn: '0/0' })['Unknown']).toMatch(/remote storage .* cannot use.* copy them/);
  expect(told({ committedLsn: '0/0', survivor: 1 })['Unknown']).not.toContain('cannot use');
  expect(told({})['Unknown']).not.toContain('cannot use');
});

test('a loss is dated by the times that are known', () => {
  const when = (lostAfter?: string) =>
    describePosition({ ...PLAN, walLostBytes: 1, times: { lostAfter, lostUntil: at('02:20:00') } }, NOW_MS);
  expect(when(at('02:10:00'))).toMatch(/written between 02:10:00 UTC and 02:20:00 UTC$/);
  expect(when()).toMatch(/written before 02:20:00 UTC$/);
});
