import { describe, expect, test } from 'vitest';
import type { Membership } from '../../../src/domain/membership.ts';
import type { Answer } from '../../../src/domain/observation.ts';
import { confirmIntent } from '../../../src/domain/recovery/recovery-confirm.ts';
import {
  configuration,
  DELETED,
  GRACE_MS,
  id,
  ids,
  LOST,
  NOW_MS,
  observe,
  planInput,
  present,
  PROCESS,
  SILENT,
} from '../../support/domain/observations.ts';
import { planAsTold } from '../../support/domain/told.ts';

const OLD = configuration(1, [1, 2, 4]);
const JOINT = configuration(2, [1, 2, 4], [1, 2, 3]);
const NEW = configuration(3, [1, 2, 3]);
const SOURCES = { declared: undefined, cluster: ids(1, 2, 3, 4) };

const at = (membership: Membership): Answer => present({ membership });

function planOf(answers: Readonly<Record<number, Answer>>, changes: Parameters<typeof planInput>[1] = {}) {
  return planAsTold(planInput(answers, { sources: SOURCES, ...changes }));
}

describe('a finished change that a member has missed', () => {
  const answers = { 1: at(NEW), 2: at(OLD), 3: at(NEW) };

  test('is delivered to it, once it has had the grace period to arrive by itself', () => {
    expect(planOf(answers)).toMatchObject({
      missed: { membership: NEW, missedBy: ids(2) },
      plan: {
        kind: 'Wait',
        reason: 'WaitingForWitnesses',
        message: expect.stringContaining('sending the newest configuration to safekeeper 2') as string,
      },
    });
    expect(planOf(answers, { sinceMs: NOW_MS - GRACE_MS + 1 }).missed).toBeUndefined();
  });

  test('is delivered to one that was left in the middle of it, too', () => {
    expect(planOf({ ...answers, 2: at(JOINT) }).missed).toMatchObject({ missedBy: ids(2) });
  });

  test('is not delivered where a person decides; the message says how', () => {
    const policy = { mode: 'Propose', unknownTimeoutMs: NOW_MS } as const;
    expect(planOf(answers, { policy })).toMatchObject({
      missed: undefined,
      plan: {
        kind: 'Blocked',
        reason: 'GenerationConflict',
        message: expect.stringMatching(/safekeeper 2 missed it\. .* safekeeper 1 and 3 .*PUT .*\/membership/) as string,
      },
    });
  });

  test('is delivered when the only other member that had it has lost its disk, which is then restored', () => {
    const { missed, plan } = planOf({ 1: at(NEW), 2: at(JOINT), 3: LOST });
    expect(missed).toMatchObject({ membership: NEW, missedBy: ids(2), knownBy: ids(1) });
    expect(plan).toMatchObject({ kind: 'Wait', ready: 'ReplicaLost' });
    expect(planOf({ 1: at(NEW), 2: at(NEW), 3: LOST }).plan).toMatchObject({
      kind: 'Pull',
      intent: { recipient: id(3) },
    });
  });

  test('is nothing to one that left, or that does not answer', () => {
    expect(planOf({ 1: at(NEW), 2: at(NEW), 3: at(NEW), 4: at(OLD) })).toMatchObject({ plan: { kind: 'Settled' } });
    expect(planOf({ 1: at(NEW), 2: SILENT, 3: at(NEW) }).missed).toBeUndefined();
  });
});

describe('a change that was broken off before every old member knew of it', () => {
  const answers = { 1: at(JOINT), 2: at(OLD), 3: LOST, 4: at(OLD) };

  test('is delivered to them after the grace period, even if only one knows it', () => {
    expect(planOf(answers)).toMatchObject({
      missed: { membership: JOINT, missedBy: ids(2, 4) },
      plan: {
        kind: 'Wait',
        message: expect.stringContaining('sending the newest configuration to safekeepers 2 and 4') as string,
      },
    });
    expect(planOf(answers, { sinceMs: NOW_MS - GRACE_MS + 1 }).missed).toBeUndefined();
  });

  test('has to be repeated by a person where it cannot be delivered', () => {
    for (const mode of ['Automatic', 'Propose'] as const) {
      const { plan } = planOf(answers, { policy: { mode, unknownTimeoutMs: NOW_MS } });
      expect(plan).toMatchObject({
        reason: 'GenerationConflict',
        message: expect.stringContaining('Finish or repeat the membership change') as string,
      });
    }
  });
});

