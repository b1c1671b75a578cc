import { describe, expect, test } from 'vitest';
import type { Answer } from '../../../src/domain/observation.ts';
import { EMPTY_MEMORY } from '../../../src/domain/recovery/recovery-memory.ts';
import { decisionFor, judgeDecision, parseDecision } from '../../../src/domain/rescue/decision.ts';
import { foreignBytesOf } from '../../../src/domain/rescue/foreign-compute.ts';
import { needsRescue, planRescue } from '../../../src/domain/rescue/plan-rescue.ts';
import { lostBytesOf } from '../../../src/domain/rescue/rescue-plan.ts';
import { CORRUPT, LOST, NOW_MS, SILENT, statusOf } from '../../support/domain/observations.ts';
import {
  ALL_LOST,
  type Answers,
  at,
  changed,
  damaged,
  from,
  position,
  baselineOf,
  situation,
  written,
  TIMELINE,
} from '../../support/domain/rescues.ts';
import { proposeHistory } from '../../../src/domain/replicas/conflict.ts';

const isDecided = (plan, text: string) => judgeDecision(TIMELINE, plan, parseDecision(text)) === 'Decided';

test.each<[string, Answers, string]>([
  ['all reach it', { 1: at(1_000), 2: at(1_000), 3: at(1_200) }, 'Present Present Present'],
  ['a minority may merely lag', { 1: at(1_000), 2: at(1_000), 3: at(800) }, 'Present Present Present'],
  ['a majority once had its WAL', { 1: at(1_000), 2: at(800), 3: at(800) }, 'Present Hollow Hollow'],
  ['all end before it', { 1: at(800), 2: at(800), 3: at(800) }, 'Hollow Hollow Hollow'],
  ['the survivor ends before it', { 1: at(800), 2: LOST, 3: LOST }, 'Hollow Lost Lost'],
  ['all begin behind it', { 1: from(2_000n, 3_000), 2: from(2_000n, 3_000), 3: LOST }, 'Hollow Hollow Lost'],
  ['a page header is no gap', { 1: from(1_040n, 3_000), 2: from(1_040n, 3_000), 3: LOST }, 'Present Present Lost'],
])('replicas and the pageserver: %s', (_name, answers, states) => {
  expect(situation(answers).planned.replicas.map(({ state }) => state)).toEqual(states.split(' '));
});

test('members that are only away need no rescue', () => {
  expect(needsRescue(situation({ 1: at(1_000), 2: SILENT, 3: SILENT }).planned)).toBe(false);
  expect(needsRescue(situation({ 1: at(1_000), 2: at(1_000), 3: LOST }).planned)).toBe(false);
  expect(needsRescue(situation({ 1: at(1_000), 2: LOST, 3: LOST }).planned)).toBe(true);
});

test.each<[string, Answers, object, object]>([
  ['a survivor', { 1: LOST, 2: at(1_200), 3: LOST }, {}, { survivor: 2n, lsn: 1_200n }],
  ['a survivor behind the pageserver', { 1: LOST, 2: at(800), 3: LOST }, {}, { survivor: undefined, lsn: 1_000n }],
  [
    'remote WAL after a survivor',
    { 1: LOST, 2: at(1_200), 3: LOST },
    { remoteLsn: 5_000n, managed: [] },
    { survivor: undefined, source: undefined },
  ],
  [
    'remote WAL after a survivor, beside which restore would create no seed',
    { 1: LOST, 2: at(1_200), 3: LOST },
    { remoteLsn: 5_000n },
    { survivor: undefined, source: 2n },
  ],
  [
    'remote WAL after all replicas',
    { 1: at(1_100), 2: at(1_200), 3: at(1_100) },
    { remoteLsn: 5_000n },
    { survivor: undefined, source: 2n },
  ],
  [
    'commits that have filled the segment of a survivor that the pageserver has',
    { 1: LOST, 2: at(1_000), 3: LOST },
    { remoteLsn: undefined, committedLsn: 20_000_000n },
    { survivor: undefined },
  ],
  ['an unreachable member', { 1: at(1_200), 2: LOST, 3: SILENT }, {}, { survivor: 1n, absent: [3n] }],
  ['a replica that does not load', { 1: LOST, 2: LOST, 3: CORRUPT }, {}, { absent: [3n] }],
  ['outdated WAL without restore', { 1: at(800), 2: LOST, 3: LOST }, { managed: [] }, { deletes: [1n] }],
  [
    'a compute that has started on outdated replicas',
    { 1: at(800, { compute: 'Streaming' }), 2: at(800, { compute: 'Streaming' }), 3: LOST },
    {},
    { survivor: undefined, foreignTerm: 3n, committedLsn: 0n },
  ],
  [
    'a compute that refills replicas from a survivor',
    { 1: at(800, { compute: 'Streaming' }), 2: LOST, 3: at(1_200, { compute: 'Streaming' }) },
    {},
    { survivor: 3n, foreignTerm: undefined },
  ],
])('the plan for %s', (_name, answers, changes, expected) => {
  expect(situation(answers, changes).plan).toMatchObject({ ...expected, refusal: undefined });
});

