import { witnessBound } from '../../src/domain/membership.ts';
import { type Emit, isUp } from './consensus.ts';
import type { PlannedRecovery } from './decision.ts';
import type { Decisions } from './decisions.ts';
import { countOf, has, INITIAL, type Layout, type Member } from './layout.ts';
import { type LogId, type ModelTerm, NO_ANSWER, NO_LOG, secondOf } from './logs.ts';
import { COPYING, DONE, INSTALLING, LOOKING, NO_TASK, RAISING, State } from './state.ts';
import type { Variant } from './variant.ts';

/** A fence may be ahead of the clock, because a member was raised less than a second before it. */
const SECONDS_AHEAD_MAX = 1;

/**
 * All steps of the operators. An operator reads all members at one moment and plans. It raises one member after the other,
 * reads them again, the recipient last, copies the donor at one moment and installs the copy at a later one. The shipped
 * functions make all decisions.
 */
export class Recovery {
  /** Installed replicas that `verifyReplica` refused. */
  refused = 0;

  private readonly decisions: Decisions;
  private readonly variant: Variant;
  private readonly scratch: State;
  /** Masks of members that give no answer to a plan. */
  private readonly silences: readonly number[];

  constructor(decisions: Decisions, variant: Variant, scratch: State) {
    this.decisions = decisions;
    this.variant = variant;
    this.scratch = scratch;
    this.silences = silencesOf(scratch.layout, variant);
  }

  steps(state: State, next: State, emit: Emit): void {
    for (let task = 0; task < state.bounds.recoveries; task++) {
      switch (state.taskPhase(task)) {
        case NO_TASK:
          for (const target of state.layout.members) this.plan(state, next, task, target, emit);
          break;
        case RAISING:
          this.raise(state, next, task, emit);
          break;
        case LOOKING:
          this.look(state, next, task, emit);
          break;
        case COPYING:
          this.copy(state, next, task, emit);
          this.takeArchive(state, next, task, emit);
          break;
        case INSTALLING:
          this.install(state, next, task, emit);
          break;
      }
    }
  }

  /** Reads all members at once, because reads before the fence only decide its term. */
  private plan(state: State, next: State, task: number, target: Member, emit: Emit): void {
    if (state.log(target) !== NO_LOG) return;
    const time = Math.max(state.time, state.lostAt(target) + this.variant.gracePeriod);
    for (const silent of this.silences) {
      if (has(silent, target)) continue;
      for (const plan of this.decisions.plan(state, target, time, silent)) {
        if (secondOf(plan.floor) > time + SECONDS_AHEAD_MAX) continue;
        next.copyFrom(state);
        next.time = time;
        this.adopt(next, task, target, plan);
        emit(next, 'decides to restore', task, target, this.stands(next, task, silent) ? undefined : 'I3');
      }
    }
  }

  private adopt(next: State, task: number, target: Member, plan: PlannedRecovery): void {
    const { floor, witnesses, covers, generation } = plan;
    next.startTask(task, target, floor, witnesses, generation);
    if (this.variant.look === 'BeforeFence') {
      for (const member of next.layout.members) this.see(next, task, member);
    }
    if (covers === undefined) return;
    next.fence = floor;
    for (const member of next.layout.members) next.setFenced(member, has(covers, member) ? next.process(member) : 0);
  }

  /** Whether the recovery is carried out when nothing else happens (I3). */
  private stands(planned: State, task: number, silent: number): boolean {
    const { scratch } = this;
    scratch.copyFrom(planned);
    let isRaising = true;
    for (const member of scratch.layout.members) {
      if (isRaising && has(scratch.witnesses(task), member)) {
        raiseTo(scratch, member, scratch.floor(task));
        isRaising = this.variant.raised === 'All';
      }
      if (this.variant.silence && has(silent, member)) scratch.setRead(task, member, 0, NO_ANSWER, INITIAL);
      else if (this.variant.look === 'BehindFence') this.see(scratch, task, member);
    }
    return this.decisions.confirm(scratch, task).length > 0;
  }

  /** An operator that does not reach every member leaves a half-done fence behind. */
  private raise(state: State, next: State, task: number, emit: Emit): void {
    if (!state.isGivenUp) {
      next.copyFrom(state);
      next.isGivenUp = true;
      next.endTask(task, NO_TASK);
      emit(next, 'gives up on', task, state.target(task), undefined);
    }
    const others = state.layout.all & ~state.witnesses(task);
    for (const member of state.layout.members) {
      const visited = state.visited(task) | others;
      if (has(visited, member)) continue;
      next.copyFrom(state);
      raiseTo(next, member, state.floor(task));
      this.goOn(next, task, visited | (1 << member), this.variant.raised !== 'All');
      if (next.taskPhase(task) === LOOKING && this.variant.look === 'BeforeFence') this.conclude(next, task, emit);
      else emit(next, 'raises', task, member, undefined);
      if (!this.variant.silence) continue;
      next.copyFrom(state);
      this.goOn(next, task, visited | (1 << member), false);
      emit(next, 'gets no answer of', task, member, undefined);
    }
  }

  private goOn(next: State, task: number, visited: number, isEnough: boolean): void {
    if (isEnough || visited === next.layout.all) next.setPhase(task, LOOKING);
    else next.setVisited(task, visited);
  }

