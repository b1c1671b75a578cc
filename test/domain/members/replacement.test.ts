import { describe, expect, test } from 'vitest';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import { generation } from '../../../src/domain/membership.ts';
import type { Answer } from '../../../src/domain/observation.ts';
import type { Plan } from '../../../src/domain/recovery/plan.ts';
import { confirmIntent } from '../../../src/domain/recovery/recovery-confirm.ts';
import type { MemberSources } from '../../../src/domain/members/members.ts';
import { resolveMembers } from '../../../src/domain/members/recovery-members.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { silence } from '../../../src/domain/recovery/recovery-rules.ts';
import {
  configuration,
  FENCE_TERM,
  id,
  ids,
  inspected,
  LOST,
  NOW_MS,
  observe,
  planInput,
  present,
  PROCESS,
  SILENT,
  UNCLEAR,
} from '../../support/domain/observations.ts';

/** Safekeeper 3 of 1, 2 and 3 is gone for good, and 4 takes its place. */
const SOURCES: MemberSources = {
  declared: undefined,
  cluster: ids(1, 2, 3, 4),
  lastWhole: ids(1, 2, 3),
  replacements: new Map([[id(3), id(4)]]),
};

function membersOf(answers: Record<number, Answer>, sources: Partial<MemberSources> = {}) {
  const resolution = resolveMembers(observe(answers), { ...SOURCES, ...sources });
  return 'members' in resolution ? resolution.members : resolution;
}

function planOf(answers: Record<number, Answer>, sources: Partial<MemberSources> = {}, sinceMs = 0): Plan {
  const policy = { unknownTimeoutMs: 40_000 };
  return planRecovery(planInput(answers, { sources: { ...SOURCES, ...sources }, sinceMs, policy })).plan;
}

const COPIED = { 1: present(), 2: present(), 3: SILENT, 4: present() };
const MISSING = { ...COPIED, 4: LOST };

describe('the successor of a safekeeper', () => {
  test.each<[string, Partial<MemberSources>]>([
    ['when all members last had the timeline', {}],
    ['in spec.members', { declared: ids(1, 2, 3), lastWhole: [] }],
    ['among three members that nobody remembers', { lastWhole: [] }],
  ])('takes its place %s', (_, sources) => {
    expect(membersOf(MISSING, sources)).toMatchObject({ all: ids(1, 2, 4), former: ids(3) });
  });

  test('does not take a place twice, which would leave fewer members', () => {
    expect(membersOf(MISSING, { lastWhole: ids(1, 3, 4) })).toMatchObject({
      kind: 'MembersUnknown',
      message: expect.stringContaining('Set spec.members to [1, 4] and one more safekeeper') as string,
    });
  });

  test.each<[string, Partial<MemberSources>]>([
    ['known members', {}],
    ['spec.members', { declared: ids(1, 2, 3) }],
    ['three members that nobody remembers', { lastWhole: [] }],
  ])('does not take two places of %s, which would leave fewer members', (_, sources) => {
    const replacements = new Map([2, 3].map((gone) => [id(gone), id(4)]));
    const plan = planOf({ ...MISSING, 2: SILENT }, { ...sources, replacements });
    expect(plan).toMatchObject({ kind: 'Blocked', reason: 'MembersUnknown' });
  });

  describe('that is changed after a copy', () => {
    const moved = { former: ids(3), hasMoved: true, lastKnown: ids(1, 2, 4), cluster: ids(1, 2, 3, 4, 5) };
    const changed = { ...moved, replacements: new Map([[id(3), id(5)]]) };

    test.each<[string, Partial<MemberSources>]>([
      ['in spec.members', { declared: ids(1, 2, 3), lastWhole: ids(1, 2, 4) }],
      ['before all members had the timeline', { lastWhole: ids(1, 2, 3) }],
    ])('gets no place that computes may use already, %s', (_, sources) => {
      for (const fourth of [present(), SILENT]) {
        expect(membersOf({ ...COPIED, 4: fourth, 5: LOST }, { ...changed, ...sources })).toMatchObject({
          kind: 'MembersUnknown',
          message: expect.stringContaining('Set spec.members to [1, 2, 4]') as string,
        });
      }
    });

    test('does not lose its place to a new safekeeper with the old id, once spec.replace is empty', () => {
      const answers = { ...COPIED, 3: LOST };
      const later = { ...moved, replacements: new Map() };
      expect(membersOf(answers, { ...later, declared: ids(1, 2, 3) })).toMatchObject({
        kind: 'MembersUnknown',
        message: expect.stringContaining('Set spec.members to [1, 2, 4]') as string,
      });
      for (const known of [{ declared: ids(1, 2, 4) }, { lastWhole: ids(1, 2, 4) }])
        expect(membersOf(answers, { ...later, ...known })).toMatchObject({ all: ids(1, 2, 4) });
      const early = { ...later, hasMoved: false, declared: ids(1, 2, 3) };
      expect(membersOf({ ...MISSING, 3: present() }, early)).toMatchObject({ all: ids(1, 2, 3) });
    });

    test('leaves timelines alone whose members are known without it', () => {
      const members = membersOf({ ...COPIED, 5: LOST }, { ...changed, lastWhole: ids(1, 2, 4) });
      expect(members).toMatchObject({ all: ids(1, 2, 4), former: ids(3) });
    });

    test('gets the place when nothing was copied, and when the first one is gone for good, too', () => {
      const declared = ids(1, 2, 3);
      const early = { ...changed, declared, hasMoved: false };
      expect(membersOf({ ...MISSING, 5: LOST }, early)).toMatchObject({ all: ids(1, 2, 5) });
      const both = new Map([3, 4].map((gone) => [id(gone), id(5)]));
      const answers = { ...COPIED, 4: SILENT, 5: LOST };
      expect(membersOf(answers, { ...moved, declared, replacements: both })).toMatchObject({ all: ids(1, 2, 5) });
    });
  });

  test('takes no place in a configuration, which the storage controller changes', () => {
    const configured = present({ membership: configuration(2, [1, 2, 3]) });
    expect(membersOf({ ...MISSING, 1: configured, 2: configured })).toMatchObject({
      all: ids(1, 2, 3),
      membership: { generation: generation(2) },
    });
  });

  test('gets the copy of the most advanced member behind a fence', () => {
    const plan = planOf({ ...MISSING, 2: present({ flushLsn: 2_000 }) });
    expect(plan).toMatchObject({ kind: 'Pull', intent: { recipient: id(4), donor: id(2), raised: ids(1, 2) } });
  });

  test('gets nothing while the other one may only be restarting', () => {
    expect(planOf(MISSING, {}, 30_000)).toMatchObject({
      kind: 'Wait',
      message: expect.stringContaining('Safekeeper 4 replaces safekeeper 3') as string,
    });
  });

  test('gets nothing without both other members', () => {
    expect(planOf({ ...MISSING, 2: SILENT })).toMatchObject({ kind: 'Wait', reason: 'WaitingForWitnesses' });
  });
});