test.each([{ replacedEndLsn: 9_000n }, { replacedBytes: 1n }])(
  'a plan counts on no remote WAL beside a history that was left: %o',
  (left) => {
    const { input } = situation({ 1: LOST, 2: LOST, 3: LOST }, { remoteLsn: 5_000n });
    const remoteLsnWith = (more: object) => planRescue({ ...input, baseline: baselineOf(at(1_000), more) }).remoteLsn;
    expect([remoteLsnWith({}), remoteLsnWith(left)]).toEqual([5_000n, 0n]);
  },
);

test('a plan counts on no remote WAL in a segment that a refused compute has filled', () => {
  const changes = { baseline: baselineOf(written(1_000, [3, 1])), remoteLsn: 2n ** 25n };
  const { plan } = situation({ ...ALL_LOST, 1: written(2 ** 24 + 500, [3, 1], [4, 800]) }, changes);
  expect(plan).toMatchObject({ foreignTerm: 4n, remoteLsn: 0n });
});

test.each([
  ['its last commit', { continuity: 'Yes', lsn: 760n, askedLsn: 800n }, undefined],
  ['only a commit of an earlier term', { continuity: 'Yes', lsn: 460n, askedLsn: 800n }, 3n],
  ['a commit before the end of its WAL', { continuity: 'Yes', lsn: 660n, askedLsn: 700n }, 3n],
  ['no commit to compare', { continuity: 'Unknown', lsn: 800n, askedLsn: 800n }, 3n],
])('the verdict on a silent compute behind a pageserver that has %s', (_name, sharedCommit, foreignTerm) => {
  const lagging = changed(written(800, [2, 1], [3, 500]), { compute: 'Streaming', sharedCommit });
  const { input, plan } = situation({ ...ALL_LOST, 1: lagging });
  expect(plan.foreignTerm).toBe(foreignTerm);
  expect(planRescue(input, '', { ...plan, foreignTerm: 3n }).foreignTerm).toBe(foreignTerm);
});

test.each([
  ['No', 3n],
  ['Yes', undefined],
  ['Unknown', undefined],
])('a compute on a disk from before the seeds is refused only for its bytes: %s', (continuity, foreignTerm) => {
  const baseline = baselineOf(written(1_000, [3, 1]), { startLsn: 1_000n, terms: [], rescue: 'a', decidedLsn: 1_000n });
  const sharedCommit = { continuity, lsn: 960n, askedLsn: 1_000n };
  const old = changed(written(1_500, [3, 1]), { compute: 'Streaming', sharedCommit });
  expect(situation({ ...ALL_LOST, 1: old }, { baseline }).plan.foreignTerm).toBe(foreignTerm);
});

