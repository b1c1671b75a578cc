import { expect, test } from 'vitest';
import { NO_MEMBERSHIP } from '../../../src/domain/membership.ts';
import type { Answer, RecordedReplica } from '../../../src/domain/observation.ts';
import { RECHECK_MS } from '../../../src/domain/recovery/recovery-rules.ts';
import {
  CORRUPT,
  configuration,
  id,
  ids,
  LOST,
  NOW_MS,
  planInput,
  present,
  SILENT,
  type StatusValues,
  statusOf,
} from '../../support/domain/observations.ts';
import { planAsTold } from '../../support/domain/told.ts';

const plan = (...args: Parameters<typeof planInput>) => planAsTold(planInput(...args)).plan;
const OK = present();

test('a whole timeline is fine though its members are not sure; with a loss a person is asked in the end', () => {
  const sources = { declared: undefined, cluster: ids(1, 2), allowsSmallCluster: true };
  expect(plan({ 1: OK, 2: OK }, { sources })).toEqual({ kind: 'Settled' });
  const unsure = { 1: OK, 2: LOST };
  expect(plan(unsure, { sources })).toMatchObject({ kind: 'Wait', ready: 'ReplicaLost' });
  expect(plan(unsure, { sources, policy: { unknownTimeoutMs: NOW_MS } })).toMatchObject({
    kind: 'Blocked',
    reason: 'MembersUnknown',
    message: expect.stringContaining('Set spec.members'),
  });
});

test('replicas that contradict each other are no basis for a plan', () => {
  const of = (...members: number[]) => present({ membership: configuration(5, members) });
  expect(plan({ 1: of(1, 2, 3), 2: of(1, 2, 4), 3: LOST })).toMatchObject({
    kind: 'Blocked',
    reason: 'GenerationConflict',
  });
});

const earlier = (values: StatusValues): RecordedReplica => ({
  ...statusOf(values),
  generation: NO_MEMBERSHIP.generation,
});

test('a replica that has caught up counts again, another one that went back does not', () => {
  const recorded = new Map([
    [id(1), earlier({ flushLsn: 1_100 })],
    [id(2), earlier({ flushLsn: 1_100 })],
  ]);
  const found = planAsTold(planInput({ 1: OK, 2: present({ flushLsn: 500 }), 3: OK, 4: OK, 5: OK }, { recorded }));
  expect(found.replicas.map(({ state }) => state)).toEqual(['Present', 'Hollow', 'Present', 'Present', 'Present']);
  expect(found.plan).toMatchObject({ reason: 'ReplicaHollow' });
});

test('disks that were all taken back on purpose have another way out than lost ones', () => {
  const recorded = new Map(ids(1, 2, 3).map((member) => [member, earlier({ flushLsn: 2_000 })]));
  const message = (answers: Record<number, Answer>) => {
    const found = plan(answers, { recorded });
    expect(found).toMatchObject({ kind: 'Blocked', reason: 'QuorumLost' });
    return 'message' in found ? found.message : '';
  };
  expect(message({ 1: OK, 2: OK, 3: OK })).toContain(
    '(safekeeper 1: Hollow, 2: Hollow, 3: Hollow). Keep computes and pageservers running',
  );
  expect(message({ 1: OK, 2: OK, 3: present({ flushLsn: 0 }) })).toContain(
    'Then use the annotation force-donor to accept that replica',
  );
});

test('the only whole replica is not called old, and can be copied when the unusable ones are moved away', () => {
  const message = (compute: 'None' | 'Streaming', second: Answer) => {
    const found = plan({ 1: present({ compute }), 2: second, 3: present({ flushLsn: 0, compute }) });
    expect(found).toMatchObject({ kind: 'Blocked', reason: 'QuorumLost', proposal: undefined });
    return 'message' in found ? found.message : '';
  };
  const idle = message('None', present({ flushLsn: 0 }));
  expect(idle).toContain('(safekeeper 1: Present, 2: Hollow, 3: Hollow)');
  expect(idle).toContain(
    "To restore the timeline by hand instead, while no compute runs: stop safekeepers 2 and 3, move the timeline's directory away on each",
  );
  expect(idle).toMatch(/force-donor to accept the WAL on safekeeper 1\.$/);
  expect(idle).not.toMatch(/older|do not restart/);
  expect(message('Streaming', CORRUPT)).toContain(
    'a compute is sending them their missing WAL. Wait, and do not restart that compute',
  );
});

test('the only replica that may be whole is asked for before backups', () => {
  const first = { message: expect.stringContaining('Bring safekeeper 3 back first') };
  expect(plan({ 1: LOST, 2: LOST, 3: SILENT })).toMatchObject(first);
  const recorded = new Map(ids(1, 2).map((member) => [member, earlier({ flushLsn: 2_000 })]));
  expect(plan({ 1: OK, 2: OK, 3: SILENT }, { recorded })).toMatchObject(first);
});

test('an offer to accept a loss says how much WAL that is, and what else may still run', () => {
  const message = (answers: Record<number, Answer>, committed = 0n) => {
    const found = plan(answers, { committedLsn: committed as never });
    return 'message' in found ? found.message : '';
  };
  expect(message({ 1: OK, 2: LOST, 3: LOST })).toContain('accepts the loss of an unknown part of the WAL');
  expect(message({ 1: OK, 2: LOST, 3: LOST }, 1_500n)).toContain('accepts the loss of at least 500 bytes of WAL');
  expect(message({ 1: OK, 2: LOST, 3: LOST, 4: LOST, 5: SILENT })).toContain(
    'Safekeeper 5 may still run, and a compute may keep writing to it',
  );
  expect(message({ 1: OK, 2: LOST, 3: LOST, 4: SILENT, 5: SILENT, 6: LOST, 7: LOST })).toContain(
    'Safekeepers 4 and 5 may still run, and a compute may keep writing to them. Stop them first. By setting the annotation force-donor, you confirm that they are stopped.',
  );
});

test('a silent member is named as long as nothing is known to be lost', () => {
  expect(plan({ 1: OK, 2: OK, 3: SILENT }, { policy: { unknownTimeoutMs: NOW_MS } })).toMatchObject({
    kind: 'Wait',
    ready: 'ReplicaUnreachable',
    untilMs: NOW_MS + RECHECK_MS,
    message: expect.stringMatching(/no usable response from safekeeper 3 \(connect ECONNREFUSED\)\. /),
  });
});
