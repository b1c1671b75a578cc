import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import type { Answer } from '../../src/domain/observation.ts';
import { EMPTY_MEMORY, remember } from '../../src/domain/recovery/recovery-memory.ts';
import { judgeByBaseline } from '../../src/domain/replicas/by-baseline.ts';
import { isWitness, judgeReplicas } from '../../src/domain/replicas/replica-state.ts';
import { planRescue } from '../../src/domain/rescue/plan-rescue.ts';
import type { RescueInput } from '../../src/domain/rescue/rescue-plan.ts';
import { nextRescueStep } from '../../src/domain/rescue/rescue-step.ts';
import type { Rescue } from '../../src/domain/rescue/rescue.ts';
import { baselineAfter } from '../../src/domain/rescue/rescued-baseline.ts';
import { type Seed, writerOf } from '../../src/domain/rescue/seed.ts';
import { beginRescue } from '../../src/domain/rescue/transitions.ts';
import { isAboutToBeElected } from './rescue-computes.ts';
import {
  COMPUTE_END,
  ELECTED,
  FENCE,
  holders,
  idOf,
  INDEXES,
  lastTermOf,
  lsnAt,
  OLD_TERM,
  positionOf,
  REMOTE_END,
  type Replica,
  type Situation,
  type State,
} from './rescue-state.ts';

// The operator of the rescue's model: what the shipped planner reads, and what its steps change.

const HOUR_MS = 3_600_000;

export function saysSafe(situation: Situation, state: State): boolean {
  return inputOf(situation, state, HOUR_MS).replicas.every(isWitness);
}

/** One step of the planner. Either all its timers have run out, or all have just begun. */
export function operate(situation: Situation, state: State, hasWaited: boolean): string | undefined {
  const isPrompt = situation.newCompute === 'Prompt';
  if (hasWaited && isPrompt && isAboutToBeElected(state)) return undefined;
  const input = inputOf(situation, state, hasWaited ? HOUR_MS : 0);
  const { rescue, pageserver, replicas } = state;
  const store = (next: Rescue) => {
    state.rescue = { ...next, startedMs: 0, sinceMs: 0 };
    const baseline = state.baseline && next.phase !== rescue?.phase ? baselineAfter(input, next) : undefined;
    if (baseline !== undefined) state.baseline = { ...baseline, readAtMs: 0 };
  };
  if (rescue === undefined) {
    if (state.baseline !== undefined && input.replicas.filter(isWitness).length >= 2) return undefined;
    const plan = planRescue(input);
    return plan.refusal === undefined ? (store(beginRescue(input, plan)), 'the rescue begins') : undefined;
  }
  const planned = nextRescueStep(input, rescue);
  if (planned === undefined) return undefined;
  const step = situation.alter?.(planned, rescue) ?? planned;
  const index = 'id' in step ? Number(step.id) - 1 : -1;
  const replica = replicas[index] as Replica;
  const plant = ({ lsn, relayUntilLsn = lsn }: Seed, term: number, isBorrowed: boolean) => {
    const [start, end] = [positionOf(lsn), positionOf(relayUntilLsn)];
    replicas[index] = { term, history: [[term, start]], start, end, hasMetCompute: false, isBorrowed };
  };
  // Copies of a survivor are recoveries, which the other model has.
  if (step.kind === 'Restart' && step.seed === undefined) return undefined;
  if (step.kind === 'Restart' && isPrompt && isAboutToBeElected(state, replica)) return undefined;
  // These end the computes' connections.
  if (step.kind === 'Exclude' || step.kind === 'Restart')
    for (const { greeted, votes } of Object.values(state.computes))
      for (const kept of [greeted, votes]) delete kept[index];
  if (step.kind === 'SaveState') store(step.rescue);
  // Remote storage has only the pageserver's history here.
  else if (step.kind === 'CompareRemoteWal') store(step.ifSame);
  else if (step.kind === 'ForceUpload' && rescue.checkpointTimeout === undefined)
    state.rescue = { ...rescue, checkpointTimeout: '' };
  else if (step.kind === 'ForceUpload') pageserver.isHurried = true;
  else if (step.kind === 'ResetCheckpointTimeout' && pageserver.isHurried) pageserver.isHurried = false;
  else if (step.kind === 'ResetCheckpointTimeout') state.rescue = { ...rescue, checkpointTimeout: undefined };
  else if (step.kind === 'Restart') plant(step.seed!, Number(writerOf(step.seed!)), false);
  else if (step.kind === 'Create') plant(step.seed, 0, step.isExcluded);
  else if (step.kind === 'Exclude') replicas[index] = 'Excluded';
  else if (step.kind === 'SetTermHistory' || step.kind === 'ResetGeneration')
    Object.assign(replica, {
      isBorrowed: false,
      term: Number(step.vote),
      history: [[Number(step.writer), positionOf(step.lsn)]],
    });
  else if (step.kind === 'Fence') for (const each of holders(state)) each.term = Math.max(each.term, FENCE);
  else return undefined;
  return `${step.kind} ${step.kind === 'SaveState' ? step.rescue.phase : index + 1 || ''}`.trim();
}