test.each([
  ['only there', 'None', 'Streaming', { foreignTerm: 3n, survivor: undefined, source: 1n }],
  ['also on the best replica', 'Streaming', 'Streaming', { foreignTerm: undefined, survivor: 1n }],
  ['nowhere', 'None', 'None', { foreignTerm: undefined, survivor: 1n }],
])('a replica has other WAL in the same term, and a compute streams %s', (_name, onBest, compute, expected) => {
  const best = changed(written(1_000, [2, 1], [3, 500]), { compute: onBest });
  const sharedCommit = { continuity: 'No', lsn: 560n, askedLsn: 600n };
  const other = changed(written(600, [2, 1], [3, 500]), { compute, sharedCommit, commitLsn: 500n });
  expect(situation({ 1: best, 2: other, 3: LOST }, { baseline: baselineOf(best) }).plan).toMatchObject(expected);
});

test('the id of a plan stays while the baseline follows a compute that the plan gives up', () => {
  const planAt = (end: number) => {
    const log = changed(written(end, [2, 2_000]), { compute: 'Streaming' });
    const baseline = baselineOf(log, { replacedBytes: 0n });
    return situation({ 1: log, 2: written(1_000, [1, 100]), 3: LOST }, { baseline }).plan;
  };
  const [earlier, later] = [planAt(3_000), planAt(4_000)];
  expect(lostBytesOf(later) - lostBytesOf(earlier)).toBe(1_000n);
  expect(later).toMatchObject({ id: earlier.id, refusal: undefined });
});

test('a compute that is still sending WAL is not taken for one without it', () => {
  const each = at(800, { compute: 'Streaming' });
  const { plan } = situation({ 1: each, 2: each, 3: LOST }, { sinceMs: NOW_MS, memory: EMPTY_MEMORY });
  expect(plan.foreignTerm).toBeUndefined();
});

test('a replica that another compute has written past the pageserver is no survivor', () => {
  const baseline = baselineOf(written(1_000, [3, 1]));
  const { plan } = situation({ ...ALL_LOST, 1: written(1_500, [3, 1], [4, 800]) }, { baseline });
  expect(plan).toMatchObject({ survivor: undefined, foreignTerm: 4n, lsn: 1_000n, refusal: undefined });
});

describe('a survivor with a tail that a later term has replaced', () => {
  const baseline = baselineOf(written(1_000, [3, 1], [4, 800]));
  const answers = { ...ALL_LOST, 1: changed(written(5_000, [3, 1]), { commitLsn: 790n }) };

  test('is neither copied nor proposed once the pageserver has passed the fork', () => {
    const { planned, plan, needsNobody } = situation(answers, { baseline });
    expect(planned.plan).toMatchObject({ reason: 'QuorumLost', proposal: undefined });
    expect(plan).toMatchObject({ survivor: undefined, lsn: 1_000n, foreignTerm: undefined, refusal: undefined });
    expect(needsNobody).toBe(true);
  });

  test('needs a person if it could have elected a compute', () => {
    expect(situation(answers, { baseline, hadOutdatedVoters: true }).needsNobody).toBe(false);
  });

  test('before that gives the pageserver only its sound WAL, with the loss of what the later term has committed', () => {
    const { planned, plan, needsNobody } = situation(answers, {
      baseline,
      pageserver: position(700n),
      committedLsn: 1_000n,
    });
    expect(planned.plan).toMatchObject({ proposal: { walLostBytes: 200n } });
    expect([plan.survivor, plan.source, lostBytesOf(plan), needsNobody]).toEqual([undefined, 1n, 200n, false]);
  });
});

test.each([1_200, 9_000])('a known loss stays when a new compute has written up to %i', (end) => {
  const each = written(end, [1, 1_000]);
  const changes = {
    baseline: baselineOf(written(1_500, [3, 1])),
    committedLsn: 1_500n,
    pageserver: position(BigInt(end)),
  };
  const { plan, needsNobody } = situation({ 1: each, 2: each, 3: each }, changes);
  expect([plan.survivor, lostBytesOf(plan), needsNobody]).toEqual([1n, 500n, false]);
});