  /**
   * The recipient is read in the same step as the last other member: if the same process answers "not found" a moment later,
   * it has not had the timeline in between. The pull begins at once.
   */
  private look(state: State, next: State, task: number, emit: Emit): void {
    const unasked = this.variant.witnesses === 'OneTooFew' ? state.layout.all & ~state.witnesses(task) : 0;
    const visited = state.visited(task) | unasked | (1 << state.target(task));
    for (const member of state.layout.members) {
      if (has(visited, member)) continue;
      const isLast = (visited | (1 << member)) === state.layout.all;
      for (const isSilent of this.variant.silence ? [false, true] : [false]) {
        next.copyFrom(state);
        if (isSilent) next.setRead(task, member, 0, NO_ANSWER, INITIAL);
        else this.see(next, task, member);
        next.setVisited(task, visited | (1 << member));
        if (isLast) this.conclude(next, task, emit);
        else emit(next, isSilent ? 'gets no answer of' : 'reads', task, member, undefined);
      }
    }
  }

  private see(next: State, task: number, member: Member): void {
    next.setRead(task, member, next.term(member), next.log(member), next.generation(member));
  }

  /** Ends the final read. Emits every possible outcome. A recipient accepts one pull of a timeline at a time. */
  private conclude(next: State, task: number, emit: Emit): void {
    const target = next.target(task);
    if (this.variant.look === 'BehindFence') this.see(next, task, target);
    const isTaken = next.log(target) !== NO_LOG || this.isPulledByOther(next, task);
    const outcomes = isTaken ? [] : this.decisions.confirm(next, task);
    next.clearReads(task);
    next.setPhase(task, COPYING);
    for (const { donor, expected } of outcomes) {
      next.setDonor(task, donor, expected);
      emit(next, 'begins to copy from', task, donor, undefined);
    }
    if (outcomes.length > 0) return;
    next.endTask(task, NO_TASK);
    emit(next, 'discards its plan for', task, target, undefined);
  }

  private copy(state: State, next: State, task: number, emit: Emit): void {
    const donor = state.donor(task);
    next.copyFrom(state);
    if (isUp(state, donor)) {
      const log = this.copiedLog(state, state.log(donor));
      const term = this.variant.floor === 'Fence' ? state.term(donor) : this.decisions.lastTerm(log);
      next.setPhase(task, INSTALLING);
      const newest = Math.max(state.generation(donor), state.plannedGeneration(task));
      const generation = this.variant.configuration === 'Newest' ? newest : INITIAL;
      next.setRead(task, state.target(task), term, log, generation);
      emit(next, 'copies from', task, donor, undefined);
    } else {
      next.endTask(task, NO_TASK);
      emit(next, 'cannot copy from', task, donor, undefined);
    }
  }

  /** The donor's log, unless it begins with records that were copied before. */
  private copiedLog({ archivedLog: prefix }: State, log: LogId): LogId {
    const { archives } = this.variant;
    if (prefix === NO_LOG) return log;
    const isKept =
      archives === 'ContinuedBlindly' || (archives === 'Continued' && this.decisions.continues(log, prefix));
    return isKept ? this.decisions.spliced(prefix, log) : log;
  }

  /** Takes the archive in place of the copy, with the fence's term. */
  private takeArchive(state: State, next: State, task: number, emit: Emit): void {
    const { archives, floor } = this.variant;
    if ((archives !== 'Compared' && archives !== 'Any') || state.archivedLog === NO_LOG) return;
    if (archives === 'Compared' && !this.decisions.allowsArchive(state, task)) return;
    const target = state.target(task);
    next.copyFrom(state);
    next.setPhase(task, INSTALLING);
    const least = floor === 'Fence' ? state.floor(task) : 0;
    next.setRead(task, target, Math.max(state.archivedTerm, least), state.archivedLog, INITIAL);
    emit(next, 'takes the archive for', task, target, undefined);
  }

  private install(state: State, next: State, task: number, emit: Emit): void {
    const target = state.target(task);
    const donor = state.donor(task);
    next.copyFrom(state);
    if (state.log(target) !== NO_LOG) {
      next.endTask(task, NO_TASK);
      emit(next, 'cannot install on', task, target, undefined);
      return;
    }
    next.setAcceptor(target, state.readTerm(task, target), state.readLog(task, target));
    next.setGeneration(target, state.readGeneration(task, target));
    if (!this.decisions.verify(state, task, state.log(donor), state.term(donor))) this.refused++;
    // After another loss there is another process, which this fence does not cover.
    if (this.variant.processes === 'Told') {
      next.setFenced(target, 0);
      if (next.layout.members.every((member) => next.fenced(member) === 0)) next.fence = 0;
    }
    next.endTask(task, DONE);
    emit(next, 'installs', task, target, undefined);
  }

  private isPulledByOther(state: State, task: number): boolean {
    for (let other = 0; other < state.bounds.recoveries; other++) {
      const phase = state.taskPhase(other);
      const isPull = phase === COPYING || phase === INSTALLING;
      if (other !== task && isPull && state.target(other) === state.target(task)) return true;
    }
    return false;
  }
}

/** A lower or equal term changes nothing, and a member without the timeline refuses. */
function raiseTo(next: State, member: Member, floor: ModelTerm): void {
  if (isUp(next, member)) next.setTerm(member, Math.max(next.term(member), floor));
}

/** Masks of members that may be silent, or are not asked, while the witness bound can still be met. */
function silencesOf({ all, members }: Layout, { silence, witnesses }: Variant): number[] {
  const spare = members.length - 1 - witnessBound(members.length);
  const masks = Array.from({ length: all + 1 }, (_, mask) => mask);
  if (witnesses === 'OneTooFew') return masks.filter((mask) => countOf(mask) === spare + 1);
  return silence ? masks.filter((mask) => countOf(mask) <= spare) : [0];
}
