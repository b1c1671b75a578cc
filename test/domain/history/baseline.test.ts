import { describe, expect, test } from 'vitest';
import { withAllMembers } from '../../../src/domain/replicas/by-baseline.ts';
import { followPageserver, withFurtherMembers } from '../../../src/domain/history/baseline.ts';
import { lsn } from '../../../src/domain/lsn.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { withForgottenCommits } from '../../../src/domain/replicas/forgotten-commits.ts';
import { replacedFrom } from '../../../src/domain/rescue/branch-facts.ts';
import { learnPositions, NO_MEMBER_FACTS, recall } from '../../../src/domain/replicas/timeline-facts.ts';
import type { Witness } from '../../../src/domain/replicas/replica-state.ts';
import {
  configuration,
  id,
  LOST,
  planInput,
  present,
  SILENT,
  type StatusValues,
  statusOf,
  WALL_MS,
} from '../../support/domain/observations.ts';
import { changed, position, baselineOf, situation, written } from '../../support/domain/rescues.ts';

const baseline = baselineOf(written(800, [3, 1]), { commitLsn: lsn(800n) });
/** A replica whose timeline begins at `startLsn`. */
const since = (startLsn: number, values: StatusValues = {}) =>
  ({ kind: 'Status', status: { ...statusOf(values), timelineStartLsn: lsn(BigInt(startLsn)) } }) as const;

function statesOf(answers: Parameters<typeof planInput>[0], known = baseline): string {
  const { replicas } = planRecovery(planInput(answers, { baseline: known }));
  return replicas.map(({ state }) => state).join();
}

test('replicas that agree with each other are hollow when none has what all of them had', () => {
  const older = present({ flushLsn: 799, commitLsn: 799 });
  expect(statesOf({ 1: older, 2: older, 3: older })).toBe('Hollow,Hollow,Hollow');
  const anew = since(700);
  expect(statesOf({ 1: anew, 2: anew, 3: anew })).toBe('Hollow,Hollow,Hollow');
  expect(statesOf({ 1: anew, 2: LOST, 3: SILENT })).toBe('Hollow,Lost,Unreachable');
});

test('a replica that ends before it has gone back, whatever the others have', () => {
  const older = present({ flushLsn: 799, commitLsn: 799 });
  expect(statesOf({ 1: older, 2: present(), 3: older })).toBe('Hollow,Present,Hollow');
  expect(statesOf({ 1: present({ flushLsn: 800, commitLsn: 800 }), 2: older, 3: LOST })).toBe('Present,Hollow,Lost');
});

test('an older configuration is hollow only when no member has the newer one', () => {
  const [older, newer] = [1, 3].map((value) => present({ membership: configuration(value, [1, 2, 3]) }));
  const known = { ...baseline, generation: 3 };
  expect(statesOf({ 1: older, 2: older, 3: older }, known)).toBe('Hollow,Hollow,Hollow');
  expect(statesOf({ 1: older, 2: newer, 3: newer }, known)).toBe('Present,Present,Present');
});

test('a start that was not known before says nothing', () => {
  const anew = since(700);
  expect(statesOf({ 1: anew, 2: anew, 3: anew }, { ...baseline, startLsn: lsn(0n) })).toBe('Present,Present,Present');
});

test('the message says whether the timeline was created again or the disks are older', () => {
  const planOf = (answer: ReturnType<typeof present>) =>
    planRecovery(planInput({ 1: answer, 2: answer, 3: answer }, { baseline })).plan;
  const lost = { kind: 'Blocked', reason: 'QuorumLost', proposal: undefined };
  expect(planOf(since(700))).toMatchObject({
    ...lost,
    message: expect.stringContaining('a compute continued on replicas'),
  });
  expect(planOf(present({ flushLsn: 10, commitLsn: 10 }))).toMatchObject({
    ...lost,
    message: expect.stringContaining('all were rolled back'),
  });
});

test('a baseline is what all members have', () => {
  const witness = (member: number, values: StatusValues): Witness => ({
    id: id(member),
    state: 'Present',
    status: statusOf(values),
    message: '',
  });
  const record = baselineOf(written(900, [3, 1]));
  expect(withAllMembers(record, [witness(1, { commitLsn: 900 }), witness(2, { commitLsn: 850 })])).toMatchObject({
    startLsn: 1n,
    commitLsn: 850n,
    endLsn: 900n,
    generation: 0,
  });
  const refilled = { ...witness(3, {}), status: since(500).status };
  expect(withAllMembers(record, [witness(1, {}), refilled])).toMatchObject({ startLsn: 0n });
});