describe('hollow replicas that are filled past the pageserver', () => {
  const hollow = {
    ...statusOf({ term: 2, lastLogTerm: 2, flushLsn: 100, commitLsn: 100 }),
    generation: 0,
    isHollow: true,
  };
  const recorded = new Map([1n, 2n, 3n].map((id) => [id, hollow]));
  const filled = (ingested: object, baseline?: object) => {
    const each = written(1_500, [2, 100], [4, 100]);
    return situation(
      { 1: each, 2: each, 3: each },
      { recorded, baseline, ingested: { ...position(1_000n), ...ingested } },
    );
  };

  test('count once the pageserver has moved', () => {
    expect(filled({}).planned.plan.kind).toBe('Settled');
  });

  test('are neither safe nor a survivor before that', () => {
    const { planned, plan } = filled({ shortfall: { lsn: 1_000n, absent: [] } });
    expect(planned.plan).toMatchObject({ reason: 'QuorumLost' });
    expect(plan).toMatchObject({ survivor: undefined, foreignTerm: undefined, refusal: 'WalBehindGap' });
  });

  test('have another history if a compute with an earlier term has shown itself', () => {
    const empty = changed(written(100, [2, 100], [3, 600]), { lastLogTerm: 2n });
    const { baseline } = situation({ 1: empty, 2: empty, 3: empty }).planned;
    expect(baseline).toMatchObject({ endLsn: 1_000n, term: 3n });
    const { plan } = filled({ shortfall: { lsn: 1_000n, absent: [] } }, baseline);
    expect(plan).toMatchObject({ survivor: undefined, foreignTerm: 4n, refusal: undefined });
  });
});

test.each([
  ['lost, and a compute writes to it', { compute: 'Streaming' }, [], undefined],
  ['lost, and its disk is back', {}, [], 2n],
  ['away, and a compute writes to it', { compute: 'Streaming' }, [2n], 2n],
])('before the pageserver moves, of a replica that was %s', (_name, more, absent, survivor) => {
  const ingested = { ...position(1_000n), shortfall: { lsn: 1_000n, absent } };
  expect(situation({ ...ALL_LOST, 2: at(1_500, more) }, { ingested }).plan.survivor).toBe(survivor);
});

test.each<[string, Answers, object]>([
  ['TooFewSafekeepers', { 1: LOST, 2: SILENT, 3: SILENT }, {}],
  ['PageserverNotNamed', ALL_LOST, { pageserver: { kind: 'NotConfigured' } }],
  ['PageserverUnreachable', { ...ALL_LOST, 1: at(1_200) }, { pageserver: { kind: 'Unknown', problem: 'timeout' } }],
  ['NotOnPageserver', ALL_LOST, { pageserver: { kind: 'NoTimeline' } }],
  ['ConfigurationUnknown', ALL_LOST, { membership: undefined }],
  ['WalBehindGap', { ...ALL_LOST, 1: from(2_000n, 3_000) }, {}],
  ['ShardsDiffer', ALL_LOST, { pageserver: position(1_000n, { highestLsn: 1_100n }) }],
  ['SafekeeperTooOld', { 1: at(800), 2: LOST, 3: LOST }, { managed: [], hasLastingTombstones: true }],
  ['PodNotRestartable', { 1: at(800), 2: LOST, 3: LOST }, { unrestartable: [1n] }],
])('%s is refused, whoever decides', (refusal, answers, changes) => {
  const found = situation(answers, changes);
  expect(found.plan.refusal).toBe(refusal);
  expect(isDecided(found.plan, `${found.plan.id} gone=2,3 delete-outdated`)).toBe(false);
  expect(found.needsNobody).toBe(false);
});

test('an empty replica that a compute may refill with outdated WAL is deleted with the same consent', () => {
  const empty = changed(at(0), { hasMetCompute: true });
  const deletesOf = (second: Answers[2]) => situation({ 1: empty, 2: second, 3: LOST }, { managed: [] }).plan.deletes;
  expect(deletesOf(at(800))).toEqual([1n, 2n]);
  expect(deletesOf(LOST)).toEqual([]);
});

test('a decision names all that the plan gives up, and fits no plan that loses more', () => {
  const answers = { 1: at(800), 2: LOST, 3: SILENT };
  const { plan } = situation(answers, { managed: [] });
  const decides = (text: string) => isDecided(plan, text);
  const whole = decisionFor(TIMELINE, plan);
  expect([whole, ` ${whole.toUpperCase()}\r\n`].map(decides)).toEqual([true, true]);
  expect([plan.id, `${plan.id} gone=3`, `${plan.id} gone=2 delete-outdated`].some(decides)).toBe(false);

  const worse = situation(answers, { managed: [], committedLsn: 1_300n }).plan;
  expect([lostBytesOf(plan), lostBytesOf(worse)]).toEqual([0n, 300n]);
  expect(isDecided(worse, whole)).toBe(false);
});

