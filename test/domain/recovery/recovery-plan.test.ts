import { describe, expect, test } from 'vitest';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import type { Fence } from '../../../src/domain/recovery/fence.ts';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import { lsn } from '../../../src/domain/lsn.ts';
import { NO_MEMBERSHIP } from '../../../src/domain/membership.ts';
import type { Answer, OwnershipEvidence, ProcessStart } from '../../../src/domain/observation.ts';
import { term } from '../../../src/domain/term.ts';
import {
  CORRUPT,
  configuration,
  DELETED,
  FENCE_TERM,
  GRACE_MS,
  id,
  ids,
  inspected,
  LOST,
  NOW_MS,
  observe,
  planInput,
  POLICY,
  present,
  PROCESS,
  SILENT,
  type StatusValues,
  seenSince,
  statusOf,
  UNCLEAR,
  WALL_MS,
} from '../../support/domain/observations.ts';
import { planAsTold } from '../../support/domain/told.ts';

const plan = (...args: Parameters<typeof planInput>) => planAsTold(planInput(...args)).plan;
const OK = present();
const ONE_LOST: Record<number, Answer> = { 1: OK, 2: OK, 3: LOST };

test('plans nothing when nothing is wrong', () => {
  expect(plan({ 1: OK })).toEqual({ kind: 'Settled' });
  expect(plan({ 1: OK, 2: OK, 3: OK })).toEqual({ kind: 'Settled' });
});

test('pulls the lost replica from the best donor: one of three, two of five', () => {
  expect(plan(ONE_LOST)).toMatchObject({
    kind: 'Pull',
    intent: { recipient: id(3), donor: id(1), fence: { term: FENCE_TERM } },
  });
  expect(plan({ 1: LOST, 2: OK, 3: present({ flushLsn: 2_000 }), 4: OK, 5: LOST })).toMatchObject({
    kind: 'Pull',
    intent: { recipient: id(1), donor: id(3), witnesses: ids(2, 3, 4) },
  });
});

test('lets equal donors take turns, but keeps the donor of a proposal', () => {
  const donorAt = (donorTurn: number, answers = ONE_LOST) => {
    const found = plan(answers, { donorTurn });
    return found.kind === 'Pull' ? found.intent.donor : undefined;
  };
  expect([0, 1, 2].map((turn) => donorAt(turn))).toEqual(ids(1, 2, 1));
  expect([0, 1].map((turn) => donorAt(turn, { ...ONE_LOST, 1: present({ flushLsn: 999 }) }))).toEqual(ids(2, 2));
  // An unusable donor gets no turn.
  const streaming = { ...ONE_LOST, 2: present({ compute: 'Streaming' }) };
  expect([0, 1].map((turn) => donorAt(turn, streaming))).toEqual(ids(2, 2));
  const withoutHorizon = { ...ONE_LOST, 1: present({ horizonLsn: 0 }) };
  expect([0, 1].map((turn) => donorAt(turn, withoutHorizon))).toEqual(ids(2, 2));
  const proposalAt = (donorTurn: number) => plan(ONE_LOST, { donorTurn, policy: { mode: 'Propose' } });
  expect(proposalAt(1)).toMatchObject({ kind: 'Propose', proposal: { donor: id(1) } });
  expect(proposalAt(1)).toEqual(proposalAt(0));
});

test('waits with `witnesses: All` for a silent member of five until the timeout; then the bound is enough', () => {
  const answers = { 1: LOST, 2: OK, 3: OK, 4: OK, 5: SILENT };
  const waiting = { kind: 'Wait', reason: 'WaitingForWitnesses', ready: 'ReplicaLost', stalled: undefined };
  expect(plan(answers)).toMatchObject(waiting);
  expect(plan(answers, { policy: { unknownTimeoutMs: NOW_MS } })).toMatchObject({ kind: 'Pull' });
  expect(plan(answers, { policy: { unknownTimeoutMs: NOW_MS + 1 } })).toMatchObject(waiting);
  expect(plan(answers, { policy: { witnesses: 'Quorum' } })).toMatchObject({ kind: 'Pull' });
});

