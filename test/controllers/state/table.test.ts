import { expect, test } from 'vitest';
import { bounds } from '../../../src/api/bounds.ts';
import { clusterStatusSchema } from '../../../src/api/cluster-status.ts';
import { takeCensus } from '../../../src/controllers/cluster/census.ts';
import { Brake } from '../../../src/controllers/state/brake.ts';
import { packPositions, unpackPositions } from '../../../src/api/packed-positions.ts';
import { TimelineTable } from '../../../src/controllers/state/table.ts';
import { NO_MEMBER_FACTS } from '../../../src/domain/replicas/timeline-facts.ts';
import { id, ids } from '../../support/domain/observations.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const timeline = (number: number) =>
  ({ tenantId: 'a'.repeat(32), timelineId: String(number).padStart(32, '0') }) as never;
const tableOf = (status = {}) => new TimelineTable({ metadata: {}, status } as never, [], new FakeClock());
const ALL = ids(1, 2, 3);
const WHOLE = { ...NO_MEMBER_FACTS, members: ALL, membersWhenWhole: ALL, holders: ALL };

/** A scan in which each safekeeper lists so many timelines; undefined for one that does not respond. */
function scan(table: TimelineTable, counts: Record<number, number | undefined>, process = 1) {
  const views = Object.entries(counts).map(([number, length]) => {
    const names = Array.from({ length: length ?? 0 }, (_, at) => table.names.intern(timeline(at)));
    const timelines = length === undefined ? undefined : table.names.toMap(names, undefined);
    return { id: id(Number(number)), state: { kind: timelines ? 'Reachable' : 'Unreachable' }, timelines, process };
  });
  table.follow(
    { views: new Map(views.map((view) => [view.id, view])), startedMs: 0 } as never,
    views as never,
    undefined,
  );
  return table;
}

function judged(reason: string, witnesses = ALL, members = ALL) {
  const table = scan(tableOf(), Object.fromEntries(members.map((member) => [member, 1])));
  const record = table.add(timeline(0));
  record.learn({ memberFacts: { ...WHOLE, members, replaced: ids(9) } });
  const conditions = [{ type: 'Ready', status: reason === 'AllReplicasPresent' ? 'True' : 'False', reason }];
  const verdict = {
    conditions,
    sets: [members],
    memberCount: members.length,
    witnesses,
    serving: witnesses,
    having: witnesses,
    unanswered: [],
    detached: reason === 'ReplicaStuck' ? ids(2) : undefined,
    isObsolete: reason === 'TimelineDeleted',
  };
  record.judge(verdict as never, Number.MAX_SAFE_INTEGER);
  return table;
}

test.each([
  ['is redundant', () => judged('AllReplicasPresent'), false, true],
  ['lacks a replica', () => judged('ReplicaLost', ids(1, 2)), false, false],
  ['lacks one of five', () => judged('ReplicaLost', ids(1, 2, 3, 4), ids(1, 2, 3, 4, 5)), false, true],
  ['lacks two of five', () => judged('ReplicaLost', ALL, ids(1, 2, 3, 4, 5)), false, false],
  ['has one that takes no WAL', () => judged('ReplicaStuck'), false, false],
  ['was deleted', () => judged('TimelineDeleted', ids(3)), false, true],
  ['is being moved', () => judged('AllReplicasPresent'), true, false],
  [
    'has a safekeeper that has just gone',
    () => scan(judged('AllReplicasPresent'), { 1: 1, 2: 1, 3: undefined }),
    false,
    false,
  ],
  [
    'has safekeepers with new processes',
    () => scan(judged('AllReplicasPresent'), { 1: 1, 2: 1, 3: 1 }, 2),
    false,
    false,
  ],
])('whether a safekeeper may be stopped while a timeline %s', (_, table, isMigrating, allowed) => {
  expect(takeCensus(table(), () => isMigrating).maintenance).toMatchObject({ allowed, holding: allowed ? 0 : 1 });
});

test('a safekeeper is verified when its process has shown its replicas, and needed while it is a member', () => {
  const table = judged('ReplicaLost', ids(1, 2));
  expect(ALL.map((member) => table.isVerified(member))).toEqual([true, true, false]);
  expect(scan(table, { 1: 1, 2: 1, 3: 1 }, 2).isVerified(id(1))).toBe(false);
  expect([table.needs(id(3)), table.needs(id(4))]).toEqual([true, false]);
});

test('members that cannot be derived are stored compactly in the status, as far as they fit', () => {
  const count = bounds.recordCountMax + 5;
  const table = scan(tableOf(), { 1: count });
  for (const record of table.values()) record.learn({ memberFacts: WHOLE });
  expect(JSON.stringify(table.stored.write(table.values(), ALL)).length).toBeLessThan(count);
  const status = table.stored.write(table.values(), ids(1, 2, 3, 4));
  expect(JSON.stringify(status).length).toBeLessThan(9 * count);

  // An operator that has seen no list passes everything on.
  const blind = scan(tableOf(clusterStatusSchema.parse(status)), { 1: undefined });
  const next = scan(tableOf(blind.stored.write(blind.values(), ALL)), { 1: count });
  expect([...next.values()].filter(({ memberFacts }) => memberFacts.members.length === 3)).toHaveLength(
    bounds.recordCountMax,
  );
});

