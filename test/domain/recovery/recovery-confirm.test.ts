import { describe, expect, test } from 'vitest';
import { NO_MEMBERSHIP } from '../../../src/domain/membership.ts';
import { NO_EVIDENCE, type Observation, type ProcessStart } from '../../../src/domain/observation.ts';
import { confirmIntent, verifyReplica } from '../../../src/domain/recovery/recovery-confirm.ts';
import type { RecoveryIntent } from '../../../src/domain/recovery/recovery-intent.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import {
  CORRUPT,
  configuration,
  DELETED,
  FENCE_TERM,
  id,
  ids,
  inspected,
  LOST,
  observe,
  planInput,
  present,
  PROCESS,
  SILENT,
  type StatusValues,
  statusOf,
  UNCLEAR,
} from '../../support/domain/observations.ts';
import { baselineOf, changed, written } from '../../support/domain/rescues.ts';

const MEMBERSHIP = configuration(4, [1, 2, 3]);
const here = (values: StatusValues = {}) => present({ membership: MEMBERSHIP, ...values });
const PLANNED = { 1: here({ flushLsn: 2_000 }), 2: here(), 3: LOST };
const AGAIN_MS = 70_000;

function intentOf(answers: Parameters<typeof planInput>[0], changes: Parameters<typeof planInput>[1] = {}) {
  const { plan } = planRecovery(planInput(answers, changes));
  if (plan.kind !== 'Pull') throw new Error(`planned to ${plan.kind}`);
  return plan.intent;
}

function confirm(
  intent: RecoveryIntent,
  reads: Observation,
  changes: Partial<Parameters<typeof confirmIntent>[1]> = {},
) {
  const sources = { declared: undefined, cluster: [...reads.keys()] };
  const recheck = { process: PROCESS, raisedAtMs: AGAIN_MS, evidence: NO_EVIDENCE, recorded: new Map(), sources };
  return confirmIntent(intent, { reads, ...recheck, ...changes });
}

/** All members are read after they were raised, the recipient last. */
const readAgain = (answers: Parameters<typeof observe>[0]) => observe(answers, AGAIN_MS, 3);
const discarded = (message: RegExp) => ({ kind: 'Discarded', message: expect.stringMatching(message) });