test('waits for enough witnesses however long it takes, and reports it after the timeout', () => {
  const answers = { 1: LOST, 2: OK, 3: UNCLEAR };
  expect(plan(answers, { policy: { witnesses: 'Quorum' } })).toMatchObject({ kind: 'Wait', stalled: undefined });
  expect(plan(answers, { policy: { unknownTimeoutMs: 1_000 } })).toMatchObject({
    kind: 'Wait',
    reason: 'WaitingForWitnesses',
    stalled: 'ReplicaUnreachable',
  });
});

test('raises a hollow or damaged member, too, above its term', () => {
  const fence = { term: FENCE_TERM + 1_033n };
  const hollow = present({ flushLsn: 0, term: FENCE_TERM + 9n });
  expect(plan({ 1: LOST, 2: OK, 3: OK, 4: OK, 5: hollow })).toMatchObject({ kind: 'Pull', intent: { fence } });
  const answers = { 1: LOST, 2: OK, 3: OK, 4: OK, 5: present({ term: FENCE_TERM + 9n }) };
  const evidence = inspected(observe(answers));
  const disks = new Map(evidence.disks).set(id(5), { kind: 'Missing', segments: ['000000010000000000000001'] });
  expect(plan(answers, { evidence: { ...evidence, disks } })).toMatchObject({
    kind: 'Pull',
    intent: { fence, witnesses: ids(2, 3, 4), raised: ids(2, 3, 4, 5) },
  });
});

describe('the fence', () => {
  const remembered = (changes: Partial<Fence> = {}): Fence => ({
    term: term(FENCE_TERM - 60_000n),
    decidedAtMs: WALL_MS - 60_000,
    lost: new Map([[id(3), PROCESS]]),
    ...changes,
  });
  const fenceOf = (answers: Record<number, Answer>, changes: Parameters<typeof planInput>[1]) => {
    const found = plan(answers, changes);
    return found.kind === 'Pull' ? found.intent.fence : undefined;
  };

  test('is reused while the same process still lacks the timeline', () => {
    const fence = remembered();
    expect(fenceOf(ONE_LOST, { fence })).toBe(fence);
    const restarted = remembered({ lost: new Map([[id(3), (PROCESS - 1) as ProcessStart]]) });
    expect(fenceOf(ONE_LOST, { fence: restarted })).toEqual({
      term: FENCE_TERM,
      decidedAtMs: WALL_MS,
      lost: new Map([[id(3), PROCESS]]),
    });
  });

  test('covers all members lost at that time, and a later loss needs a new one', () => {
    const answers = { 1: LOST, 2: OK, 3: OK, 4: OK, 5: LOST };
    const fence = fenceOf(answers, {});
    expect([...(fence?.lost.keys() ?? [])]).toEqual(ids(1, 5));
    const restored = { ...answers, 1: present({ term: FENCE_TERM }) };
    expect(fenceOf(restored, { fence })).toBe(fence);
    const later = { ...restored, 4: LOST, 5: present({ term: FENCE_TERM }) };
    expect(fenceOf(later, { fence })?.term).toBe(FENCE_TERM + 1_024n);
  });

  test('is not remembered for a member that does not report its process', () => {
    const processes = new Map([[id(3), 'NotOffered' as const]]);
    const evidence = inspected(observe(ONE_LOST), { processes });
    expect(fenceOf(ONE_LOST, { evidence, fence: remembered() })).toMatchObject({ term: FENCE_TERM, lost: new Map() });
  });

  test('neither overflows nor throws with a term near the highest one', () => {
    const highest = 2n ** 64n - 1n;
    expect(fenceOf({ 1: present({ term: highest - 5n }), 2: OK, 3: LOST }, {})?.term).toBe(highest);
  });
});