test('a decision fits one timeline and the least that it keeps, and lasts while the plan only gains WAL', () => {
  const { input, plan } = situation(ALL_LOST);
  const planAt = (lsn: bigint, earlier?: typeof plan) =>
    planRescue({ ...input, pageserver: position(lsn) } as never, '', earlier);
  const other = planRescue({ ...input, timeline: { ...TIMELINE, timelineId: 'c'.repeat(32) } } as never);
  expect(new Set([plan.id, other.id, planAt(2_000n).id]).size).toBe(3);
  expect(planAt(2_000n, plan)).toMatchObject({ id: plan.id, keepLsn: 1_000n, lsn: 2_000n });
  const less = planAt(900n, plan);
  expect([less.id === plan.id, less.keepLsn, lostBytesOf(less), lostBytesOf(planAt(900n, less))]).toEqual([
    false,
    900n,
    100n,
    100n,
  ]);
  expect(decisionFor(TIMELINE, plan)).toBe(`${plan.id} timeline=${TIMELINE.timelineId} keep=0/3E8`);
  const verdicts = [plan.id, `${plan.id} keep=0/1`, `${plan.id} timeline=ff`, other.id].map((text) =>
    judgeDecision(TIMELINE, plan, parseDecision(text)),
  );
  expect(verdicts).toEqual(['Decided', 'Void', 'Void', 'Void']);
});

test('a decision for a plan that has gained WAL is void once that WAL is lost again', () => {
  const baseline = baselineOf(written(3_000, [1, 100]), { replacedBytes: 8n });
  const { input, plan: first } = situation(ALL_LOST, { baseline });
  const planAt = (lsn: bigint, earlier: typeof first) =>
    planRescue({ ...input, pageserver: position(lsn) } as never, '', earlier);
  const better = planAt(2_000n, first);
  const worse = planAt(1_500n, better);
  expect([better.id, worse.id]).toEqual([first.id, first.id]);
  const judge = (plan: typeof first, shown: typeof first) =>
    judgeDecision(TIMELINE, plan, parseDecision(decisionFor(TIMELINE, shown)));
  expect([judge(better, first), judge(better, better), judge(worse, first)]).toEqual(['Decided', 'Decided', 'Decided']);
  expect(judge(worse, better)).toBe('Void');
});

test('a decision lasts when the pageserver turns out to have all that was called lost, and more', () => {
  const { input, plan } = situation(ALL_LOST, { baseline: baselineOf(written(1_100, [3, 100])) });
  const planAt = (lsn: bigint, committedLsn: bigint, earlier: typeof plan) =>
    planRescue({ ...input, pageserver: position(lsn), committedLsn } as never, '', earlier);
  expect(lostBytesOf(plan)).toBe(100n);
  // From the next read on, the pageserver's position counts as a known commit.
  const next = planAt(2_000n, 2_000n, planAt(2_000n, 1_100n, plan));
  expect([next.id, planAt(2_000n, 2_000n, next).id]).toEqual([plan.id, plan.id]);
  expect(planAt(1_000n, 2_000n, next).id).not.toBe(plan.id);
  expect(planAt(2_000n, 2_050n, next).id).not.toBe(plan.id);
});

test('a decision lasts when another replica of the same compute gets ahead', () => {
  const planWith = (second: number, earlier?: ReturnType<typeof planRescue>) =>
    planRescue(situation({ 1: at(2_000), 2: at(second), 3: LOST }).input, '', earlier);
  const first = planWith(1_900);
  expect(planWith(2_100, first)).toMatchObject({ id: first.id, survivor: 2n });
});