describe('the final read', () => {
  const planned = () => intentOf(PLANNED);
  const up = (values: StatusValues = {}) => here({ term: FENCE_TERM, ...values });
  const RAISED = { 1: up({ flushLsn: 2_000 }), 2: up(), 3: LOST };

  test('confirms the most advanced witness as the donor, whoever it was before', () => {
    expect(confirm(planned(), readAgain(RAISED))).toMatchObject({
      kind: 'Confirmed',
      donor: { id: id(1) },
      floor: FENCE_TERM,
      highestTerm: FENCE_TERM,
      expected: { lastLogTerm: 3n, flushLsn: 2_000n },
    });
    const led = {
      1: up({ flushLsn: 2_000 }),
      2: up({ term: FENCE_TERM + 1n, lastLogTerm: 9, flushLsn: 1_500 }),
      3: LOST,
    };
    expect(confirm(planned(), readAgain(led))).toMatchObject({
      donor: { id: id(2) },
      floor: FENCE_TERM,
      highestTerm: FENCE_TERM + 1n,
      expected: { lastLogTerm: 9n, flushLsn: 1_500n },
    });
  });

  test('takes no donor whose disk was not checked', () => {
    const five = (values: StatusValues = {}) => present({ membership: configuration(4, [1, 2, 3, 4, 5]), ...values });
    const answers = { 1: five(), 2: five(), 3: LOST, 4: five(), 5: five() };
    const intent = { ...intentOf(answers), witnesses: ids(1, 2, 4) };
    const raised = five({ term: FENCE_TERM });
    const ahead = { 1: raised, 2: raised, 3: LOST, 4: raised, 5: five({ term: FENCE_TERM, flushLsn: 2_000 }) };
    expect(confirm(intent, readAgain(ahead))).toEqual(discarded(/disk .* was not checked/));
  });

  test('passes over a longer replica only if a person has given up its history', () => {
    const fenced = (answer) => changed(answer, { term: FENCE_TERM, membership: MEMBERSHIP });
    const survivor = written(2_000, [3, 100]);
    const forced = { ...planned(), forced: true, witnesses: ids(1) };
    const confirmBeside = (second, intent = forced) =>
      confirm(intent, readAgain({ 1: fenced(survivor), 2: fenced(second), 3: LOST }), {
        baseline: baselineOf(survivor),
      });
    const other = written(5_000, [4, 1_000]);
    expect(confirmBeside(other)).toMatchObject({ kind: 'Confirmed', donor: { id: id(1) } });
    expect(confirmBeside(written(5_000, [3, 100]))).toEqual(discarded(/was not checked/));
    expect(confirmBeside(other, { ...forced, raised: ids(1) })).toEqual(discarded(/was not checked/));
  });

  test('keeps to the planned donor where others have as much', () => {
    const level = { 1: here(), 2: here(), 3: LOST };
    const second = intentOf(level, { donorTurn: 1 });
    const raised = readAgain({ 1: up(), 2: up(), 3: LOST });
    expect(confirm(second, raised)).toMatchObject({ donor: { id: id(2) } });
    expect(confirm(intentOf(level), raised)).toMatchObject({ donor: { id: id(1) } });
  });

  test.each([
    ['the recipient returned', { 3: here() }, /no longer responds/],
    ['the recipient is silent', { 3: SILENT }, /no longer responds/],
    ['the recipient has a directory that it could not load', { 3: CORRUPT }, /no longer responds/],
    ['the recipient is deleted', { 3: DELETED }, /no longer responds/],
    ['the most advanced witness was lost', { 1: LOST }, /safekeeper 1 is no longer reachable with an intact/],
    ['the most advanced witness is away', { 1: SILENT }, /safekeeper 1 is no longer reachable with an intact/],
    ['a witness is not understood', { 2: UNCLEAR }, /safekeeper 2 is no longer reachable with an intact/],
    ['a witness is deleted', { 2: DELETED }, /deleted/],
    ['a witness is hollow', { 2: up({ flushLsn: 0 }) }, /safekeeper 2 is no longer reachable with an intact/],
    ['nobody was raised', PLANNED, /too few members with an intact replica/],
    ['one of two was raised', { 2: up({ term: FENCE_TERM - 1n }) }, /too few members with an intact replica/],
    ['the generation rose', { 1: up({ membership: configuration(5, [1, 2, 3]) }) }, /different membership generations/],
    [
      'the generation rose everywhere',
      { 1: up({ membership: configuration(5, [1, 2, 3]) }), 2: up({ membership: configuration(5, [1, 2, 3]) }) },
      /generation changed/,
    ],
    [
      'the members changed',
      { 1: up({ membership: configuration(4, [1, 2, 4]) }), 2: up({ membership: configuration(4, [1, 2, 4]) }) },
      /members changed/,
    ],
    ['replicas disagree on the members', { 1: up({ membership: configuration(4, [1, 2, 4]) }) }, /disagree/],
  ])('discards the plan when %s', (_, change, message) => {
    expect(confirm(planned(), readAgain({ ...RAISED, ...change }))).toMatchObject(discarded(message));
  });

  test('does not count a hollow replica in the place of a witness that was not raised', () => {
    // The compute refills safekeeper 2, which still lacks what was committed when it was planned.
    const answers = { 1: present(), 2: present({ flushLsn: 890 }), 3: LOST, 4: present(), 5: present() };
    const recorded = new Map([
      [id(2), { ...statusOf({ flushLsn: 500, commitLsn: 500 }), generation: NO_MEMBERSHIP.generation, isHollow: true }],
    ]);
    const intent = intentOf(answers, { recorded });
    expect(intent.witnesses).toEqual(ids(1, 4, 5));
    const raised = (values: StatusValues = {}) => present({ term: FENCE_TERM, ...values });
    const all = { 1: raised(), 2: raised({ flushLsn: 890 }), 3: LOST, 4: raised(), 5: raised() };
    const known = { recorded, sources: { declared: ids(1, 2, 3, 4, 5), cluster: undefined } };
    expect(confirm(intent, readAgain(all), known)).toMatchObject({ kind: 'Confirmed' });
    const missed = readAgain({ ...all, 5: present() });
    expect(confirm(intent, missed, known)).toMatchObject(discarded(/too few members with an intact replica/));
  });

  test('goes on beside an older generation only if that replica is known to be hollow', () => {
    const membership = configuration(4, [1, 2, 3, 4, 5]);
    const answers = (values: StatusValues = {}) => {
      const member = present({ membership, ...values });
      return { 1: member, 2: present({ flushLsn: 890, ...values }), 3: LOST, 4: member, 5: member };
    };
    const recorded = new Map([
      [id(2), { ...statusOf({ flushLsn: 500, commitLsn: 500 }), generation: NO_MEMBERSHIP.generation, isHollow: true }],
    ]);
    const [intent, reads] = [intentOf(answers(), { recorded }), readAgain(answers({ term: FENCE_TERM }))];
    expect(confirm(intent, reads, { recorded })).toMatchObject({ kind: 'Confirmed' });
    expect(confirm(intent, reads)).toMatchObject(discarded(/different membership generations/));
  });

  test('discards the plan when a member was not read', () => {
    for (const missing of [1, 2, 3]) {
      const reads = new Map(readAgain(RAISED));
      reads.delete(id(missing));
      expect(confirm(planned(), reads)).toMatchObject({ kind: 'Discarded' });
    }
  });

  test("discards reads from before the fence, or after the recipient's", () => {
    expect(confirm(planned(), readAgain(RAISED), { raisedAtMs: AGAIN_MS + 1 })).toMatchObject(
      discarded(/before the members' term had been raised/),
    );
    expect(confirm(planned(), observe(RAISED, AGAIN_MS, 2))).toMatchObject(discarded(/was read after the recipient/));
    const atOnce = new Map([
      ...observe({ 1: RAISED[1], 2: RAISED[2] }, AGAIN_MS),
      ...observe({ 3: LOST }, AGAIN_MS + 5),
    ]);
    expect(confirm(planned(), atOnce)).toMatchObject({ kind: 'Confirmed' });
  });

  test('discards the plan when the recipient has another process, or does not report it', () => {
    const restarted = discarded(/safekeeper 3 has been restarted/);
    expect(confirm(planned(), readAgain(RAISED), { process: (PROCESS + 1) as ProcessStart })).toMatchObject(restarted);
    expect(confirm(planned(), readAgain(RAISED), { process: 'NotOffered' })).toMatchObject(restarted);
    const evidence = inspected(observe(PLANNED), { processes: new Map([[id(3), 'NotOffered' as const]]) });
    const untold = intentOf(PLANNED, { evidence });
    expect(confirm(untold, readAgain(RAISED), { process: 'NotOffered' })).toMatchObject({ kind: 'Confirmed' });
    expect(confirm(untold, readAgain(RAISED))).toMatchObject(restarted);
  });

  test('discards the plan when a witness is damaged, or older than recorded', () => {
    const disks = new Map([[id(2), { kind: 'Missing' as const, segments: ['000000010000000000000001'] }]]);
    expect(confirm(planned(), readAgain(RAISED), { evidence: { disks } })).toMatchObject({ kind: 'Discarded' });
    const before = statusOf({ membership: MEMBERSHIP, term: FENCE_TERM + 5n });
    const recorded = new Map([[id(2), { ...before, generation: MEMBERSHIP.generation }]]);
    expect(confirm(planned(), readAgain(RAISED), { recorded })).toMatchObject({ kind: 'Discarded' });
  });

  test('accepts three raised members of five, if the most advanced one is among them', () => {
    const five = configuration(4, [1, 2, 3, 4, 5]);
    const of = (values: StatusValues = {}) => present({ membership: five, ...values });
    const planned = { 1: of(), 2: of(), 3: LOST, 4: of(), 5: of() };
    const wide = intentOf(planned);
    const raised = of({ term: FENCE_TERM });
    expect(confirm(wide, readAgain({ ...planned, 1: raised, 2: raised, 4: raised }))).toMatchObject({
      kind: 'Confirmed',
      donor: { id: id(1) },
    });
    // The planned donor could not be raised, but others have as much.
    expect(confirm(wide, readAgain({ ...planned, 2: raised, 4: raised, 5: raised }))).toMatchObject({
      donor: { id: id(2) },
    });
    const ahead = of({ flushLsn: 9_000 });
    const lagging = { 1: raised, 2: raised, 3: LOST, 4: raised, 5: ahead };
    expect(confirm(wide, readAgain(lagging))).toMatchObject(
      discarded(/term of the most advanced member was not raised/),
    );
  });

  test('requires after a lost quorum that every answering member was raised', () => {
    const hollow = (flushTerm: bigint) => here({ flushLsn: 0, term: flushTerm });
    const planned = { 1: here({ flushLsn: 2_000 }), 2: hollow(3n), 3: LOST };
    const proposed = planRecovery(planInput(planned)).plan;
    const forced = proposed.kind === 'Blocked' ? proposed.proposal?.id : undefined;
    const accepted = intentOf(planned, { decisions: { approved: undefined, forced } });
    expect(accepted.raised).toEqual(ids(1, 2));
    expect(confirm(accepted, readAgain({ ...RAISED, 2: hollow(FENCE_TERM) }))).toMatchObject({ kind: 'Confirmed' });
    expect(confirm(accepted, readAgain({ ...RAISED, 2: hollow(3n) }))).toMatchObject(discarded(/too few/));
  });
});

describe('the restored replica', () => {
  const confirmed = { floor: statusOf({ term: 7 }).term, expected: statusOf({ lastLogTerm: 3, flushLsn: 1_000 }) };
  const verify = (replica: StatusValues, donorNow?: StatusValues) =>
    verifyReplica(confirmed, statusOf(replica), donorNow && statusOf(donorNow));

  test('may have more than promised, and an earlier commit position', () => {
    expect(verify({ term: 7, flushLsn: 1_000, commitLsn: 0 })).toBeUndefined();
    expect(verify({ term: 8, lastLogTerm: 4, flushLsn: 1_001 })).toBeUndefined();
  });

  test.each([
    ['a lower term', { term: 6 }, /term is 6, below 7/],
    ['less WAL', { term: 7, flushLsn: 999 }, /ends at 0\/3E7/],
    ['an older last term', { term: 7, lastLogTerm: 2, flushLsn: 5_000 }, /in term 2/],
    ['a newer term but less WAL', { term: 7, lastLogTerm: 4, flushLsn: 999 }, /ends at/],
  ])('is refused with %s', (_, replica, message) => {
    expect(verify(replica)).toMatch(message);
    expect(verify(replica, { lastLogTerm: 4, flushLsn: 1_000 })).toMatch(message);
  });

  test('may be truncated with the donor by a new proposer, but not have a lower term', () => {
    expect(verify({ term: 9, lastLogTerm: 4, flushLsn: 800 }, { lastLogTerm: 4, flushLsn: 800 })).toBeUndefined();
    expect(verify({ term: 6, flushLsn: 800 }, { flushLsn: 800 })).toBeDefined();
  });
});

test('an older generation stops a copy, unless its replica is known to be hollow', () => {
  const member = (generation: number, term = 3n) =>
    present({ membership: configuration(generation, [1, 2, 3, 4, 5]), term });
  const [before, raised] = [member(4), member(4, FENCE_TERM)];
  const intent = { ...intentOf({ 1: before, 2: before, 3: LOST, 4: before, 5: before }), witnesses: ids(1, 2, 4) };
  const reads = readAgain({ 1: raised, 2: raised, 3: LOST, 4: raised, 5: member(3, FENCE_TERM) });
  const recorded = new Map([[id(5), { ...statusOf(), generation: 3, isHollow: true }]]);
  expect(confirm(intent, reads).kind).toBe('Discarded');
  expect(confirm(intent, reads, { recorded }).kind).toBe('Confirmed');
});