describe('a connected compute', () => {
  const BUSY = { 1: present({ compute: 'Streaming' }), 2: present({ compute: 'Streaming' }), 3: LOST };
  const WAITING = { kind: 'Wait', reason: 'WaitingForCompute', ready: 'ReplicaLost', stalled: undefined };
  const lostFor = (ms: number, fencing: 'Always' | 'WhenIdle' | 'Never', answers: Record<number, Answer> = BUSY) =>
    plan(answers, { sinceMs: NOW_MS - ms, policy: { fencing } });

  test('Always: is restarted as soon as the grace period is over', () => {
    expect(lostFor(GRACE_MS, 'Always')).toMatchObject({ kind: 'Pull' });
  });

  test('WhenIdle: has one more grace period to disconnect', () => {
    expect(lostFor(GRACE_MS, 'WhenIdle')).toMatchObject(WAITING);
    expect(lostFor(2 * GRACE_MS - 1, 'WhenIdle')).toMatchObject({ ...WAITING, untilMs: NOW_MS + 1 });
    expect(lostFor(2 * GRACE_MS, 'WhenIdle')).toMatchObject({ kind: 'Pull' });
    expect(lostFor(GRACE_MS, 'WhenIdle', ONE_LOST)).toMatchObject({ kind: 'Pull' });
  });

  test('Never: is waited for, and no disks are read meanwhile', () => {
    expect(lostFor(NOW_MS, 'Never')).toMatchObject(WAITING);
    const evidence = inspected(observe(BUSY), { disks: new Map() });
    expect(plan(BUSY, { policy: { fencing: 'Never' }, evidence })).toMatchObject(WAITING);
    expect(lostFor(GRACE_MS, 'Never', ONE_LOST)).toMatchObject({ kind: 'Pull' });
  });

  test('does not matter when all members are raised already', () => {
    const fence = { term: term(4n), decidedAtMs: WALL_MS, lost: new Map([[id(3), PROCESS]]) };
    const raised = present({ compute: 'Streaming', term: 5, lastLogTerm: 5 });
    expect(plan({ 1: raised, 2: raised, 3: LOST }, { fence, policy: { fencing: 'Never' } })).toMatchObject({
      kind: 'Pull',
    });
  });

  test('is not interrupted during its election, for at most `unknownTimeout`', () => {
    const voting = { 1: present({ compute: 'Connected' }), 2: OK, 3: LOST };
    const sinceMs = NOW_MS - GRACE_MS;
    expect(plan(voting, { sinceMs, policy: { unknownTimeoutMs: GRACE_MS + 1 } })).toMatchObject(WAITING);
    expect(plan(voting, { sinceMs, policy: { unknownTimeoutMs: GRACE_MS } })).toMatchObject({
      kind: 'Pull',
      intent: { duringElection: true },
    });
  });

  test('is not waited for any longer if it has written only to a hollow replica', () => {
    const answers = { 1: present({ compute: 'Connected', term: 4 }), 2: present({ term: 4 }), 3: LOST };
    const input = planInput(answers, { sinceMs: NOW_MS - GRACE_MS });
    const planFor = (unknownTimeoutMs: number) =>
      planRecovery({
        ...input,
        memory: { ...input.memory, electionSinceMs: undefined },
        policy: { ...input.policy, unknownTimeoutMs },
      }).plan;
    expect(planFor(GRACE_MS + 1)).toMatchObject(WAITING);
    expect(planFor(GRACE_MS)).toMatchObject({ kind: 'Pull' });
  });

  test('is mentioned in a proposal that restarts it', () => {
    const policy = { mode: 'Propose' } as const;
    expect(plan(BUSY, { policy })).toMatchObject({
      kind: 'Propose',
      proposal: { interrupts: 1 },
      message: expect.stringContaining('This restarts only the walproposer of 1 connected compute'),
    });
    expect(plan(ONE_LOST, { policy })).toMatchObject({
      proposal: { interrupts: 0 },
      message: expect.not.stringContaining('restarts'),
    });
  });
});