test('a decision lasts while its loss shrinks, and not when it grows', () => {
  const { input, plan } = situation(ALL_LOST, { committedLsn: 5_000n });
  const idWith = (committedLsn: bigint) =>
    planRescue({ ...input, committedLsn, pageserver: position(2_000n) } as never, '', plan).id;
  expect([idWith(5_000n) === plan.id, idWith(9_000n) === plan.id]).toEqual([true, false]);
});

test('a foreign compute that writes again leaves the plan as it is, until the pageserver takes its WAL', () => {
  const planAt = (end: number, taken: bigint, earlier?: ReturnType<typeof planRescue>) => {
    const each = at(end, { compute: 'Streaming' });
    const pageserver = position(taken, { shortfall: { lsn: 1_000n, absent: [] } });
    return planRescue(situation({ 1: each, 2: each, 3: LOST }, { pageserver }).input, '', earlier);
  };
  const idle = planAt(800, 1_000n);
  expect(planAt(5_000, 1_000n, idle)).toMatchObject({ id: idle.id, foreignTerm: 3n, refusal: undefined });
  expect(planAt(5_000, 4_000n, idle).foreignTerm).toBeUndefined();
});

test('a decision for a plan that release 0.1.1 has stored still counts, and only there', () => {
  const { input, plan } = situation(ALL_LOST);
  const [stored, decision] = [{ ...plan, id: '272ae12853b9' }, parseDecision('272ae12853b9')];
  expect(planRescue({ ...input, decision }, '', stored).id).toBe(stored.id);
  expect([planRescue(input, '', stored).id, planRescue({ ...input, decision }).id]).toEqual([plan.id, plan.id]);
});

test('a branch point behind the position is a known loss, for which a person is needed', () => {
  const branches = [
    { timelineId: 'old', lsn: 1_000n },
    { timelineId: 'young', lsn: 1_400n },
  ];
  const { plan, needsNobody } = situation(ALL_LOST, { pageserver: position(1_000n, { branches }) });
  expect([plan.lostBranches, lostBytesOf(plan), needsNobody]).toEqual([['young'], 400n, false]);
});

const PROVEN = changed(at(1_200), { sharedCommit: { continuity: 'Yes', lsn: 900n, askedLsn: 1_000n } });

test.each<[string, Answers, object, boolean]>([
  ['a survivor with every commit', { ...ALL_LOST, 1: PROVEN }, { committedLsn: 1_200n }, true],
  ['a survivor that the pageserver has read to its end', { ...ALL_LOST, 1: at(1_000) }, { committedLsn: 1_000n }, true],
  ['a pageserver with every commit', ALL_LOST, { committedLsn: 1_000n }, true],
  ['a commit that neither has', { ...ALL_LOST, 1: PROVEN }, { committedLsn: 1_201n }, false],
  ['a pageserver that other safekeepers feed', ALL_LOST, { positionUnmovedMs: 0 }, false],
  ['a member that is away', { 1: PROVEN, 2: LOST, 3: SILENT }, {}, false],
  ['no pageserver', { ...ALL_LOST, 1: at(1_200) }, { pageserver: { kind: 'NotConfigured' } }, false],
  ['disks that may still return', ALL_LOST, { sinceMs: 55_000 }, false],
  ['recoveries that wait for approval', ALL_LOST, { policy: { mode: 'Propose' } }, false],
])('whether nobody has to be asked: %s', (_name, answers, changes, expected) => {
  expect(situation(answers, changes).needsNobody).toBe(expected);
});