const LEVEL = written(1_000, [3, 1], [4, 800]);
const BEHIND = written(900, [3, 1], [4, 800]);
const RECORD = baselineOf(LEVEL, { commitLsn: 800n, readAtMs: 5 });

test.each([
  ['one may lag', [LEVEL, LEVEL, BEHIND], 'Present,Present,Present'],
  ['a last replica may lag', [LOST, LOST, BEHIND], 'Lost,Lost,Present'],
  ['two cannot both lag', [LEVEL, BEHIND, BEHIND], 'Present,Hollow,Hollow'],
  ['also beside a lost one', [LOST, BEHIND, BEHIND], 'Lost,Hollow,Hollow'],
  [
    'a tail that was never committed is no harm',
    [LEVEL, LEVEL, changed(written(5_000, [3, 1]), { commitLsn: 800n })],
    'Present,Present,Present',
  ],
  [
    'a later term within the commits is',
    [LEVEL, LEVEL, changed(written(5_000, [3, 1], [4, 800], [5, 900]), { commitLsn: 900n })],
    'Present,Present,Hollow',
  ],
  ['no majority overrules commits', [LEVEL, LEVEL, written(5_000, [3, 1], [4, 800], [5, 900])], 'Hollow,Hollow,Hollow'],
  ['nor does a higher term', [LEVEL, LEVEL, written(850, [3, 1])], 'Hollow,Hollow,Hollow'],
  [
    'two leaders behind its end cannot both be right',
    [written(2_000, [3, 1], [4, 800]), LOST, written(1_500, [3, 1], [4, 800], [5, 1_200])],
    'Hollow,Lost,Hollow',
  ],
])('the furthest commit: %s', (_name, [first, second, third], states) => {
  expect(statesOf({ 1: first!, 2: second!, 3: third! }, RECORD)).toBe(states);
});

test('the record grows with the witnesses, outlives them, and says when it was read', () => {
  const after = (answers: Parameters<typeof planInput>[0]) =>
    planRecovery(planInput(answers, { baseline: RECORD })).baseline;
  const later = written(2_000, [3, 1], [4, 800], [6, 1_000], [7, 1_000]);
  expect(after({ 1: LEVEL, 2: later, 3: SILENT })).toMatchObject({
    endLsn: 2_000n,
    term: 7n,
    terms: [{ term: 3n }, { term: 4n }, { term: 7n, lsn: 1_000n }],
    readAtMs: WALL_MS,
  });
  expect(after({ 1: LOST, 2: LOST, 3: LOST })).toEqual(RECORD);
  expect(after({ 1: LOST, 2: LOST, 3: LEVEL })).toEqual(RECORD);
  expect(after({ 1: LOST, 2: LOST, 3: written(5_000, [3, 1], [5, 700]) })).toEqual(RECORD);
});

test('it follows another history only once the pageserver has taken that, and keeps the loss', () => {
  const other = written(5_000, [3, 1], [4, 800], [5, 900]);
  const at = (pageserverLsn: bigint) => {
    const pageserver = position(pageserverLsn, { shortfall: { lsn: 900n, absent: [] } });
    return situation({ 1: other, 2: other, 3: other }, { baseline: RECORD, pageserver });
  };
  expect(at(900n)).toMatchObject({ planned: { baseline: RECORD }, plan: { survivor: undefined, foreignTerm: 5n } });
  expect(at(5_000n)).toMatchObject({
    planned: { plan: { reason: 'QuorumLost' }, baseline: { endLsn: 5_000n, replacedBytes: 100n } },
    plan: { survivor: 1n, foreignTerm: undefined, replacedBytes: 100n },
  });
});

test('only an accepted loss takes it back', () => {
  const answers = { 1: LOST, 2: LOST, 3: BEHIND };
  const before = { baseline: RECORD, replicas: new Map([[id(1), { commitLsn: lsn(1_000n) }]]) };
  const asked = planRecovery(planInput(answers, { baseline: RECORD }));
  expect(learnPositions(before, asked, 0).baseline).toEqual(RECORD);
  const decisions = { approved: undefined, forced: asked.plan.proposal.id };
  const after = learnPositions(before, planRecovery(planInput(answers, { baseline: RECORD, decisions })), 0);
  expect([after.baseline?.endLsn, after.replicas.get(id(1))]).toEqual([900n, { commitLsn: 900n }]);
});