describe('a lost quorum', () => {
  test.each([
    ['two of three', { 1: OK, 2: LOST, 3: LOST }],
    ['a loss and a hollow one', { 1: OK, 2: present({ flushLsn: 0 }), 3: LOST }],
    ['a loss and a corrupt one: no answer could help', { 1: OK, 2: CORRUPT, 3: LOST }],
    ['three of five', { 1: OK, 2: OK, 3: LOST, 4: LOST, 5: LOST }],
    ['two of three, the third silent', { 1: SILENT, 2: LOST, 3: LOST }],
  ] as [string, Record<number, Answer>][])('%s', (_, answers) => {
    expect(plan(answers)).toMatchObject({ kind: 'Blocked', reason: 'QuorumLost' });
  });

  test('is reported as AllReplicasLost when every member has lost the timeline', () => {
    expect(plan({ 1: LOST })).toMatchObject({ kind: 'Blocked', reason: 'AllReplicasLost', proposal: undefined });
    expect(plan({ 1: LOST, 2: LOST, 3: LOST })).toMatchObject({ kind: 'Blocked', reason: 'AllReplicasLost' });
    // The recorded members are used when no member can report them.
    const sources = { declared: undefined, cluster: ids(1, 2, 3, 4), lastKnown: ids(1, 2, 3) };
    expect(plan({ 1: LOST, 2: LOST, 3: LOST }, { sources })).toMatchObject({ reason: 'AllReplicasLost' });
    expect(plan({ 1: LOST, 2: LOST, 3: OK }, { sources })).toMatchObject({ reason: 'MembersUnknown' });
  });

  test('has a proposal that names the known loss, and every other rule still applies', () => {
    const answers = { 1: OK, 2: present({ flushLsn: 0, commitLsn: 1_700, peerHorizonLsn: 0 }), 3: LOST };
    const first = plan(answers);
    if (first.kind !== 'Blocked' || first.proposal === undefined) throw new Error('there is a proposal');
    expect(first.proposal).toMatchObject({ recipient: id(3), donor: id(1), forced: true, walLostBytes: 700n });
    // The commits of the lost replicas are recorded.
    expect(plan(answers, { committedLsn: lsn(1_900n) })).toMatchObject({ proposal: { walLostBytes: 900n } });
    const decisions = { approved: undefined, forced: first.proposal.id };
    expect(plan(answers, { decisions })).toMatchObject({ kind: 'Pull', intent: { forced: true } });
    expect(plan(answers, { decisions, sinceMs: NOW_MS - 1_000 })).toMatchObject({
      kind: 'Wait',
      reason: 'GracePeriod',
    });
    expect(plan(answers, { decisions, brake: 'storm' })).toMatchObject({ reason: 'StormBrake' });
    expect(plan({ ...answers, 2: DELETED }, { decisions })).toMatchObject({ reason: 'TimelineDeleted' });
  });

  test('a loss that was accepted waits until members that no fence reaches have been stopped', () => {
    const answers = { 1: OK, 2: UNCLEAR, 3: LOST, 4: LOST, 5: LOST };
    const asked = plan(answers);
    expect(asked).toMatchObject({ message: expect.stringContaining('Safekeeper 2 may still run') as string });
    const forced = asked.kind === 'Blocked' ? asked.proposal?.id : undefined;
    const decisions = { approved: undefined, forced };
    expect(plan(answers, { decisions })).toMatchObject({
      kind: 'Wait',
      stalled: 'ReplicaUnreachable',
      message: expect.stringContaining('safekeeper 2 still runs (HTTP 500)') as string,
    });
    expect(plan({ ...answers, 2: SILENT }, { decisions })).toMatchObject({ kind: 'Pull', intent: { forced: true } });
  });
});

test('one deleted member stops everything', () => {
  const meant = (rest: string) => ({ message: expect.stringContaining(rest) });
  expect(plan({ 1: OK, 2: OK, 3: DELETED })).toMatchObject({ kind: 'Blocked', reason: 'TimelineDeleted' });
  expect(plan({ 1: DELETED, 2: DELETED, 3: OK })).toMatchObject(meant('delete the timeline on safekeeper 3, too'));
  expect(plan({ 1: DELETED, 2: DELETED, 3: LOST })).toMatchObject(meant('delete this object'));
  expect(plan({ 1: OK, 2: OK, 3: OK, 4: LOST, 5: DELETED })).toMatchObject({ reason: 'TimelineDeleted' });
});

test('a copy that was broken off while it was installed needs a restart of its safekeeper', () => {
  const answers = { 1: OK, 2: OK, 3: { kind: 'Unknown', problem: 'HTTP 500', isBeingCreated: true } as const };
  const policy = { ...POLICY, witnesses: 'Quorum' } as const;
  expect(plan(answers, { policy })).toMatchObject({
    reason: 'ReplicaCorrupt',
    message: expect.stringMatching(/^Safekeeper 3 .* Restart safekeeper 3\.$/) as string,
  });
  const memory = seenSince(observe(answers), NOW_MS - GRACE_MS + 1);
  expect(plan(answers, { policy, memory })).toMatchObject({ kind: 'Wait', ready: 'ReplicaUnreachable' });
});

