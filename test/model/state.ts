import { type Bounds, type Generation, INITIAL, type Member, TASK_MEMBERS_AT } from './layout.ts';
import type { LogId, ModelTerm } from './logs.ts';
import { type ProcessId, ProtocolState } from './protocol-state.ts';

/** An operator's recovery, between two steps of which anything may happen. */
export type TaskPhase = number;
export const NO_TASK: TaskPhase = 0;
/** The fence is decided; the witnesses are raised one by one. */
export const RAISING: TaskPhase = 1;
/** The final read: the others one by one, then the recipient. */
export const LOOKING: TaskPhase = 2;
/** The recipient has begun to pull. */
export const COPYING: TaskPhase = 3;
/** The copy is complete, and not yet in its place. */
export const INSTALLING: TaskPhase = 4;
export const DONE: TaskPhase = 5;

/**
 * One state of the model, one byte a field: first the protocol, then the operators' tasks. Fields that a phase does not use
 * are 0, so that equal states have equal bytes. That is why tasks number members from 1.
 */
export class State extends ProtocolState {
  private readonly tasksAt: number;
  private readonly taskBytes: number;

  constructor(bounds: Bounds) {
    super(bounds);
    this.tasksAt = this.layout.tasksAt;
    this.taskBytes = this.layout.taskBytes;
  }

  private task(task: number, field: number): number {
    return this.at(this.tasksAt + this.taskBytes * task + field);
  }
  private setTask(task: number, field: number, value: number): void {
    this.bytes[this.tasksAt + this.taskBytes * task + field] = value;
  }
  taskPhase(task: number): TaskPhase {
    return this.task(task, 0);
  }
  target(task: number): Member {
    return this.task(task, 1) - 1;
  }
  /** Mask of the members that were read, or raised, in the present phase. */
  visited(task: number): number {
    return this.task(task, 2);
  }
  /** Set from the final read on. */
  donor(task: number): Member {
    return this.task(task, 3) - 1;
  }
  /** The fence's term. */
  floor(task: number): ModelTerm {
    return this.task(task, 4);
  }
  /** End of the donor's log at the final read, as a number of `Decisions`. */
  expected(task: number): number {
    return this.task(task, 5);
  }
  /** Mask of the members that are raised, and must stay witnesses until the copy. */
  witnesses(task: number): number {
    return this.task(task, 6);
  }
  /** The recipient's process when it was planned. */
  recipientProcess(task: number): ProcessId {
    return this.task(task, 7);
  }
  setPhase(task: number, phase: TaskPhase): void {
    this.setTask(task, 0, phase);
    this.setTask(task, 2, 0);
  }
  setVisited(task: number, visited: number): void {
    this.setTask(task, 2, visited);
  }
  setDonor(task: number, donor: Member, expected: number): void {
    this.setTask(task, 3, donor + 1);
    this.setTask(task, 5, expected);
  }
  /** Generation of the configuration that the plan was made for. */
  plannedGeneration(task: number): Generation {
    return this.layout.changeAt === 0 ? INITIAL : this.task(task, this.taskBytes - 1);
  }
  startTask(task: number, target: Member, floor: ModelTerm, witnesses: number, generation: Generation): void {
    this.endTask(task, RAISING);
    this.setTask(task, 1, target + 1);
    this.setTask(task, 4, floor);
    this.setTask(task, 6, witnesses);
    this.setTask(task, 7, this.process(target));
    if (this.layout.changeAt > 0) this.setTask(task, this.taskBytes - 1, generation);
  }
  /** Forgets everything but the phase. `NO_TASK` may begin again; `DONE` has used up its recovery. */
  endTask(task: number, phase: TaskPhase): void {
    const at = this.tasksAt + this.taskBytes * task;
    this.bytes.fill(0, at, at + this.taskBytes);
    this.bytes[at] = phase;
  }
  /** The term that was read of a member; for the target, the term of its copy. */
  readTerm(task: number, member: Member): ModelTerm {
    return this.task(task, TASK_MEMBERS_AT + member);
  }
  readLog(task: number, member: Member): LogId {
    return this.task(task, TASK_MEMBERS_AT + this.bounds.members + member);
  }
  readGeneration(task: number, member: Member): Generation {
    return this.layout.changeAt === 0 ? INITIAL : this.task(task, TASK_MEMBERS_AT + 2 * this.bounds.members + member);
  }
  setRead(task: number, member: Member, term: ModelTerm, log: LogId, generation: Generation): void {
    this.setTask(task, TASK_MEMBERS_AT + member, term);
    this.setTask(task, TASK_MEMBERS_AT + this.bounds.members + member, log);
    if (this.layout.changeAt > 0) this.setTask(task, TASK_MEMBERS_AT + 2 * this.bounds.members + member, generation);
  }
  clearReads(task: number): void {
    const at = this.tasksAt + this.taskBytes * task;
    this.bytes.fill(0, at + TASK_MEMBERS_AT, at + this.taskBytes - (this.layout.changeAt === 0 ? 0 : 1));
  }
}
