import { describe, expect, test } from 'vitest';
import type { Fence } from '../../../src/domain/recovery/fence.ts';
import { NO_MEMBERSHIP } from '../../../src/domain/membership.ts';
import type { ProcessStart } from '../../../src/domain/observation.ts';
import type { Plan } from '../../../src/domain/recovery/plan.ts';
import { historyOf } from '../../../src/domain/history/history.ts';
import {
  configuration,
  GRACE_MS,
  id,
  ids,
  inspected,
  NOW_MS,
  observe,
  planInput,
  present,
  PROCESS,
  SILENT,
  type StatusValues,
  statusOf,
  WALL_MS,
} from '../../support/domain/observations.ts';
import { planAsTold } from '../../support/domain/told.ts';

const plan = (...input: Parameters<typeof planInput>): Plan => planAsTold(planInput(...input)).plan;

/** The fence that this plan raises without giving anybody a configuration. */
function fenceOf(found: Plan): Fence {
  if (found.kind !== 'Fence') throw new Error(`no fence: ${JSON.stringify(found)}`);
  expect(found.refill.admits).toBeUndefined();
  return found.refill.fence;
}

describe('a replica that a compute created again without generations', () => {
  const leader = present({ compute: 'Streaming', commitLsn: 1_000 });
  const hollow = { 1: leader, 2: leader, 3: present({ flushLsn: 0 }) };
  const HOLLOW = { kind: 'Blocked', reason: 'ReplicaHollow' };
  const REFILLING = { ...HOLLOW, message: expect.stringMatching(/sends? this replica its missing WAL/) };

  test('is an alarm without a task for a person while its WAL grows', () => {
    expect(plan(hollow, { sinceMs: NOW_MS - GRACE_MS + 1 })).toMatchObject(REFILLING);
  });

  test('is not said to be refilled when it has committed past the start of a rescued timeline', () => {
    const log = (term: bigint, start: bigint, end: number) => ({
      kind: 'Status',
      status: {
        ...statusOf({ term, lastLogTerm: term, flushLsn: end, commitLsn: end, compute: 'Streaming' }),
        timelineStartLsn: start,
        termHistory: [{ term, lsn: start }],
      },
    });
    const rescued = log(5n, 2_000n, 3_000);
    const baseline = {
      ...historyOf(rescued.status),
      commitLsn: 3_000n,
      generation: 0,
      readAtMs: WALL_MS,
      rescue: 'a'.repeat(12),
    };
    const answers = { 1: rescued, 2: rescued, 3: log(2n, 100n, 9_000) };
    const found = plan(answers, { baseline, sinceMs: NOW_MS - GRACE_MS + 1 });
    expect(found).toMatchObject({
      ...HOLLOW,
      message: expect.not.stringContaining('sends this replica its missing WAL'),
    });
  });

  test('gets no fence if its uncommitted WAL has a higher term, with which it would win the election', () => {
    const log = (lastLogTerm: bigint, start: bigint, flushLsn: number, commitLsn: number) => ({
      kind: 'Status',
      status: {
        ...statusOf({ term: 3n, lastLogTerm, flushLsn, commitLsn, compute: 'Connected' }),
        timelineStartLsn: start,
        termHistory: [{ term: lastLogTerm, lsn: start }],
      },
    });
    const seed = log(2n, 2_000n, 2_000, 2_000);
    const baseline = {
      ...historyOf(seed.status),
      commitLsn: 2_000n,
      generation: 0,
      readAtMs: WALL_MS,
      rescue: 'a'.repeat(12),
    };
    const answers = { 1: seed, 2: seed, 3: log(3n, 100n, 9_000, 0) };
    expect(plan(answers, { baseline })).toMatchObject({
      ...HOLLOW,
      message: expect.not.stringContaining('sends this replica its missing WAL'),
    });
  });

  test('gets one fence for each start of its process when it is not refilled', () => {
    const found = plan(hollow);
    expect(found).toMatchObject({ kind: 'Fence', refill: { recipient: id(3), raised: ids(1, 2, 3) } });
    const fence = fenceOf(found);
    const elected = present({ compute: 'Streaming', term: fence.term + 1n, commitLsn: 1_000 });
    const behind = { ...hollow, 1: elected, 2: elected };
    expect(plan(behind, { fence })).toMatchObject(REFILLING);
    const later = plan(behind, { fence, wallTimeMs: WALL_MS + GRACE_MS });
    expect(later).toMatchObject({ ...HOLLOW, message: expect.stringContaining('run restore') });
  });

  test('gets the fence again that was decided, but did not reach every member', () => {
    const fence = fenceOf(plan(hollow));
    const raised = present({ compute: 'Streaming', term: fence.term, commitLsn: 1_000 });
    for (const answers of [hollow, { ...hollow, 1: raised }]) {
      const memory = { ...planInput(answers).memory, electionSinceMs: Number.NEGATIVE_INFINITY };
      const again = plan(answers, { fence, memory, wallTimeMs: WALL_MS + GRACE_MS });
      expect(fenceOf(again)).toBe(fence);
    }
  });

  const uneven = { ...hollow, 2: present({ compute: 'Streaming', flushLsn: 999 }) };

  test('needs a repair if it gets no WAL, and the witnesses are never level', () => {
    const found = plan(uneven, { sinceMs: NOW_MS - 2 * GRACE_MS });
    expect(found).toMatchObject({ ...HOLLOW, message: expect.stringContaining('--repair') });
  });

  test('gets no fence while a witness lacks committed WAL, or against the policy', () => {
    expect(plan(uneven, { sinceMs: NOW_MS - 2 * GRACE_MS + 1 })).toMatchObject(REFILLING);
    expect(plan(hollow, { policy: { fencing: 'Never' } })).toMatchObject(REFILLING);
    expect(plan(hollow, { policy: { mode: 'Propose' } })).toMatchObject(HOLLOW);
    expect(plan(hollow, { brake: 'a storm' })).toMatchObject(HOLLOW);
  });

  test('stays an alarm until it has everything committed at the last read', () => {
    const recorded = new Map([
      [id(3), { ...statusOf({ flushLsn: 10 }), generation: NO_MEMBERSHIP.generation, isHollow: true }],
    ]);
    const behind = planAsTold(planInput({ ...hollow, 3: present({ flushLsn: 999 }) }, { recorded }));
    expect(behind.replicas[2]).toMatchObject({
      state: 'Hollow',
      message: expect.stringContaining('which is committed'),
    });
    expect(plan({ ...hollow, 3: present({ flushLsn: 1_000 }) }, { recorded })).toEqual({ kind: 'Settled' });
  });
});