test('what is there but unusable is said, hollow voters first', () => {
  expect(plan({ 1: OK, 2: OK, 3: CORRUPT })).toMatchObject({ kind: 'Blocked', reason: 'ReplicaCorrupt' });
  expect(plan({ 1: OK, 2: OK, 3: present({ flushLsn: 0 }) })).toMatchObject({ reason: 'ReplicaHollow' });
  expect(plan({ 1: OK, 2: OK, 3: OK, 4: CORRUPT, 5: present({ flushLsn: 0 }) })).toMatchObject({
    reason: 'ReplicaHollow',
  });
  const healthy = { 1: OK, 2: OK, 3: OK };
  const disks = new Map([[id(2), { kind: 'Missing' as const, segments: ['000000010000000000000001'] }]]);
  expect(plan(healthy, { evidence: inspected(observe(healthy), { disks }) })).toMatchObject({
    reason: 'ReplicaDamaged',
  });
});

test('an offloaded timeline that no member can read is lost, and nobody is asked to give up WAL', () => {
  const healthy = { 1: OK, 2: OK, 3: OK };
  const missing = { kind: 'Missing' as const, segments: [], isOffloaded: true as const };
  const planUnread = (...unread: number[]) => {
    const disks = new Map(ids(...unread).map((member) => [member, missing]));
    return plan(healthy, { evidence: inspected(observe(healthy), { disks }) });
  };
  expect(planUnread(2)).toMatchObject({ kind: 'Blocked', reason: 'ReplicaDamaged' });
  expect(planUnread(1, 2, 3)).toMatchObject({
    kind: 'Blocked',
    reason: 'QuorumLost',
    message: expect.stringContaining('remote storage'),
    proposal: undefined,
  });
});

describe('generations', () => {
  const at = (generation: number) => present({ membership: configuration(generation, [1, 2, 3]) });

  describe('a replica whose log went back', () => {
    const recorded = new Map([[id(3), { ...statusOf({ flushLsn: 1_100 }), generation: NO_MEMBERSHIP.generation }]]);
    const planWith = (third: StatusValues, changes: Parameters<typeof planInput>[1] = {}, others = { 1: OK, 2: OK }) =>
      plan({ ...others, 3: present(third) }, { recorded, ...changes });
    const HOLLOW = { kind: 'Blocked', reason: 'ReplicaHollow' };

    test('is a witness again when it is what a recovery would have made of it', () => {
      expect(planWith({ flushLsn: 1_000 })).toEqual({ kind: 'Settled' });
      expect(planWith({ flushLsn: 1_050, term: 4 })).toEqual({ kind: 'Settled' });
    });

    test('needs no grace period if all members have the term of a new fence', () => {
      const planAt = (own: number, peer = own, flushLsn = 1_000) =>
        planWith(
          { flushLsn, term: own },
          { sinceMs: NOW_MS },
          { 1: present({ term: own }), 2: present({ term: peer }) },
        );
      expect(planAt(4_096)).toEqual({ kind: 'Settled' });
      expect(planAt(4_096, 4_096, 999)).toMatchObject(HOLLOW);
      // A witness has missed the fence; a compute was elected after it; elections alone have raised the term.
      for (const unfenced of [planAt(4_096, 3), planAt(4_097), planAt(1_024)])
        expect(unfenced).toMatchObject({ kind: 'Wait', reason: 'GracePeriod' });
    });

    test('stays hollow while it lacks WAL or votes, and needs no repair while it lacks only time', () => {
      expect(planWith({ flushLsn: 999 })).toMatchObject(HOLLOW);
      expect(planWith({ flushLsn: 1_000 }, {}, { 1: OK, 2: present({ term: 4 }) })).toMatchObject(HOLLOW);
      expect(planWith({ flushLsn: 1_000, term: 2 })).toMatchObject(HOLLOW);
      expect(planWith({ flushLsn: 1_000 }, { sinceMs: NOW_MS - GRACE_MS + 1 })).toMatchObject({
        kind: 'Wait',
        reason: 'GracePeriod',
        untilMs: NOW_MS + 1,
      });
      expect(planWith({ flushLsn: 1_000 }, { sinceMs: NOW_MS - GRACE_MS })).toEqual({ kind: 'Settled' });
    });

    test('stays hollow while too few others have their own history', () => {
      expect(planWith({ flushLsn: 1_000 }, {}, { 1: OK, 2: LOST })).toMatchObject({ reason: 'QuorumLost' });
      expect(planWith({ flushLsn: 1_000 }, {}, { 1: OK, 2: SILENT })).toMatchObject(HOLLOW);
    });
  });

  test('sends the binding configuration with the pull', () => {
    const { membership } = at(4).kind === 'Status' ? { membership: configuration(4, [1, 2, 3]) } : {};
    expect(plan({ 1: at(4), 2: at(4), 3: LOST })).toMatchObject({ kind: 'Pull', intent: { members: { membership } } });
  });

  test('treats a running membership change as no conflict, however long the replicas were healthy', () => {
    const healthy = seenSince(observe({ 1: at(4), 2: at(4), 3: at(4) }), -3_600_000, NOW_MS - 1_000);
    const answers = { 1: at(5), 2: at(4), 3: at(4) };
    const memory = seenSince(observe(answers), NOW_MS, NOW_MS, healthy);
    expect(plan(answers, { memory })).toMatchObject({
      kind: 'Wait',
      reason: 'WaitingForWitnesses',
      stalled: undefined,
    });
    expect(plan(answers, { policy: { unknownTimeoutMs: NOW_MS } })).toMatchObject({ reason: 'GenerationConflict' });
  });

  test('ignores an older configuration of a safekeeper that left the timeline', () => {
    const moved = present({ membership: configuration(5, [1, 2, 4]) });
    const sources = { declared: undefined, cluster: ids(1, 2, 3, 4) };
    expect(plan({ 1: moved, 2: moved, 3: at(4), 4: moved }, { sources })).toEqual({ kind: 'Settled' });
  });

  test('requires the bound in both sets of a joint configuration', () => {
    const joint = present({ membership: configuration(5, [1, 2, 3], [3, 4, 5]) });
    expect(plan({ 1: joint, 2: joint, 3: joint, 4: LOST, 5: joint })).toMatchObject({
      kind: 'Pull',
      intent: { recipient: id(4) },
    });
    const pending = { 1: joint, 2: joint, 3: joint, 4: LOST, 5: LOST };
    expect(plan(pending)).toMatchObject({ kind: 'Wait', reason: 'WaitingForWitnesses', ready: 'ReplicaLost' });
    expect(plan(pending, { policy: { unknownTimeoutMs: NOW_MS } })).toMatchObject({ reason: 'GenerationConflict' });
    expect(plan({ 1: LOST, 2: LOST, 3: joint, 4: joint, 5: joint })).toMatchObject({ reason: 'QuorumLost' });
  });

  test('refuses a configuration without members', () => {
    const empty = present({ membership: configuration(1, []) });
    expect(plan({ 1: empty, 2: empty, 3: empty })).toMatchObject({ kind: 'Blocked', reason: 'MembersUnknown' });
  });
});

