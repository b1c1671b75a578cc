import { expect, test } from 'vitest';
import type { Answer } from '../../../src/domain/observation.ts';
import { id, inspected, LOST, observe, planInput, present, SILENT } from '../../support/domain/observations.ts';
import { planAsTold } from '../../support/domain/told.ts';

const plan = (...args: Parameters<typeof planInput>) => planAsTold(planInput(...args)).plan;
const OK = present();
const STREAMING = present({ compute: 'Streaming' });
const WAITING = { kind: 'Wait', reason: 'WaitingForCompute' };

function idOf(found: ReturnType<typeof plan>): string {
  if ((found.kind !== 'Propose' && found.kind !== 'Blocked') || found.proposal === undefined) {
    throw new Error(`nothing is proposed: ${found.kind}`);
  }
  return found.proposal.id;
}

test('a compute that is never interrupted keeps nobody from asking, only from acting', () => {
  const busy = { 1: STREAMING, 2: STREAMING, 3: LOST };
  const policy = { mode: 'Propose', fencing: 'Never' } as const;
  const approved = idOf(plan(busy, { policy }));
  expect(plan(busy, { policy, decisions: { approved, forced: undefined } })).toMatchObject(WAITING);
  const lost = { 1: STREAMING, 2: present({ flushLsn: 0 }), 3: LOST };
  const forced = idOf(plan(lost));
  const decisions = { approved: undefined, forced };
  expect(plan(lost, { decisions, policy: { fencing: 'Never' } })).toMatchObject(WAITING);
  expect(plan(lost, { decisions })).toMatchObject({ kind: 'Pull', intent: { forced: true }, approvedBy: forced });
});

test('of two lost replicas the one that can be restored is proposed', () => {
  const answers = { 1: LOST, 2: LOST, 3: OK, 4: OK, 5: OK };
  const evidence = inspected(observe(answers));
  const spaces = new Map(evidence.spaces).set(id(1), { kind: 'Measured', capacityBytes: 100, usedBytes: 100 });
  const found = plan(answers, { policy: { mode: 'Propose' }, evidence: { ...evidence, spaces } });
  expect(found).toMatchObject({ kind: 'Propose', proposal: { recipient: id(2) } });
});

test('of a lost quorum the same donor is proposed at every turn, and its own replica to a safekeeper', () => {
  const answers: Record<number, Answer> = { 1: OK, 2: OK, 3: LOST, 4: LOST, 5: LOST };
  expect(plan(answers, { donorTurn: 1 })).toMatchObject({ proposal: { donor: id(1), recipient: id(3) } });
  expect(plan(answers, { ownRecipient: id(5) })).toMatchObject({ proposal: { recipient: id(5) } });
});

test('uploaded WAL was committed, so that its loss is known', () => {
  const lagging = present({ flushLsn: 1_000, commitLsn: 900, backupLsn: 5_000 });
  expect(plan({ 1: lagging, 2: LOST, 3: LOST })).toMatchObject({
    proposal: { donor: id(1), walLostBytes: 4_000n },
    message: expect.stringContaining('up to 0/1388 to remote storage') as string,
  });
  expect(plan({ 1: OK, 2: LOST, 3: LOST })).toMatchObject({ message: expect.not.stringContaining('remote') as string });
});

test('a member that is silent but not lost has to be stopped first', () => {
  const silent = plan({ 1: OK, 2: SILENT, 3: LOST, 4: LOST, 5: LOST });
  expect(silent).toMatchObject({
    reason: 'QuorumLost',
    message: expect.stringMatching(/safekeeper 2 may still run.*stop it first/i),
  });
  const stopped = plan({ 1: OK, 2: OK, 3: LOST, 4: LOST, 5: LOST });
  expect(stopped).toMatchObject({ message: expect.not.stringContaining('may still run') });
});
