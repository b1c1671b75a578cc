import { NO_MEMBERSHIP } from '../../../src/domain/membership.ts';
import type { Answer } from '../../../src/domain/observation.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { baselineFrom } from '../../../src/domain/history/baseline.ts';
import { needsNobody } from '../../../src/domain/rescue/decision.ts';
import { planRescue } from '../../../src/domain/rescue/plan-rescue.ts';
import type { RescueInput } from '../../../src/domain/rescue/rescue-plan.ts';
import { ids, inspected, LOST, observe, planInput, present, statusOf } from './observations.ts';

export type Answers = Record<number, Answer>;

export const at = (flushLsn: number, more = {}) => present({ flushLsn, commitLsn: flushLsn, ...more });
/** As a compute creates it again. */
export const from = (start: bigint, flushLsn: number) =>
  ({ kind: 'Status', status: { ...statusOf({ flushLsn, commitLsn: flushLsn }), timelineStartLsn: start } }) as Answer;
export const TIMELINE = { tenantId: 'a'.repeat(32), timelineId: 'b'.repeat(32) } as RescueInput['timeline'];
export const ALL_LOST = { 1: LOST, 2: LOST, 3: LOST };

export function position(lowestLsn: bigint, more = {}) {
  const usual = { highestLsn: lowestLsn, uploadedLsn: lowestLsn, isUploaded: true, isStartable: true, pgVersion: 17 };
  return { kind: 'Position', lowestLsn, ...usual, ...more };
}

/** The pageserver is at 1,000, remote storage has nothing, and all pods are protected. */
export function situation(answers: Answers, { pageserver = position(1_000n), ...changes } = {}) {
  const input = planInput(answers, { ingested: pageserver.kind === 'Position' ? pageserver : undefined, ...changes });
  const planned = planRecovery(input);
  const { members, replicas, baseline } = planned;
  const usual = {
    timeline: TIMELINE,
    positionUnmovedMs: 60_000,
    remoteLsn: 0n,
    membership: NO_MEMBERSHIP,
    managed: ids(1, 2, 3),
  };
  const rescueInput = { ...usual, ...input, members, replicas, baseline, pageserver } as RescueInput;
  const plan = planRescue(rescueInput);
  return { input: rescueInput, planned, plan, needsNobody: needsNobody(rescueInput, plan, true) };
}

/** For `situation`: WAL files are missing on the disks of these members. */
export function damaged(answers: Answers, ...members: number[]) {
  const evidence = inspected(observe(answers));
  const missing = ids(...members).map((id) => [id, { kind: 'Missing', segments: [] }] as const);
  return { evidence: { ...evidence, disks: new Map([...evidence.disks, ...missing]) } };
}

/** Its WAL begins where the first of these terms does. */
export function written(flushLsn: number, ...terms: Array<[term: number, lsn: number]>): Answer {
  const termHistory = terms.map(([term, lsn]) => ({ term: BigInt(term), lsn: BigInt(lsn) }));
  const { term } = termHistory.at(-1)!;
  const status = statusOf({ term, lastLogTerm: term, flushLsn, commitLsn: flushLsn });
  return { kind: 'Status', status: { ...status, termHistory, timelineStartLsn: termHistory[0]!.lsn } } as Answer;
}

/** The record of an operator that has read this replica. */
export function baselineOf(answer: Answer, more = {}) {
  return { ...baselineFrom((answer as Extract<Answer, { kind: 'Status' }>).status, 0), ...more };
}

export const changed = (answer, more: object) => ({ ...answer, status: { ...answer.status, ...more } }) as Answer;