test('first checks the space, and then the disk of every witness', () => {
  const answers = { 1: OK, 2: present({ flushLsn: 500, commitLsn: 500 }), 3: LOST };
  const none = inspected(observe(answers), { disks: new Map(), spaces: new Map() });
  const first = { kind: 'Inspect', disks: [], processes: ids(3), space: id(3) };
  expect(plan(answers, { evidence: { ...none, processes: new Map() } })).toEqual(first);
  const evidence = { ...inspected(observe(answers)), disks: new Map() };
  expect(plan(answers, { evidence })).toEqual({ kind: 'Inspect', disks: ids(1, 2), processes: [], space: id(3) });
  expect(plan(ONE_LOST, { evidence })).toMatchObject({ disks: ids(1, 2) });
});

test('waits for a donor whose snapshot would lack its WAL', () => {
  const withoutHorizon = present({ horizonLsn: 0 });
  expect(plan({ 1: withoutHorizon, 2: withoutHorizon, 3: LOST })).toMatchObject({
    kind: 'Wait',
    message: expect.stringContaining('without WAL'),
  });
  const uninitialized = present({ horizonLsn: 0, flushLsn: 1, commitLsn: 1 });
  expect(plan({ 1: uninitialized, 2: uninitialized, 3: LOST })).toMatchObject({ kind: 'Pull' });
});

test('requires space for the snapshot and a tenth of the capacity', () => {
  const sized = { 1: present({ snapshotSizeBytes: 1_000 }), 2: OK, 3: LOST };
  const withSpace = (usedBytes: number) => {
    const spaces = new Map([[id(3), { kind: 'Measured' as const, capacityBytes: 10_000, usedBytes }]]);
    return plan(sized, { evidence: inspected(observe(sized), { spaces }) });
  };
  expect(withSpace(8_000)).toMatchObject({ kind: 'Pull' });
  expect(withSpace(8_001)).toMatchObject({ kind: 'Blocked', reason: 'RecipientDiskFull' });
});

