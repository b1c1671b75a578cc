import { has, isQuorum, type Member } from './layout.ts';
import { EMPTY_LOG, HOLLOW_LOG, type LogId, type Logs, type ModelTerm, NO_LOG } from './logs.ts';
import { CANDIDATE, GREETING, LEADER } from './protocol-state.ts';
import { NO_TASK, State } from './state.ts';
import type { Variant } from './variant.ts';

export type ActionKind =
  | 'campaigns, is greeted by'
  | 'is greeted by'
  | 'gets the vote of'
  | 'is elected by the vote of'
  | 'aligns'
  | 'appends to'
  | 'loses its connection to'
  | 'loses its disk'
  | 'gets its old replica back'
  | 'is created anew, empty'
  | 'is written to an archive'
  | 'copies the survivor'
  | "installs the survivor's copy on"
  | 'takes the archive for'
  | 'decides to restore'
  | 'raises'
  | 'decides to refill'
  | 'finds all others past the fence of'
  | 'gives its configuration to'
  | 'reads'
  | 'gets no answer of'
  | 'begins to copy from'
  | 'gives up on'
  | 'discards its plan for'
  | 'copies from'
  | 'cannot copy from'
  | 'installs'
  | 'cannot install on'
  | 'tells the joint set to'
  | 'fills'
  | 'finds level'
  | 'tells the new set to'
  | 'begins the change again';

/**
 * I1: a leader has every record that was committed before its term. I2: no term has two leaders in one configuration. I3: a
 * planned recovery is carried out when nothing else happens.
 */
export type Invariant = 'I1' | 'I2' | 'I3';

/** Called with the state after a step, which is only valid during the call. `actor` is a proposer or a task. */
export type Emit = (
  next: State,
  action: ActionKind,
  actor: number,
  member: Member,
  violated: Invariant | undefined,
) => void;

/** Whether a member has a replica that votes and acknowledges. */
export function isUp(state: State, member: Member): boolean {
  return state.log(member) >= EMPTY_LOG;
}

/** All steps of proposers, acceptors and disks. `next` is overwritten. Messages arrive at once or never. */
export class Consensus {
  private readonly logs: Logs;
  private readonly variant: Variant;

  constructor(logs: Logs, variant: Variant) {
    this.logs = logs;
    this.variant = variant;
  }

  steps(state: State, next: State, emit: Emit): void {
    for (let proposer = 0; proposer < state.bounds.proposers; proposer++) {
      for (const member of state.layout.members) {
        if (!isUp(state, member)) continue;
        this.campaign(state, next, proposer, member, emit);
        const phase = state.phase(proposer);
        if (phase === CANDIDATE) this.vote(state, next, proposer, member, emit);
        else if (phase === LEADER) this.replicate(state, next, proposer, member, emit);
      }
      if (state.phase(proposer) === CANDIDATE) this.disconnect(state, next, proposer, emit);
    }
    if (this.variant.replaced === 'Runs') this.useOldDisk(state, next, emit);
    if (this.variant.repairs !== 'None') this.undoRepair(state, next, emit);
    this.disks(state, next, emit);
  }

  /** `restore` crashes or gives up, and with it ends its recovery. The members that it has raised stay raised. */
  private undoRepair(state: State, next: State, emit: Emit): void {
    const member = state.oldDisk;
    if (member === undefined || state.archivedLog === NO_LOG) return;
    if (this.variant.repairs === 'Undone' && state.log(member) !== NO_LOG) return;
    next.copyFrom(state);
    next.exchangeDisks(member);
    next.setArchive(0, NO_LOG);
    next.setFenced(member, 0);
    for (let task = 0; task < state.bounds.recoveries; task++) {
      if (state.target(task) === member) next.endTask(task, NO_TASK);
    }
    emit(next, 'gets its old replica back', member, member, undefined);
  }

  /** A replaced safekeeper and its successor are one member. A compute reaches the one that is in its list. */
  private useOldDisk(state: State, next: State, emit: Emit): void {
    const member = state.oldDisk;
    if (member === undefined || !isUp(state, member)) return;
    const old = new State(state.bounds);
    old.copyFrom(state);
    old.exchangeDisks(member);
    const emitBack: Emit = (reached, ...rest) => {
      reached.exchangeDisks(member);
      emit(reached, ...rest);
    };
    for (let proposer = 0; proposer < state.bounds.proposers; proposer++) {
      this.campaign(old, next, proposer, member, emitBack);
      if (state.phase(proposer) === CANDIDATE) this.vote(old, next, proposer, member, emitBack);
      else if (state.phase(proposer) === LEADER) this.replicate(old, next, proposer, member, emitBack);
    }
  }