test('a lost replica owes its committed WAL, even if it had forgotten its commit position', () => {
  const planned = planRecovery(planInput({ 1: LOST, 2: LOST, 3: BEHIND }, { baseline: RECORD }));
  const owed = (flushLsn: bigint, lastLogTerm = RECORD.term) => {
    const known = { generation: 0, term: RECORD.term, lastLogTerm, flushLsn, commitLsn: 200n };
    return learnPositions({ baseline: RECORD, replicas: new Map([[id(1), known]]) }, planned, 0).replicas.get(id(1));
  };
  expect(owed(950n)).toEqual({ commitLsn: 950n });
  expect(owed(1_100n)).toEqual({ commitLsn: RECORD.endLsn });
  expect(owed(950n, RECORD.term - 1n)).toEqual({ commitLsn: 200n });
});

test("a lost replica also owes the commits after the baseline's end, unless they were given up", () => {
  const commitLsn = RECORD.endLsn + 100n;
  const replicas = new Map([[id(1), { commitLsn }]]);
  const owed = (owedLsn?: bigint) =>
    recall(NO_MEMBER_FACTS, { baseline: { ...RECORD, owedLsn }, replicas }).recorded.get(id(1))?.commitLsn;
  expect([owed(commitLsn), owed()]).toEqual([commitLsn, undefined]);
});

test('the horizon of a disk from before a rescue makes no seed hollow', () => {
  const seed = changed(written(1_000, [3, 1_000]), { peerHorizonLsn: 4_000n });
  const record = baselineOf(seed, { commitLsn: 1_000n });
  expect(statesOf({ 1: seed, 2: seed, 3: seed }, { ...record, rescue: '0123456789ab' })).toBe(
    'Present,Present,Present',
  );
  expect(statesOf({ 1: seed, 2: seed, 3: seed }, record)).toBe('Hollow,Hollow,Hollow');
});

test.each([
  [800n, 'Present,Present,Hollow'],
  [700n, 'Hollow,Hollow,Hollow'],
])('a decision at %i gives up only what had left the history by then', (decidedLsn, states) => {
  expect(statesOf({ 1: LEVEL, 2: LEVEL, 3: written(850, [3, 1]) }, { ...RECORD, decidedLsn })).toBe(states);
});

test('beside a disk that went back, a replica behind the pageserver may merely lag', () => {
  const statesWith = (endLsn: number) => {
    const answers = { 1: written(endLsn, [3, 1]), 2: written(990, [3, 1]), 3: written(1_000, [3, 1]) };
    const { replicas } = planRecovery(planInput(answers, { baseline, ingested: position(1_000n) }));
    return replicas.map(({ state }) => state).join();
  };
  expect(statesWith(700)).toBe('Hollow,Present,Present');
  expect(statesWith(990)).toBe('Hollow,Hollow,Present');
});

test('an uncommitted tail does not make a horizon from before a rescue count', () => {
  const tail = changed(written(5_000, [3, 1]), { commitLsn: 800n, peerHorizonLsn: 2_000n });
  const answers = { 1: written(900, [3, 1], [4, 800]), 2: tail, 3: LOST };
  expect(statesOf(answers, { ...baseline, rescue: 'a'.repeat(12) })).toBe('Present,Present,Lost');
});

test('after a rescue, a horizon within the most advanced log still shows that the others went back', () => {
  const [ahead, back] = [
    changed(written(2_000, [3, 1]), { commitLsn: 900n, peerHorizonLsn: 2_000n }),
    written(900, [3, 1]),
  ];
  expect(statesOf({ 1: back, 2: ahead, 3: back }, { ...baseline, rescue: 'a'.repeat(12) })).toBe(
    'Hollow,Present,Hollow',
  );
});