test('restores other replicas while one recipient is full', () => {
  const answers = { 1: LOST, 2: LOST, 3: OK, 4: OK, 5: OK };
  const evidence = inspected(observe(answers));
  const full = { kind: 'Measured' as const, capacityBytes: 100, usedBytes: 100 };
  const spaces = new Map(evidence.spaces).set(id(1), full);
  expect(plan(answers, { evidence: { ...evidence, spaces } })).toMatchObject({
    kind: 'Pull',
    intent: { recipient: id(2) },
  });
  const asked = new Map([[id(1), full]]);
  expect(plan(answers, { evidence: { ...evidence, spaces: asked } })).toMatchObject({ kind: 'Inspect', space: id(2) });
});

test('restores nothing that the storage controller does not name, and nothing without its answer', () => {
  const owned = (ownership?: OwnershipEvidence) =>
    plan(ONE_LOST, {
      evidence: inspected(observe(ONE_LOST), {
        ownership: new Map(ownership === undefined ? [] : [[id(3), ownership]]),
      }),
    });
  expect(owned('Named')).toMatchObject({ kind: 'Pull' });
  expect(owned('NotNamed')).toMatchObject({ kind: 'Blocked', reason: 'TimelineDeleted' });
  expect(owned('NoAnswer')).toMatchObject({ kind: 'Wait', reason: 'WaitingForWitnesses' });
  expect(owned()).toEqual({ kind: 'Inspect', disks: [], processes: [], space: id(3), ownership: true });
});

test('judges each lost replica by itself', () => {
  const answers = { 1: LOST, 2: LOST, 3: OK, 4: OK, 5: OK };
  const ownership = new Map<SafekeeperId, OwnershipEvidence>([
    [id(1), 'NotNamed'],
    [id(2), 'Named'],
  ]);
  expect(plan(answers, { evidence: inspected(observe(answers), { ownership }) })).toMatchObject({
    kind: 'Pull',
    intent: { recipient: id(2) },
  });
});

test('counts the grace period from the first "not found", at least 15 s', () => {
  const after = (lostForMs: number, gracePeriodMs = GRACE_MS) =>
    plan(ONE_LOST, { sinceMs: NOW_MS - lostForMs, policy: { gracePeriodMs } });
  expect(after(GRACE_MS)).toMatchObject({ kind: 'Pull' });
  expect(after(GRACE_MS - 1)).toMatchObject({ kind: 'Wait', reason: 'GracePeriod', untilMs: NOW_MS + 1 });
  expect(after(14_999, 0)).toMatchObject({ kind: 'Wait', reason: 'GracePeriod' });
  expect(after(15_000, 0)).toMatchObject({ kind: 'Pull' });
});

test('needs no grace period for a locked data directory', () => {
  const own = (ownRecipient: SafekeeperId | undefined) => plan(ONE_LOST, { sinceMs: NOW_MS, ownRecipient });
  expect(own(id(3))).toMatchObject({ kind: 'Pull' });
  expect(own(undefined)).toMatchObject({ kind: 'Wait', reason: 'GracePeriod' });
});

test('plans only for the own replica of a locked data directory', () => {
  const answers = { 1: LOST, 2: OK, 3: OK, 4: OK, 5: LOST };
  expect(plan(answers, { ownRecipient: id(5) })).toMatchObject({ kind: 'Pull', intent: { recipient: id(5) } });
  const full = inspected(observe(answers), {
    spaces: new Map([[id(5), { kind: 'Measured', capacityBytes: 100, usedBytes: 100 }]]),
  });
  expect(plan(answers, { ownRecipient: id(5), evidence: full })).toMatchObject({ reason: 'RecipientDiskFull' });
});