  /** A proposer reads the terms of a quorum, one by one, and takes the next higher term and the newest configuration. */
  private campaign(state: State, next: State, proposer: number, member: Member, emit: Emit): void {
    const supporters = state.supporters(proposer);
    if (state.phase(proposer) === GREETING) {
      if (has(supporters, member)) return;
      const greatest = Math.max(state.proposerTerm(proposer), state.term(member));
      const generation = Math.max(state.proposerGeneration(proposer), state.generation(member));
      const greeted = supporters | (1 << member);
      next.copyFrom(state);
      if (isQuorum(state.layout, generation, greeted)) {
        next.setProposer(proposer, CANDIDATE, greatest + 1, 0, NO_LOG, generation);
      } else {
        next.setProposer(proposer, GREETING, greatest, greeted, NO_LOG, generation);
      }
      emit(next, 'is greeted by', proposer, member, undefined);
    } else if (state.campaigns < state.bounds.campaigns) {
      next.copyFrom(state);
      next.campaigns = state.campaigns + 1;
      if (state.phase(proposer) === LEADER) next.addPastLeader(state.proposerTerm(proposer));
      next.setProposer(proposer, GREETING, state.term(member), 1 << member, NO_LOG, state.generation(member));
      emit(next, 'campaigns, is greeted by', proposer, member, undefined);
    }
  }

  /** An acceptor votes for terms above its own. The last vote of a quorum elects the leader, which gets the voters' best log. */
  private vote(state: State, next: State, proposer: number, member: Member, emit: Emit): void {
    const term = state.proposerTerm(proposer);
    const generation = state.proposerGeneration(proposer);
    if (state.term(member) >= term || state.generation(member) !== generation) return;
    next.copyFrom(state);
    next.setTerm(member, term);
    next.setVote(proposer, member, state.log(member));
    if (!isQuorum(state.layout, generation, next.supporters(proposer))) {
      emit(next, 'gets the vote of', proposer, member, undefined);
      return;
    }
    const elected = this.logs.elected(this.bestVote(next, proposer), term, generation);
    next.setProposer(proposer, LEADER, term, 0, elected, generation);
    emit(next, 'is elected by the vote of', proposer, member, this.checkElection(next, proposer));
  }

  private bestVote(state: State, proposer: number): LogId {
    let best: LogId = NO_LOG;
    for (const voter of state.layout.members) {
      const log = state.vote(proposer, voter);
      if (log !== NO_LOG && (best === NO_LOG || this.logs.isBetter(log, best))) best = log;
    }
    return best;
  }

  /**
   * A leader first aligns a member: it cuts off the part of the log that differs, and raises the term. Then it sends records
   * one by one. The member acknowledges both. An acknowledgement counts until the member's next one or the leader's next
   * campaign, even if the member loses its disk.
   */
  private replicate(state: State, next: State, proposer: number, member: Member, emit: Emit): void {
    const { logs } = this;
    const term = state.proposerTerm(proposer);
    if (state.term(member) > term || state.generation(member) !== state.proposerGeneration(proposer)) return;
    const leader = state.proposerLog(proposer);
    const own = state.log(member);
    const aligned = logs.truncated(own, leader);
    const isAligned = aligned === own && state.term(member) === term;
    if (!isAligned || state.ack(proposer, member) !== this.ackOf(own, term)) {
      next.copyFrom(state);
      next.setAcceptor(member, term, aligned);
      next.setAck(proposer, member, this.ackOf(aligned, term));
      emit(next, 'aligns', proposer, member, this.commit(next, proposer));
    }
    if (!isAligned) return;
    const length = logs.length(own) + 1;
    if (length > state.bounds.entries) return;
    next.copyFrom(state);
    const grown = logs.length(leader) < length ? logs.appended(leader) : leader;
    const appended = logs.extended(own, grown);
    next.setProposerLog(proposer, grown);
    next.setAcceptor(member, term, appended);
    next.setAck(proposer, member, this.ackOf(appended, term));
    emit(next, 'appends to', proposer, member, this.commit(next, proposer));
  }

  /** Only records of the leader's own term count as acknowledged. */
  private ackOf(log: LogId, term: ModelTerm): number {
    return this.logs.lastTerm(log) === term ? this.logs.length(log) + 1 : 0;
  }