describe('a replaced safekeeper that answers', () => {
  test('is still a member before its successor has the timeline', () => {
    expect(planOf({ ...MISSING, 3: present() })).toEqual({ kind: 'Settled' });
  });

  test.each<[string, Answer]>([
    ['with the timeline', present()],
    ['without it', LOST],
    ['with an error', UNCLEAR],
  ])('%s afterwards is an alarm', (_, answer) => {
    const alarm = { kind: 'Blocked', reason: 'ReplacedSafekeeperRuns' };
    expect(planOf({ ...COPIED, 3: answer })).toMatchObject(alarm);
    const moved = { lastWhole: ids(1, 2, 4), former: ids(3), hasMoved: true };
    expect(planOf({ ...MISSING, 3: answer }, moved)).toMatchObject(alarm);
  });

  test('stops the copy at the final read', () => {
    const plan = planOf(MISSING);
    if (plan.kind !== 'Pull') throw new Error('a pull was expected');
    const confirm = (third: Answer | undefined) => {
      const raised = present({ term: FENCE_TERM });
      const answers = { 1: raised, 2: raised, ...(third === undefined ? {} : { 3: third }), 4: LOST };
      const reads = observe(answers, 70_000, 4);
      const recheck = { reads, process: PROCESS, raisedAtMs: 65_000, evidence: inspected(reads), recorded: new Map() };
      return confirmIntent(plan.intent, { ...recheck, sources: SOURCES });
    };
    expect(confirm(SILENT)).toMatchObject({ kind: 'Confirmed' });
    expect(confirm(undefined)).toMatchObject({ kind: 'Discarded' });
    for (const answer of [LOST, present(), UNCLEAR]) expect(confirm(answer)).toMatchObject({ kind: 'Discarded' });
  });
});

test('a timeline that the replaced safekeeper never had is not concerned', () => {
  const strange: SafekeeperId[] = ids(1, 2, 4);
  expect(planOf({ ...COPIED, 3: present() }, { lastWhole: strange })).not.toMatchObject({
    reason: 'ReplacedSafekeeperRuns',
  });
  expect(planOf({ ...COPIED, 3: LOST }, { lastWhole: strange })).toEqual({ kind: 'Settled' });
});

test('each successor waits for the silence of the one that it replaces', () => {
  const sources = {
    ...SOURCES,
    replacements: new Map([
      [id(7), id(5)],
      [id(3), id(4)],
    ]),
  };
  const input = planInput({ ...MISSING, 5: LOST }, { sources, policy: { unknownTimeoutMs: 40_000 } });
  const members = { all: ids(1, 2, 4, 5), sets: [], membership: configuration(0, []), former: ids(7, 3) };
  const replica = (of: number) => ({ id: id(of), state: 'Lost' as const, status: undefined, message: '' });
  expect(silence(input, members, replica(4))).toBeUndefined();
  expect(silence(input, members, replica(5))).toMatchObject({ reason: 'GracePeriod', untilMs: NOW_MS + 40_000 });
  expect(silence(input, members, replica(1))).toBeUndefined();
});