test('the storm brake, Disabled and backoff stop a pull', () => {
  expect(plan(ONE_LOST, { brake: 'a storm' })).toMatchObject({ reason: 'StormBrake', message: 'a storm' });
  expect(plan(ONE_LOST, { policy: { mode: 'Disabled' } })).toMatchObject({ reason: 'RecoveryDisabled' });
  const failed = { count: 5, nextAttemptAtMs: NOW_MS + 1, reason: 'RecoveryFailed', message: 'broken' } as const;
  expect(plan(ONE_LOST, { failed })).toMatchObject({ reason: 'RetryBackoff', stalled: 'RecoveryKeepsFailing' });
  expect(plan(ONE_LOST, { failed: { ...failed, count: 4 } })).toMatchObject({
    reason: 'RetryBackoff',
    stalled: undefined,
  });
  expect(plan(ONE_LOST, { failed: { ...failed, nextAttemptAtMs: NOW_MS } })).toMatchObject({ kind: 'Pull' });
});

test('asks with Propose; only the exact id approves, and moving WAL does not change it', () => {
  const policy = { mode: 'Propose' } as const;
  const proposed = plan(ONE_LOST, { policy });
  if (proposed.kind !== 'Propose') throw new Error('it is proposed');
  const moved = { 1: present({ flushLsn: 5_000, commitLsn: 4_000 }), 2: present({ flushLsn: 4_900 }), 3: LOST };
  const later = plan(moved, { policy });
  expect(later).toMatchObject({ proposal: { id: proposed.proposal.id } });
  const approve = (approved: string) => plan(moved, { policy, decisions: { approved, forced: undefined } });
  expect(approve(proposed.proposal.id)).toMatchObject({ kind: 'Pull', approvedBy: proposed.proposal.id });
  expect(approve(`${proposed.proposal.id.slice(1)}0`)).toMatchObject({ kind: 'Propose' });
  const otherDonor = plan({ 1: OK, 2: present({ flushLsn: 5_000 }), 3: LOST }, { policy });
  expect(otherDonor).toMatchObject({ proposal: { donor: 2n, id: proposed.proposal.id } });
  expect(plan({ 1: OK, 2: LOST, 3: OK }, { policy })).not.toMatchObject({ proposal: { id: proposed.proposal.id } });
  // Release 0.3.0 proposed this id when safekeeper 2 was the donor.
  expect(approve('52fc5a7a25fc')).toMatchObject({ kind: 'Pull', approvedBy: '52fc5a7a25fc' });
});

test('waits for a silent member, without an alarm when the bound holds', () => {
  const answers = { 1: OK, 2: OK, 3: SILENT };
  const waiting = { kind: 'Wait', reason: 'WaitingForWitnesses', ready: 'ReplicaUnreachable', stalled: undefined };
  expect(plan(answers)).toMatchObject(waiting);
  expect(plan(answers, { policy: { unknownTimeoutMs: 1_000 } })).toMatchObject(waiting);
  expect(plan({ 1: OK, 2: SILENT, 3: SILENT }, { policy: { unknownTimeoutMs: 1_000 } })).toMatchObject({
    ...waiting,
    stalled: 'ReplicaUnreachable',
  });
});

test('never guesses members', () => {
  const answers = { 1: OK, 2: OK, 3: OK, 4: LOST };
  const sources = { declared: undefined, cluster: ids(1, 2, 3, 4) };
  expect(planAsTold(planInput(answers, { sources }))).toMatchObject({
    plan: { kind: 'Blocked', reason: 'MembersUnknown' },
    members: undefined,
    replicas: [{ state: 'Present' }, { state: 'Present' }, { state: 'Present' }, { state: 'Lost' }],
  });
  const three = { 1: OK, 2: OK, 3: LOST };
  const notAllKnown = plan(three, { sources: { declared: undefined, cluster: undefined } });
  expect(notAllKnown).toMatchObject({
    reason: 'MembersUnknown',
    message: expect.stringContaining('has reported its id'),
  });
});

test('an old replica that was put back counts once its object is deleted, and the message says so', () => {
  const answers = { 1: LOST, 2: present({ term: 3 }), 3: LOST };
  const recorded = new Map([[id(2), { generation: NO_MEMBERSHIP.generation, ...statusOf({ term: 9 }) }]]);
  const { plan } = planAsTold(planInput(answers, { recorded }));
  expect(plan).toMatchObject({ kind: 'Blocked', reason: 'QuorumLost', proposal: undefined });
  expect(plan).toMatchObject({
    message: expect.stringMatching(/A rolled-back replica is left on safekeeper 2.* delete this object/),
  });
  expect(planAsTold(planInput(answers)).plan).toMatchObject({ reason: 'QuorumLost', proposal: { donor: id(2) } });
});