describe('a disk from before the timeline began again', () => {
  const OLD = written(2_000, [2, 100], [5, 500]);
  const NEW = written(1_500, [2, 1_000]);
  const pageserver = position(1_400n);
  const baselineAt = (start: bigint) => baselineOf(written(Number(start), [2, Number(start)]), { commitLsn: start });

  test.each([
    ['after a rescue', { ...baselineAt(1_000n), rescue: '0123456789ab' }],
    ['with nothing remembered', undefined],
  ])('is neither witness nor donor %s', (_name, baseline) => {
    const whole = situation({ 1: NEW, 2: NEW, 3: OLD }, { pageserver, baseline }).planned;
    expect(whole.replicas.map(({ state }) => state)).toEqual(['Present', 'Present', 'Hollow']);
    const { planned, plan } = situation({ 1: NEW, 2: LOST, 3: OLD }, { pageserver, baseline });
    expect(planned.plan).toMatchObject({ reason: 'QuorumLost', proposal: { donor: 1n } });
    expect(plan.survivor).toBe(1n);
  });

  test('shows a loss that nobody has accepted, if the record is younger than that', () => {
    const { plan } = situation({ 1: NEW, 2: NEW, 3: OLD }, { pageserver, baseline: baselineAt(1_000n) });
    expect(plan).toMatchObject({ survivor: 1n, replacedBytes: 1_000n });
  });

  test('is no survivor after Neon has gone on by itself, and its commits are a known loss', () => {
    const found = situation({ 1: NEW, 2: NEW, 3: OLD }, { pageserver, baseline: baselineAt(100n) });
    expect(found).toMatchObject({
      planned: { plan: { reason: 'QuorumLost' } },
      plan: { survivor: 1n },
    });
    const seen = situation({ 1: NEW, 2: NEW, 3: OLD }, { pageserver, baseline: baselineOf(OLD) });
    expect([seen.plan.survivor, lostBytesOf(seen.plan), seen.needsNobody]).toEqual([1n, 1_000n, false]);
  });

  test('is not copied as the last replica', () => {
    const { plan } = situation({ ...ALL_LOST, 3: OLD }, { pageserver, baseline: baselineAt(1_000n) });
    expect(plan).toMatchObject({ survivor: undefined, lsn: 1_400n, foreignTerm: undefined, refusal: undefined });
  });

  test('is not one that merely begins earlier than a refilled replica of the same history', () => {
    const refilled = { ...OLD, status: { ...OLD.status, timelineStartLsn: 500n } } as Answer;
    expect(situation({ 1: OLD, 2: refilled, 3: OLD }, { pageserver }).planned.plan.kind).toBe('Settled');
  });
});

test('no donor behind the pageserver is proposed, though a replica that does not count reaches it', () => {
  const recorded = new Map([[2n, { ...statusOf({ flushLsn: 1_500, commitLsn: 1_500 }), generation: 0 }]]);
  const { planned, plan } = situation({ 1: at(800), 2: at(1_200), 3: LOST }, { recorded });
  expect(planned.plan).toMatchObject({ reason: 'QuorumLost', proposal: undefined });
  expect(plan.survivor).toBe(2n);
});

test.each([
  ['at the end of the recorded one', 2_000n, 3n],
  ['at the end of the other', 1_500n, 1n],
  ['within both', 1_000n, undefined],
])('the survivor of two histories, when the pageserver stands %s', (_, lsn, survivor) => {
  const [recorded, other] = [written(2_000, [3, 1]), written(1_500, [3, 1], [4, 800])];
  const { input } = situation(
    { 1: other, 2: other, 3: recorded },
    { pageserver: position(lsn), baseline: baselineOf(recorded) },
  );
  const baseline = proposeHistory(input.baseline, [other.status, recorded.status], position(lsn));
  expect(planRescue({ ...input, baseline }).survivor).toBe(survivor);
});