describe('a replica that a compute created again in a timeline with generations', () => {
  const membership = configuration(2, [1, 2, 3]);
  const led = (values: StatusValues = {}) => present({ membership, compute: 'Streaming', commitLsn: 1_000, ...values });
  const created = (values: StatusValues = {}) =>
    present({ flushLsn: 0, commitLsn: 0, term: 0, lastLogTerm: 0, ...values });
  const lost = { 1: led(), 2: led(), 3: created() };

  test('is an alarm that says how to prevent it, and then gets a fence', () => {
    const alarm = plan(lost, { sinceMs: NOW_MS - GRACE_MS + 1 });
    expect(alarm).toMatchObject({ kind: 'Blocked', reason: 'ReplicaHollow' });
    expect(alarm).toMatchObject({ message: expect.stringMatching(/has no vote.*with g#N:/) });
    // An old disk that was put back: no compute has created that replica.
    const old = { 1: led({ peerHorizonLsn: 600 }), 2: led(), 3: created({ flushLsn: 500 }) };
    const { message } = plan(old, { sinceMs: NOW_MS }) as Extract<Plan, { kind: 'Blocked' }>;
    expect(message).toContain('its WAL ends at');
    expect(message).not.toContain('g#N:');
    expect(fenceOf(plan(lost)).lost).toEqual(new Map([[id(3), PROCESS]]));
  });

  test('gets its configuration once all others have the log of an election after the fence', () => {
    const fence = fenceOf(plan(lost));
    const { term } = fence;
    const elected = led({ term: term + 2n, lastLogTerm: term + 2n });
    const earlier = led({ term: term + 1n, lastLogTerm: term + 1n });
    const admits = { membership, term: term + 2n };
    expect(plan({ 1: elected, 2: earlier, 3: created({ term }) }, { fence })).toMatchObject({ refill: { admits } });
    const raised = led({ term: term + 1n });
    expect(plan({ 1: elected, 2: raised, 3: created({ term }) }, { fence })).toMatchObject({ kind: 'Blocked' });
    // The safekeeper was started again, so the replica may be another one.
    const answers = { 1: elected, 2: elected, 3: created({ term }) };
    const processes = new Map([[id(3), (PROCESS + 1) as ProcessStart]]);
    const evidence = inspected(observe(answers), { processes });
    expect(plan(answers, { fence, evidence })).toMatchObject({ kind: 'Fence', refill: { admits: undefined } });
  });

  test('waits for a person while another member is not there, the members change, or no compute is connected', () => {
    const PERSON = { kind: 'Blocked', message: expect.stringContaining('run restore') };
    const five = configuration(2, [1, 2, 3, 4, 5]);
    const of = (values: StatusValues = {}) => led({ membership: five, ...values });
    expect(plan({ 1: of(), 2: of(), 3: created(), 4: of(), 5: SILENT })).toMatchObject(PERSON);
    expect(plan({ 1: of(), 2: of(), 3: created(), 4: of(), 5: of() })).toMatchObject({ kind: 'Fence' });
    const joint = led({ membership: configuration(3, [1, 2, 3], [1, 2, 4]) });
    expect(plan({ 1: joint, 2: joint, 3: created(), 4: joint })).toMatchObject(PERSON);
    expect(plan(lost, { policy: { mode: 'Propose' }, sinceMs: NOW_MS })).toMatchObject(PERSON);
    const idle = led({ compute: 'None' });
    expect(plan({ 1: idle, 2: idle, 3: created() })).toMatchObject(PERSON);
  });

  test('is no reason for advice about computes when it has the configuration: its disk is an old one', () => {
    const [idle, old] = [led({ compute: 'None', peerHorizonLsn: 600 }), created({ membership, flushLsn: 500 })];
    const { message } = plan({ 1: idle, 2: idle, 3: old }) as Extract<Plan, { kind: 'Blocked' }>;
    expect(message).toMatch(
      /run restore --repair for this timeline with a --peer for each other member\. Then start the safekeeper again\.$/,
    );
    const missing = plan({ 1: idle, 2: idle, 3: created() }) as Extract<Plan, { kind: 'Blocked' }>;
    expect(missing.message).toContain('with g#N:');
  });

  test.each([
    ['Streaming', 'A compute is connected, and sends this replica its missing WAL'],
    ['None', 'is connected only to other members so far'],
  ] as const)('is refilled by the compute when it has the configuration (its compute: %s)', (compute, words) => {
    const replicas = { 1: led({ peerHorizonLsn: 600 }), 2: led(), 3: created({ membership, flushLsn: 500, compute }) };
    expect(plan(replicas, { sinceMs: NOW_MS })).toMatchObject({ message: expect.stringContaining(words) });
  });
});