test('the record follows the commits of a history that nobody has accepted yet', () => {
  const further = written(2_000, [3, 1]);
  const planned = planRecovery(
    planInput({ 1: further, 2: further, 3: further }, { baseline: { ...baseline, replacedBytes: 5n } }),
  );
  expect(planned).toMatchObject({ plan: { reason: 'QuorumLost' }, baseline: { endLsn: 2_000n, replacedBytes: 5n } });
});

test('a pageserver that has returned to a replaced history reopens the conflict', () => {
  const [replaced, later] = [written(900, [3, 1]), written(2_000, [3, 1], [4, 800])];
  const conflictAt = (at: bigint) => {
    const known = { baseline: baselineOf(later, { replacedBytes: 100n }), ingested: position(at) };
    return planRecovery(planInput({ 1: replaced, 2: later, 3: later }, known)).baseline!.conflict;
  };
  expect(conflictAt(900n)).toHaveLength(2);
  expect(conflictAt(1_500n)).toBeUndefined();
});

test('nobody waits for a compute to refill a replica that has committed another history', () => {
  const kept = changed(written(1_000, [3, 1], [4, 500]), { compute: 'Streaming', computes: 1 });
  const known = { baseline: baselineOf(kept, { commitLsn: 1_000n, decidedLsn: 1_000n }) };
  const planWith = (endLsn: number) =>
    planRecovery(planInput({ 1: written(endLsn, [3, 1]), 2: kept, 3: kept }, known)).plan;
  expect(planWith(700)).toMatchObject({ remedy: 'ReplaceReplica' });
  expect(planWith(400)).not.toMatchObject({ remedy: 'ReplaceReplica' });
});

test.each([
  ['a third safekeeper that turns up', [1, 2], [1, 2, 3], {}, 0n],
  ['two members that stay alone', [1, 2], [1, 2], {}, 800n],
  ['a fourth safekeeper', [1, 2, 3], [4], {}, 800n],
  ['members that were not stored', [], [3], {}, 800n],
  ['a third member after a rescue', [1, 2], [3], { decidedLsn: 800n }, 800n],
  ['a third member by a configuration', [1, 2], [3], { generation: 1 }, 800n],
])('what all members had committed, for %s', (_, seen, now, change, commitLsn) => {
  expect(withFurtherMembers({ ...baseline, ...change }, seen.map(id), now.map(id))).toMatchObject({ commitLsn });
});

test.each([
  ['no baseline', undefined],
  [
    'a baseline from before the first election',
    { ...baseline, startLsn: 0n, commitLsn: 0n, endLsn: 0n, term: 0n, terms: [] },
  ],
])('the WAL that a relay claims is no known commit, even with %s', (_, known) => {
  const relay = changed(written(5_000, [0, 1_000]), { timelineStartLsn: 1_000n });
  expect(planRecovery({ ...planInput({ 1: relay, 2: LOST, 3: LOST }), baseline: known }).baseline).toEqual(known);
});

describe('the span of replaced commits begins where the histories diverge', () => {
  const old = baselineOf(written(300, [1, 100]), { readAtMs: 5_000 });
  const follow = (known, answer) =>
    followPageserver(known, [answer.status], position(answer.status.flushLsn, { shortfall: { lsn: 150n } }));

  test('if only the pageserver had shown the last of them, which count as lost too', () => {
    expect(follow({ ...old, owedLsn: 450n }, written(900, [1, 100], [2, 200]))).toMatchObject({
      replacedBytes: 250n,
      replacedSpan: { fromLsn: 200n, untilLsn: 300n, untilMs: 5_000 },
    });
  });

  test('if a third history diverges earlier than the second', () => {
    const second = follow(old, written(900, [1, 100], [2, 200]));
    expect(follow(second, written(1_000, [1, 100], [3, 160]))).toMatchObject({
      replacedBytes: 840n,
      replacedSpan: { fromLsn: 160n, untilLsn: 300n },
    });
  });

  test('if they all lay after the baseline', () => {
    const recorded = new Map([[id(1), { isHollow: true, flushLsn: 300n, commitLsn: 450n, lastLogTerm: 1n }]]);
    const { observation } = planInput({ 1: written(900, [1, 100], [2, 300]) });
    const after = withForgottenCommits(old, { observation, recorded, ingested: position(900n) })!;
    expect(after).toMatchObject({ replacedBytes: 150n, replacedSpan: { fromLsn: 300n } });
    expect(replacedFrom(old, after)).toBe(300n);
  });
});
