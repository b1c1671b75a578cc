import { expect, test } from 'vitest';
import { baselineOf } from '../../../src/domain/replicas/baseline.ts';
import { lsn } from '../../../src/domain/lsn.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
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
} from '../../support/domain/observations.ts';

const baseline = { startLsn: lsn(1n), commitLsn: lsn(800n), generation: 0 };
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
  expect(planOf(since(700))).toMatchObject({ ...lost, message: expect.stringContaining('lost and created again') });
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
  expect(baselineOf([witness(1, { commitLsn: 900 }), witness(2, { commitLsn: 850 })])).toEqual({
    startLsn: lsn(1n),
    commitLsn: lsn(850n),
    generation: 0,
  });
  expect(baselineOf([])).toBeUndefined();
  const refilled = { ...witness(3, {}), status: since(500).status };
  expect(baselineOf([witness(1, {}), refilled])).toMatchObject({ startLsn: 0n });
});