test('the status of an earlier version gives baselines, missing timelines and safekeepers that have left', () => {
  const nameOf = (number: number) => Object.values(timeline(number)).join('/');
  const blind = tableOf({
    baselines: [`${nameOf(0)} 0/10 0/20`, `${nameOf(8)} 0/10 0/20`],
    missing: { count: 1, names: [nameOf(9)] },
    safekeepers: [{ id: 3, timelines: 2 }],
  });
  // The first new operator reaches no safekeeper.
  expect(scan(blind, { 3: undefined }).unseenCount).toBe(1);
  const table = tableOf(blind.stored.write(blind.values(), ALL));
  scan(table, { 1: 1, 2: 1, 4: 0 });
  expect([...table.values()].map(({ name }) => name.key)).toEqual([nameOf(9), nameOf(0)]);
  expect(table.get(nameOf(0))).toMatchObject({
    positions: { baseline: { startLsn: 16n, commitLsn: 32n } },
    memberFacts: { holders: ALL },
  });
});

test('a cluster counts as emptied only when every safekeeper has sent an empty list', () => {
  const status = { safekeepers: [1, 2, 3].map((number) => ({ id: number, timelines: number * 10 })) };
  const table = tableOf(status);
  expect(scan(table, { 1: 0, 2: undefined, 3: 0 }).unnamedCount).toBe(0);
  expect(scan(table, { 1: 0, 2: 0, 3: 0 }).unnamedCount).toBe(30);
  // One new timeline does not replace thirty.
  expect(scan(table, { 1: 1, 2: 1, 3: 1 }).unnamedCount).toBe(30);
  expect(scan(tableOf(status), { 1: 0, 2: 0, 3: 1 }).unnamedCount).toBe(0);
});

test('positions are read as they were written, and malformed ones are left out', () => {
  const line = '10:20:3:28:5:6b2f0000:272ae12853ba:1:4:10:5:18 1:20:ffffffffffffffff:5:4:1 2:1f';
  expect(packPositions(unpackPositions(line))).toBe(line);
  expect(unpackPositions(line).baseline).toMatchObject({ endLsn: 0x28n, rescue: '272ae12853b9', replacedBytes: 0n });
  // As earlier releases wrote them.
  expect(unpackPositions('10:20').baseline).toMatchObject({ startLsn: 0x10n, commitLsn: 0x20n, endLsn: 0x20n });
  const { baseline } = unpackPositions('10:20:3 1:24:30:5:4:1 2:1f');
  expect(baseline).toMatchObject({ commitLsn: 0x20n, generation: 3, endLsn: 0x24n, terms: [], readAtMs: 0 });
  expect(packPositions(unpackPositions('x 1:-1 2:10000000000000000 3:1:1:1:1:100000000 :'))).toBe('- 3:1');
});

test('the brake follows losses and scans without being told', () => {
  const table = scan(tableOf(), { 1: 4, 2: 4, 3: 4 });
  const spec = {
    replace: new Map(),
    drain: new Map(),
    recovery: { gracePeriodMs: 1_000, maxUnavailablePercent: 50, maxLostPercent: 25 },
  };
  let switches = 0;
  const brake = new Brake(table, () => switches++);
  const isEngaged = () => brake.reason(spec) !== undefined;
  const lose = (number, safekeeper) =>
    table.add(timeline(number)).learn({ memberFacts: WHOLE, losses: new Map([[id(safekeeper), { sinceMs: 0 }]]) });
  lose(0, 1);
  expect(isEngaged()).toBe(false);
  lose(1, 2);
  expect(isEngaged()).toBe(true);
  table.remove(table.add(timeline(1)));
  expect(isEngaged()).toBe(false);
  scan(table, { 1: 1, 2: undefined, 3: undefined });
  expect(isEngaged()).toBe(true);
  expect(switches).toBe(3);
});

test('a loss that a list shows counts in every scan until its timeline is read', () => {
  const table = judged('AllReplicasPresent');
  const record = table.add(timeline(0));
  record.judge(record.verdict!, 1);
  const views = new Map(table.inventory.views);
  views.set(id(2), { ...views.get(id(2))!, timelines: new Map() });
  const scanAt = (startedMs: number) => {
    const found = table.follow({ views, startedMs }, [...views.values()], undefined);
    return [found.contradicted.length, found.stillContradicted.length];
  };
  expect(scanAt(2)).toEqual([1, 0]);
  expect(scanAt(3)).toEqual([0, 1]);
  record.judge({ ...record.verdict!, having: ids(1, 3) }, Number.MAX_SAFE_INTEGER);
  expect(scanAt(4)).toEqual([0, 0]);
});