/**
 * The replica's terms as the planner gets them. The fingerprint's rule is that a replica which says no has another history. The model
 * tells the shipped functions so by moving the start of the repeated term by one byte.
 */
function termsOf({ hasFingerprint }: Situation, { history, author }: Replica) {
  const saysNo = hasFingerprint === true && author === 'New';
  return history.map(([term, start]) => ({
    term: BigInt(term),
    lsn: lsnAt(start) + BigInt(saysNo && term === OLD_TERM && start === ELECTED),
  }));
}

function inputOf(situation: Situation, state: State, nowMs: number): RescueInput {
  const { isProtected, compute, hasRemoteWal, claimsUploads } = situation;
  const { replicas, pageserver, baseline } = state;
  const answerOf = (replica: State['replicas'][number]): Answer => {
    if (replica === 'Gone') return { kind: 'Unreachable', problem: 'it is gone' };
    if (replica === 'Sealed') return { kind: 'NotFound', seal: 'Managed' };
    if (typeof replica === 'string') return { kind: 'NotFound', ...(replica === 'Excluded' && { isExcluded: true }) };
    const isStreaming = replica.end === COMPUTE_END;
    const status = {
      term: BigInt(replica.term),
      lastLogTerm: BigInt(lastTermOf(replica)),
      termHistory: termsOf(situation, replica),
      flushLsn: lsnAt(replica.end),
      commitLsn: lsnAt(replica.end),
      peerHorizonLsn: lsnAt(replica.start),
      timelineStartLsn: lsnAt(replica.start),
      membership: NO_MEMBERSHIP,
      compute: isStreaming ? 'Streaming' : 'None',
      computes: Number(isStreaming),
      walSegmentSize: 2 ** 24,
      hasMetCompute: replica.hasMetCompute,
      ...(replica.isBorrowed && { hasBorrowedGeneration: true }),
    };
    return { kind: 'Status', status } as Answer;
  };
  const all = INDEXES.map(idOf);
  const observation = new Map(
    all.map((id, index) => [id, { id, startedMs: 0, finishedMs: 0, answer: answerOf(replicas[index]!) }]),
  );
  const recorded = new Map([
    [idOf(0), { generation: 0, term: 0n, lastLogTerm: compute === 'Unknown' ? 1n : 3n, flushLsn: 0n }],
  ]);
  const canLook = holders(state).some(({ end }) => end > 0);
  const position = lsnAt(pageserver.memory);
  return {
    timeline: { tenantId: 'tenant', timelineId: 'timeline' },
    observation,
    memory: remember(EMPTY_MEMORY, observation, 0),
    recorded,
    baseline,
    committedLsn: lsnAt(COMPUTE_END),
    nowMs,
    wallTimeMs: nowMs,
    members: { all, sets: [all], membership: NO_MEMBERSHIP },
    replicas: judgeByBaseline(baseline, judgeReplicas(all, observation, new Map(), { disks: new Map() }), all),
    pageserver: {
      kind: 'Position',
      lowestLsn: position,
      highestLsn: position,
      uploadedLsn: lsnAt(pageserver.uploaded),
      isUploaded: claimsUploads || pageserver.uploaded === pageserver.memory,
      isStartable: true,
      pgVersion: 17,
    },
    // This timer never runs out: the pageserver is assumed to take WAL within a minute of being offered it.
    positionUnmovedMs: 0,
    remoteLsn: canLook ? lsnAt(hasRemoteWal && pageserver.memory < REMOTE_END ? REMOTE_END : 0) : undefined,
    membership: NO_MEMBERSHIP,
    managed: isProtected ? all : [],
  } as RescueInput;
}