describe('a replica that a compute without generations created again', () => {
  const EMPTY = present({ flushLsn: 0, commitLsn: 0, term: 0, lastLogTerm: 0 });

  test('gets no configuration, because it would vote with it; the message says what to do', () => {
    const { missed, plan } = planOf({ 1: at(NEW), 2: at(NEW), 3: EMPTY }, { policy: { unknownTimeoutMs: NOW_MS } });
    expect([missed, plan]).toMatchObject([undefined, { kind: 'Blocked', reason: 'ReplicaHollow' }]);
    const { message } = plan as Extract<typeof plan, { kind: 'Blocked' }>;
    expect(message).toMatch(/generation 3.*does not send it that configuration.*run restore --repair.*g#N:/);
  });

  test('gets no joint configuration either, and the other members get theirs', () => {
    expect(planOf({ 1: at(JOINT), 2: at(OLD), 3: EMPTY, 4: at(OLD) }).missed).toMatchObject({ missedBy: ids(2, 4) });
    expect(planOf({ 1: at(JOINT), 2: at(JOINT), 3: EMPTY, 4: at(JOINT) })).toMatchObject({
      missed: undefined,
      plan: { reason: 'ReplicaHollow' },
    });
    const five = configuration(3, [1, 2, 3, 4, 5]);
    const { missed } = planOf({ 1: at(five), 2: at(five), 3: at(five), 4: at(OLD), 5: EMPTY });
    expect(missed).toMatchObject({ missedBy: ids(4) });
  });

  test('does not keep another member from being restored', () => {
    const five = at(configuration(3, [1, 2, 3, 4, 5]));
    const answers = { 1: five, 2: five, 3: five, 4: LOST, 5: EMPTY };
    const { plan } = planOf(answers);
    if (plan.kind !== 'Pull') throw new Error('safekeeper 4 is restored');
    expect(plan.intent).toMatchObject({ recipient: id(4), witnesses: ids(1, 2, 3) });
    const term = plan.intent.fence.term;
    const raised = present({ term, membership: configuration(3, [1, 2, 3, 4, 5]) });
    const confirmWith = (others: Readonly<Record<number, Answer>>) =>
      confirmIntent(plan.intent, {
        reads: observe({ ...answers, 1: raised, 2: raised, 3: raised, ...others }, NOW_MS, 4),
        process: PROCESS,
        raisedAtMs: NOW_MS,
        evidence: { disks: new Map() },
        recorded: new Map(),
        sources: SOURCES,
      });
    expect(confirmWith({ 5: present({ flushLsn: 0, term }) })).toMatchObject({ kind: 'Confirmed' });
    expect(confirmWith({ 5: present({ term }) })).toMatchObject({
      kind: 'Discarded',
      message: expect.stringContaining('different membership generations') as string,
    });
  });
});

describe('a change that hangs while every member is there', () => {
  const joint = at(configuration(2, [1, 2, 3], [1, 2, 4]));
  const answers = { 1: joint, 2: joint, 3: joint, 4: joint };

  test('is looked at again when it should have ended', () => {
    expect(planOf(answers, { sinceMs: NOW_MS - 1_000, policy: { unknownTimeoutMs: 10_000 } }).plan).toEqual({
      kind: 'Settled',
      untilMs: NOW_MS + 9_000,
    });
  });

  test('is reported with its safekeepers, its age and the way out', () => {
    const { plan } = planOf(answers, { sinceMs: NOW_MS - 10_000, policy: { unknownTimeoutMs: 10_000 } });
    expect(plan).toMatchObject({ kind: 'Blocked', reason: 'GenerationConflict' });
    const { message } = plan as Extract<typeof plan, { kind: 'Blocked' }>;
    expect(message).toContain(
      'from safekeepers 1, 2, 3 to 1, 2, 4, and has made no progress since 2025-12-31T23:59:50Z',
    );
    expect(message).toMatch(
      /until it returns 200.*safekeeper_migrate {"new_sk_set": \[1, 2, 4\]}.*safekeeper_migrate_abort/,
    );
  });

  test('has lost nothing where the timeline never arrived', () => {
    const { plan, replicas } = planOf({ ...answers, 4: LOST }, { sinceMs: NOW_MS - 1_000 });
    expect(plan).toMatchObject({
      message: expect.stringMatching(/^The timeline is moving to safekeeper 4, which does not have it yet/) as string,
    });
    expect(replicas.find((replica) => replica.id === id(4))?.message).toMatch(/has not arrived yet/);
  });
});

describe('a member that was excluded and is being added again', () => {
  const joint = at(JOINT);

  test('is a pending change, not a deleted timeline', () => {
    const answers = { 1: joint, 2: joint, 3: DELETED, 4: joint };
    expect(planOf(answers).plan).toMatchObject({
      kind: 'Wait',
      message: expect.stringContaining('safekeeper 3 does not have the timeline yet') as string,
    });
    expect(planOf(answers, { policy: { unknownTimeoutMs: NOW_MS } }).plan).toMatchObject({
      reason: 'GenerationConflict',
    });
  });

  test.each([2, 4])('does not keep lost member %i from being restored', (lost) => {
    const answers = { 1: joint, 2: joint, 3: DELETED, 4: joint, [lost]: LOST };
    expect(planOf(answers).plan).toMatchObject({ kind: 'Pull', intent: { recipient: id(lost) } });
  });

  test('does not make up for a second loss', () => {
    expect(planOf({ 1: joint, 2: LOST, 3: DELETED, 4: LOST }).plan).toMatchObject({ reason: 'QuorumLost' });
  });

  test('a deletion that a present member tells of still stops everything', () => {
    expect(planOf({ 1: joint, 2: LOST, 3: DELETED, 4: DELETED }).plan).toMatchObject({ reason: 'TimelineDeleted' });
  });
});