describe('a damaged replica with more WAL than the pageserver', () => {
  const tail = (more = {}) => at(1_200, { commitLsn: 1_000, compute: 'None', ...more });
  const planOf = (answers: Answers, changes = {}) => situation(answers, { ...damaged(answers, 2, 3), ...changes }).plan;

  test('is the source if the pageserver has read all known commits', () => {
    expect(planOf({ 1: LOST, 2: tail({ flushLsn: 1_100 }), 3: tail() })).toMatchObject({
      survivor: undefined,
      source: 3n,
      keepLsn: 1_200n,
      refusal: undefined,
    });
  });

  test.each([
    ['the pageserver has not read its commits', tail({ commitLsn: 1_100 }), {}],
    ['a compute streams to it', tail({ compute: 'Streaming' }), {}],
  ])('is neither used nor replaced if %s', (_name, answer, changes) => {
    expect(planOf({ 1: LOST, 2: LOST, 3: answer }, changes)).toMatchObject({
      survivor: undefined,
      source: undefined,
      refusal: 'WalBehindGap',
    });
  });

  test.each([
    ['it has forgotten', 1_100n, 0n],
    ['only a lost disk had', 1_500n, 300n],
  ])('is the source although the pageserver lacks commits that %s', (_name, committedLsn, lostBytes) => {
    const plan = planOf({ 1: LOST, 2: LOST, 3: tail() }, { committedLsn });
    expect(plan).toMatchObject({ source: 3n, keepLsn: 1_200n, refusal: undefined });
    expect(lostBytesOf(plan)).toBe(lostBytes);
  });

  test('is read before longer WAL in remote storage, because restore creates no seed beside it', () => {
    const answers = { 1: LOST, 2: LOST, 3: tail() };
    expect(planOf(answers, { remoteLsn: 5_000n })).toMatchObject({ source: 3n, refusal: undefined });
    expect(planOf(answers, { remoteLsn: 5_000n, managed: [] })).toMatchObject({ source: undefined });
  });

  test.each([
    ['remote storage', { remoteLsn: 5_000n }],
    ['another shard', { pageserver: position(1_000n, { highestLsn: 1_200n }) }],
  ])('on every member leaves no place for a seed, although %s has as much WAL', (_name, changes) => {
    const unread = tail({ commitLsn: 1_100 });
    const answers = { 1: unread, 2: unread, 3: unread };
    expect(planOf(answers, { ...damaged(answers, 1, 2, 3), ...changes }).refusal).toBe('WalBehindGap');
  });

  test('is not preferred to an intact survivor', () => {
    expect(planOf({ 1: at(1_000), 2: LOST, 3: tail() })).toMatchObject({ survivor: 1n, source: undefined });
  });
});

test.each([
  ['an unreachable', SILENT],
  ['a corrupt', CORRUPT],
])('the pageserver reads a source before remote WAL if only %s member is not ahead of it', (_name, third) => {
  const { plan } = situation({ 1: at(1_200), 2: at(1_100), 3: third }, { remoteLsn: 5_000n });
  expect(plan).toMatchObject({ source: 1n, absent: [3n] });
});

test('the commits of a compute on outdated replicas are counted across its terms, and do not change the id', () => {
  const baseline = baselineOf(written(1_000, [2, 100]));
  const [early, late] = [2_000, 3_000].map((end) => {
    const other = written(end, [2, 100], [3, 500], [4, 1_500]);
    return situation({ 1: other, 2: other, 3: LOST }, { baseline });
  });
  expect([early, late].map(({ input, plan }) => foreignBytesOf(input, plan.foreignTerm))).toEqual([1_500n, 2_500n]);
  expect(late.plan.id).toBe(early.plan.id);
  expect(foreignBytesOf(late.input, undefined)).toBe(0n);
});

describe('the term of a compute that has started on outdated replicas', () => {
  const baseline = baselineOf(written(1_000, [3, 1]));
  const other = written(1_500, [3, 1], [4, 800]);

  test.each([
    ['outlasts its replicas', LOST, 5n],
    ['gives way to a term that a replica reveals', other, 4n],
  ])('%s', (_name, first, expected) => {
    const { input, plan } = situation({ ...ALL_LOST, 1: first }, { baseline });
    expect(planRescue(input, '', { ...plan, foreignTerm: 5n }).foreignTerm).toBe(expected);
  });

  test('is a doubted term only until a replica shows that its history is kept', () => {
    const lost = planRescue({ ...situation(ALL_LOST, { baseline }).input, doubtedTerm: 3n });
    const { input } = situation({ ...ALL_LOST, 1: written(1_000, [3, 1]) }, { baseline });
    expect(lost.foreignTerm).toBe(3n);
    expect(planRescue({ ...input, doubtedTerm: 3n }, '', lost)).toMatchObject({ survivor: 1n, foreignTerm: undefined });
  });
});

test('the same loss after an automatic rescue gets a new id', () => {
  const baseline = baselineOf(written(1_000, [3, 1]));
  const { input, plan } = situation(ALL_LOST, { baseline });
  expect(planRescue({ ...input, baseline: { ...input.baseline!, rescue: plan.id } }).id).not.toBe(plan.id);
});