  /** A vote counts until the proposer notices that the connection has ended, even if the voter has lost its disk. */
  private disconnect(state: State, next: State, proposer: number, emit: Emit): void {
    for (const voter of state.layout.members) {
      if (!has(state.supporters(proposer), voter)) continue;
      next.copyFrom(state);
      next.dropVote(proposer, voter);
      emit(next, 'loses its connection to', proposer, voter, undefined);
    }
  }

  private disks(state: State, next: State, emit: Emit): void {
    for (const member of state.layout.members) {
      if (isUp(state, member) && state.losses < state.bounds.losses) {
        next.copyFrom(state);
        if (this.variant.replaced === 'Runs' || this.variant.repairs !== 'None') next.keepOldDisk(member);
        next.loseDisk(member);
        if (this.variant.lostVotes === 'Dropped') this.forgetVotes(next, member);
        emit(next, 'loses its disk', member, member, undefined);
      }
      if (this.variant.archives !== 'None' && isUp(state, member) && state.archivedLog === NO_LOG) {
        next.copyFrom(state);
        next.setArchive(state.term(member), state.log(member));
        emit(next, 'is written to an archive', member, member, undefined);
      }
      if (this.variant.hollow && state.log(member) === NO_LOG) {
        next.copyFrom(state);
        next.setAcceptor(member, 0, HOLLOW_LOG);
        emit(next, 'is created anew, empty', member, member, undefined);
      }
    }
  }

  private forgetVotes(next: State, voter: Member): void {
    for (let proposer = 0; proposer < next.bounds.proposers; proposer++) {
      if (next.phase(proposer) === CANDIDATE) next.dropVote(proposer, voter);
    }
  }

  /** Records what a quorum has acknowledged. Leaders of later terms must have it, too (I1). */
  private commit(next: State, leader: number): Invariant | undefined {
    const length = this.acknowledged(next, leader) - 1;
    if (length <= 0) return undefined;
    const { logs } = this;
    const term = this.rankOf(next, leader);
    const records = logs.get(next.proposerLog(leader)).slice(0, length);
    const known = logs.get(next.committed);
    if (known.some((record, at) => at < length && record !== records[at])) return 'I1';
    const longest = known.length > length ? known : records;
    const before = logs.get(next.commitTerms);
    const terms = longest.map((_, at) => (at < length ? Math.min(term, before[at] ?? term) : (before[at] ?? term)));
    next.setCommitted(logs.intern(longest), logs.intern(terms));
    for (let other = 0; other < next.bounds.proposers; other++) {
      if (next.phase(other) === LEADER && this.lacksCommitted(next, other)) return 'I1';
    }
    return undefined;
  }

  /** The highest acknowledgement that a majority of each member set has reached. */
  private acknowledged(state: State, leader: number): number {
    for (let ack = state.bounds.entries + 1; ack > 0; ack--) {
      let reached = 0;
      for (const member of state.layout.members) if (state.ack(leader, member) >= ack) reached |= 1 << member;
      if (isQuorum(state.layout, state.proposerGeneration(leader), reached)) return ack;
    }
    return 0;
  }

  private checkElection(next: State, elected: number): Invariant | undefined {
    const term = next.proposerTerm(elected);
    const generation = next.proposerGeneration(elected);
    // The generations of past leaders are not stored.
    if (next.layout.changeAt === 0 && next.wasElectedIn(term)) return 'I2';
    for (let other = 0; other < next.bounds.proposers; other++) {
      if (other === elected || next.phase(other) !== LEADER) continue;
      if (next.proposerTerm(other) === term && next.proposerGeneration(other) === generation) return 'I2';
    }
    return this.lacksCommitted(next, elected) ? 'I1' : undefined;
  }

  /** Order of leaders: by term, then by generation. */
  private rankOf(state: State, leader: number): number {
    return state.proposerTerm(leader) + state.proposerGeneration(leader) / 4;
  }

  /** Whether the leader lacks a record that was committed before its term. */
  private lacksCommitted(state: State, leader: number): boolean {
    if (state.committed === NO_LOG) return false;
    const { logs } = this;
    const term = this.rankOf(state, leader);
    const log = logs.get(state.proposerLog(leader));
    const terms = logs.get(state.commitTerms);
    return logs
      .get(state.committed)
      .some((record, at) => (terms[at] ?? 0) < term && (at >= log.length - 1 || log[at] !== record));
  }
}
