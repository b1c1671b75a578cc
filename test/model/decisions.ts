import { archiveBehind } from '../../src/domain/replicas/archive-rules.ts';
import type { Fence } from '../../src/domain/recovery/fence.ts';
import type { SafekeeperId } from '../../src/domain/ids.ts';
import type { LogEnd } from '../../src/domain/log-position.ts';
import { lsn } from '../../src/domain/lsn.ts';
import { type Membership, NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import type { Answer, ProcessStart } from '../../src/domain/observation.ts';
import type { PlanInput } from '../../src/domain/recovery/plan.ts';
import { confirmIntent, verifyReplica } from '../../src/domain/recovery/recovery-confirm.ts';
import { type RecoveryIntent, witnessesOf } from '../../src/domain/recovery/recovery-intent.ts';
import type { Members, MemberSources } from '../../src/domain/members/members.ts';
import { remember } from '../../src/domain/recovery/recovery-memory.ts';
import { planRecovery } from '../../src/domain/recovery/recovery-plan.ts';
import { continues, type WrittenLog } from '../../src/domain/history/shared-history.ts';
import {
  type StatusValues,
  configuration,
  id,
  inspected,
  LOST,
  NOW_MS,
  observe,
  planInput,
  present,
  PROCESS,
  seenSince,
  SILENT,
  statusOf,
} from '../support/domain/observations.ts';
import type { ConfirmedRecovery, PlannedRecovery } from './decision.ts';
import { type Bounds, type Generation, has, type Layout, layoutOf, type Member } from './layout.ts';
import { HOLLOW_LOG, type LogId, type Logs, type ModelTerm, NO_ANSWER, NO_LOG, toModelTerm, toTerm } from './logs.ts';
import type { ProcessId } from './protocol-state.ts';
import type { State } from './state.ts';
import type { Variant } from './variant.ts';

/** Start of the timeline. */
const START_LSN = 1_000n;
const RECHECK_AT_MS = 70_000;

type Naming = (member: Member) => number;

/** Calls the shipped functions with what an operator has read, and caches their results. */
export class Decisions {
  private readonly plans = new Map<string, readonly PlannedRecovery[]>();
  private readonly confirmations = new Map<string, readonly ConfirmedRecovery[]>();
  private readonly verdicts = new Map<string, boolean>();
  private readonly ends: LogEnd[] = [];
  private readonly endIds = new Map<string, number>();

  private readonly logs: Logs;
  private readonly variant: Variant;
  /** Ids of the members for the shipped functions, in two orders, so that ties are broken in both ways. */
  private readonly namings: readonly Naming[];
  private readonly layout: Layout;

  constructor(logs: Logs, variant: Variant, bounds: Bounds) {
    this.logs = logs;
    this.variant = variant;
    this.layout = layoutOf(bounds);
    this.namings = [(member) => member + 1, (member) => bounds.members - member];
  }

  /**
   * All recoveries of `target` that may be planned now: by each operator's clock, with and without the remembered fence.
   * Empty when a rule prevents them.
   */
  plan(state: State, target: Member, time: number, silent: number): readonly PlannedRecovery[] {
    const key = worldKey(state, target, time, silent);
    const known = this.plans.get(key);
    if (known !== undefined) return known;
    const clocks = [...new Set([time, time - this.variant.clockDifference])];
    const plans = this.namings.flatMap((name) => {
      const input = this.inputOf(state, time, silent, name);
      const fences = input.fence === undefined ? [undefined] : [undefined, input.fence];
      return clocks.flatMap((clock) =>
        fences.flatMap(
          (fence) => this.planNamed({ ...input, fence, wallTimeMs: clock * 1_000 }, target, silent, name) ?? [],
        ),
      );
    });
    const different = distinct(plans);
    this.plans.set(key, different);
    return different;
  }

  /** The donors that a task may copy from, by what it has read. Empty when its plan is no longer valid. */
  confirm(state: State, task: number): readonly ConfirmedRecovery[] {
    const key = taskKey(state, task);
    const known = this.confirmations.get(key);
    if (known !== undefined) return known;
    const planned = this.layout.members.filter((member) => has(state.witnesses(task), member));
    const decisions = distinct(
      this.namings.flatMap((name) => planned.flatMap((donor) => this.confirmNamed(state, task, donor, name) ?? [])),
    );
    this.confirmations.set(key, decisions);
    return decisions;
  }

  /** Whether `verifyReplica` accepts the restored replica. */
  verify(state: State, task: number, donorLog: LogId, donorTerm: ModelTerm): boolean {
    const target = state.target(task);
    const floor = state.floor(task);
    const read = [state.readTerm(task, target), state.readLog(task, target)] as const;
    const key = [...read, floor, state.expected(task), donorLog, donorTerm].join();
    const known = this.verdicts.get(key);
    if (known !== undefined) return known;
    const problem = verifyReplica(
      { floor: toTerm(floor), expected: this.endOf(state.expected(task)) },
      statusOf(this.valuesOf(...read)),
      donorLog === NO_LOG ? undefined : statusOf(this.valuesOf(donorTerm, donorLog)),
    );
    this.verdicts.set(key, problem === undefined);
    return problem === undefined;
  }

  /** Whether the shipped rule allows the archive in place of a copy from the confirmed donor. */
  allowsArchive(state: State, task: number): boolean {
    const { lastLogTerm, flushLsn } = statusOf(this.valuesOf(state.archivedTerm, state.archivedLog));
    return archiveBehind({ lastLogTerm, flushLsn }, this.endOf(state.expected(task)), id(1)) === undefined;
  }

  /** Whether the shipped rule keeps a prefix that was copied before the fence. */
  continues(log: LogId, prefix: LogId): boolean {
    return continues(this.writtenLog(log), this.writtenLog(prefix));
  }

  /** The records of `prefix`, and after them those of `log`. */
  spliced(prefix: LogId, log: LogId): LogId {
    const length = Math.min(this.logs.length(prefix), this.logs.length(log));
    return this.logs.intern([...this.logs.get(prefix).slice(0, length), ...this.logs.get(log).slice(length)]);
  }

  private writtenLog(log: LogId): WrittenLog {
    const terms = this.logs.terms(log);
    const termHistory = terms.flatMap((value, at) =>
      value === terms[at - 1] ? [] : [{ term: toTerm(value), lsn: lsn(START_LSN + BigInt(at)) }],
    );
    return { termHistory, flushLsn: lsn(START_LSN + BigInt(this.logs.length(log))) };
  }

  lastTerm(log: LogId): ModelTerm {
    return this.logs.lastTerm(log);
  }

  private inputOf(state: State, time: number, silent: number, name: Naming): PlanInput {
    const { members } = this.layout;
    const answers = this.answersOf(members, silent, name, (member) => [
      state.term(member),
      state.log(member),
      state.generation(member),
    ]);
    const lost = members.filter((member) => state.log(member) === NO_LOG && !has(silent, member));
    const inGrace = lost.filter((member) => state.lostAt(member) + this.variant.gracePeriod > time);
    const before = { ...answers, ...Object.fromEntries(inGrace.map((member) => [name(member), SILENT])) };
    const processes = new Map(lost.map((member) => [id(name(member)), this.processOf(state.process(member))]));
    const covered = members.filter((member) => state.fenced(member) !== 0);
    const fence: Fence = {
      term: toTerm(state.fence),
      decidedAtMs: 0,
      lost: new Map(covered.map((member) => [id(name(member)), this.processOf(state.fenced(member))])),
    };
    return planInput(answers, {
      memory: remember(seenSince(observe(before)), observe(answers), NOW_MS),
      policy: { witnesses: 'Quorum' },
      evidence: { ...inspected(observe(answers)), processes },
      fence: state.fence === 0 ? undefined : fence,
      sources: this.sources(),
    });
  }

  private planNamed(input: PlanInput, target: Member, silent: number, name: Naming): PlannedRecovery | undefined {
    const { plan, replicas } = planRecovery(input);
    if (plan.kind !== 'Pull' || plan.intent.recipient !== id(name(target))) return undefined;
    const intent = this.variant.bendPlan(plan.intent, witnessesOf(replicas));
    const maskOf = (chosen: Iterable<SafekeeperId>) =>
      [...chosen].reduce((mask, safekeeper) => mask | (1 << this.toMember(safekeeper, name)), 0);
    return {
      floor: toModelTerm(intent.fence.term),
      witnesses: maskOf(intent.witnesses) & ~silent,
      covers: plan.intent.fence === input.fence ? undefined : maskOf(intent.fence.lost.keys()),
      generation: Math.max(0, intent.members.membership.generation - 1),
    };
  }

  private confirmNamed(state: State, task: number, planned: Member, name: Naming): ConfirmedRecovery | undefined {
    const { variant, layout } = this;
    const { members } = layout;
    const [target, floor] = [state.target(task), state.floor(task)];
    const isFenceTaken = variant.raised === 'OneUnnoticed' || variant.look === 'BeforeFence';
    const unasked = variant.witnesses === 'OneTooFew' ? layout.all & ~state.witnesses(task) & ~(1 << target) : 0;
    const answers = this.answersOf(members, unasked, name, (member) => {
      const modelTerm = state.readTerm(task, member);
      const seenTerm = isFenceTaken ? Math.max(modelTerm, floor) : modelTerm;
      return [seenTerm, state.readLog(task, member), state.readGeneration(task, member)];
    });
    const reads = observe(answers, RECHECK_AT_MS, name(target));
    // Members that are not asked count as witnesses, too.
    const counted = state.witnesses(task) | unasked;
    const witnesses = members.filter((member) => has(counted, member)).map((member) => id(name(member)));
    const recipient = id(name(target));
    const intent: RecoveryIntent = {
      recipient,
      donor: id(name(planned)),
      members: this.plannedMembers(state.plannedGeneration(task), name),
      fence: {
        term: toTerm(floor),
        decidedAtMs: 0,
        lost: new Map([[recipient, this.processOf(state.recipientProcess(task))]]),
      },
      duringElection: false,
      raised: witnesses,
      witnesses,
      planned: { lastLogTerm: toTerm(0), flushLsn: lsn(0n) },
      snapshotSizeBytes: 0,
      forced: false,
    };
    const confirmation = confirmIntent(intent, {
      reads,
      process: state.log(target) === NO_LOG ? this.processOf(state.process(target)) : PROCESS,
      raisedAtMs: 0,
      evidence: inspected(reads),
      recorded: new Map(),
      sources: this.sources(),
    });
    if (confirmation.kind === 'Discarded') return undefined;
    const { donor, expected } = confirmation;
    return { donor: this.toMember(donor.id, name), expected: this.internEnd(expected) };
  }

  /** While the members change, only the configuration names them. */
  private sources(): MemberSources {
    const all = this.layout.members.map((member) => id(member + 1));
    return { declared: this.layout.changeAt === 0 ? all : undefined, cluster: all };
  }

  private plannedMembers(planned: Generation, name: Naming): Members {
    const { membership = NO_MEMBERSHIP } = this.variant.view({ membership: this.membershipOf(planned, name) });
    if (membership === NO_MEMBERSHIP) {
      const all = this.layout.members.map((member) => id(member + 1));
      return { all, sets: [all], membership };
    }
    const sets = [membership.members, membership.newMembers ?? []].map((set) => set.map((member) => member.id));
    return { all: [...new Set(sets.flat())], sets: sets.filter((set) => set.length > 0), membership };
  }

  private membershipOf(generation: Generation, name: Naming): Membership {
    if (this.layout.changeAt === 0) return NO_MEMBERSHIP;
    const namesOf = (set: number) => this.layout.members.filter((member) => has(set, member)).map(name);
    const [members = 0, newMembers] = this.layout.configurations[generation] ?? [];
    return configuration(generation + 1, namesOf(members), newMembers === undefined ? undefined : namesOf(newMembers));
  }

  private toMember(safekeeper: SafekeeperId, name: Naming): Member {
    const member = this.layout.members.find((candidate) => id(name(candidate)) === safekeeper);
    if (member === undefined) throw new Error(`safekeeper ${safekeeper} is no member of the model`);
    return member;
  }

  private processOf(process: ProcessId): ProcessStart {
    return (this.variant.processes === 'Told' ? PROCESS + process : PROCESS) as ProcessStart;
  }

  /** Answers by safekeeper id. With `OneTooFew`, members that are not asked get the answer of another one. */
  private answersOf(
    members: readonly Member[],
    silent: number,
    name: Naming,
    read: (member: Member) => readonly [ModelTerm, LogId, Generation],
  ): Record<number, Answer> {
    const asked = members.filter((member) => !has(silent, member));
    const copied = this.variant.witnesses === 'All' ? undefined : asked.find((member) => read(member)[1] !== NO_LOG);
    const substitute = copied === undefined ? SILENT : this.answerOf(name, ...read(copied));
    const answerOf = (member: Member) => (has(silent, member) ? substitute : this.answerOf(name, ...read(member)));
    return Object.fromEntries(members.map((member) => [name(member), answerOf(member)]));
  }

  private answerOf(name: Naming, modelTerm: ModelTerm, log: LogId, generation: Generation): Answer {
    if (log === NO_LOG) return LOST;
    if (log === NO_ANSWER) return SILENT;
    return present(this.valuesOf(modelTerm, log, this.membershipOf(generation, name)));
  }

  private valuesOf(modelTerm: ModelTerm, log: LogId, membership = NO_MEMBERSHIP): StatusValues {
    return this.variant.view({
      membership,
      term: toTerm(modelTerm),
      lastLogTerm: toTerm(this.logs.lastTerm(log)),
      flushLsn: log === HOLLOW_LOG ? 0n : lsn(START_LSN + BigInt(this.logs.length(log))),
      commitLsn: 0n,
    });
  }

  private internEnd(end: LogEnd): number {
    const key = `${end.lastLogTerm}/${end.flushLsn}`;
    const known = this.endIds.get(key);
    if (known !== undefined) return known;
    const number = this.ends.push(end) - 1;
    if (number > 255) throw new Error('more than 256 different ends of logs: smaller bounds are needed');
    this.endIds.set(key, number);
    return number;
  }

  private endOf(expected: number): LogEnd {
    const end = this.ends[expected];
    if (end === undefined) throw new Error(`no end of a log has number ${expected}`);
    return end;
  }
}

function worldKey(state: State, target: Member, time: number, silent: number): string {
  const fields = [state.fence, target, time, silent];
  for (const member of state.layout.members)
    fields.push(state.term(member), state.log(member), state.fenced(member), state.generation(member));
  return String.fromCharCode(...fields);
}

function taskKey(state: State, task: number): string {
  const target = state.target(task);
  const process = state.log(target) === NO_LOG ? state.process(target) : 0;
  const fields = [target, process, state.witnesses(task), state.floor(task)];
  fields.push(state.recipientProcess(task), state.plannedGeneration(task));
  for (const member of state.layout.members)
    fields.push(state.readTerm(task, member), state.readLog(task, member), state.readGeneration(task, member));
  return String.fromCharCode(...fields);
}

function distinct<Decision>(decisions: readonly Decision[]): Decision[] {
  return [...new Map(decisions.map((decision) => [JSON.stringify(decision), decision])).values()];
}
