import type { Fence } from '../../src/domain/recovery/fence.ts';
import { lsn } from '../../src/domain/lsn.ts';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import type { ProcessStart } from '../../src/domain/observation.ts';
import type { Refill } from '../../src/domain/recovery/plan.ts';
import { planRecovery } from '../../src/domain/recovery/recovery-plan.ts';
import {
  configuration,
  id,
  inspected,
  observe,
  planInput,
  present,
  PROCESS,
  seenSince,
} from '../support/domain/observations.ts';
import { type Emit, isUp } from './consensus.ts';
import type { Member } from './layout.ts';
import { EMPTY_LOG, HOLLOW_LOG, type Logs, NO_LOG, toModelTerm, toTerm } from './logs.ts';
import type { State } from './state.ts';
import type { Variant } from './variant.ts';

/** Every replica has WAL from before the first record. */
const START_LSN = 1_000n;
/** Only one disk is lost, so there is one process. */
const HOLLOW_PROCESS = (PROCESS + 1) as ProcessStart;

/**
 * Steps of an operator that gives a hollow replica its vote, in a timeline with generations. It raises the members one by
 * one, reads them at one moment, and delivers the configuration at a later one. The term to deliver is in the place of an
 * archive's.
 */
export class Refills {
  private readonly plans = new Map<string, Refill | undefined>();
  private readonly logs: Logs;
  private readonly variant: Variant;

  constructor(logs: Logs, variant: Variant) {
    this.logs = logs;
    this.variant = variant;
  }

  steps(state: State, next: State, emit: Emit): void {
    if (this.variant.refill === 'None') return;
    const hollow = state.layout.members.find((member) => state.log(member) === HOLLOW_LOG);
    if (hollow !== undefined) this.decide(state, next, hollow, emit);
    if (state.fence === 0) return;
    for (const member of state.layout.members) {
      if ((!isUp(state, member) && member !== hollow) || state.term(member) >= state.fence) continue;
      next.copyFrom(state);
      next.setTerm(member, state.fence);
      emit(next, 'raises', 0, member, undefined);
    }
  }

  private decide(state: State, next: State, hollow: Member, emit: Emit): void {
    const refill = this.plan(state, hollow);
    const term = this.variant.refill === 'AtOnce' ? state.term(hollow) : state.archivedTerm;
    if (this.variant.refill === 'AtOnce' || term > 0) {
      next.copyFrom(state);
      next.setArchive(0, NO_LOG);
      next.setAcceptor(hollow, Math.max(state.term(hollow), term), EMPTY_LOG);
      emit(next, 'gives its configuration to', 0, hollow, undefined);
    } else if (refill?.admits !== undefined) {
      next.copyFrom(state);
      const isHighest = this.variant.refill !== 'AtFence';
      next.setArchive(isHighest ? toModelTerm(refill.admits.term) : state.fence, NO_LOG);
      emit(next, 'finds all others past the fence of', 0, hollow, undefined);
    } else if (refill !== undefined && state.fence === 0) {
      next.copyFrom(state);
      next.time = this.variant.gracePeriod;
      next.fence = toModelTerm(refill.fence.term);
      emit(next, 'decides to refill', 0, hollow, undefined);
    }
  }

  /** Commits and elections look as if they allowed everything: the model shall decide, not the moment. */
  private plan(state: State, hollow: Member): Refill | undefined {
    const { members } = state.layout;
    const key = `${state.fence} ${members.map((member) => `${state.term(member)},${state.log(member)}`).join(' ')}`;
    if (this.plans.has(key)) return this.plans.get(key);
    const membership = configuration(
      1,
      members.map((member) => member + 1),
    );
    const answerOf = (member: Member) => {
      const log = state.log(member);
      const values = { term: toTerm(state.term(member)), commitLsn: 0n };
      if (member === hollow) return present({ ...values, lastLogTerm: 0n, flushLsn: 0n, membership: NO_MEMBERSHIP });
      const flushLsn = lsn(START_LSN + BigInt(this.logs.length(log)));
      const lastLogTerm = toTerm(this.logs.lastTerm(log));
      return present(this.variant.view({ ...values, lastLogTerm, flushLsn, membership, compute: 'Streaming' }));
    };
    const answers = Object.fromEntries(members.map((member) => [member + 1, answerOf(member)]));
    const observation = observe(answers);
    const process = new Map([[id(hollow + 1), HOLLOW_PROCESS]]);
    const fence: Fence = { term: toTerm(state.fence), decidedAtMs: 0, lost: process };
    const { plan } = planRecovery(
      planInput(answers, {
        memory: { ...seenSince(observation), electionSinceMs: Number.NEGATIVE_INFINITY },
        evidence: { ...inspected(observation), processes: process },
        fence: state.fence === 0 ? undefined : fence,
        wallTimeMs: this.variant.gracePeriod * 1_000,
        sources: { declared: undefined, cluster: members.map((member) => id(member + 1)) },
      }),
    );
    const refill = plan.kind === 'Fence' ? plan.refill : undefined;
    this.plans.set(key, refill);
    return refill;
  }
}
