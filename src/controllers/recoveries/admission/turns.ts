import type { Clock } from '../../../base/clock.ts';
import { untilAborted } from '../../../base/deadline.ts';
import { type AdmissionLimits, type Pair, ConcurrencyBudget } from './concurrency-budget.ts';
import { RecoveryQueue } from './recovery-queue.ts';

/**
 * Represents a task that `Turns` has allowed to start. The task counts against the concurrency limits until this object is disposed, or
 * until `succeed` is called.
 */
export interface Running extends Disposable {
  /** Reports that the task has succeeded. Its duration is then used to estimate how long later tasks take. */
  succeed(): void;
}

/** Lets as many tasks run at once as the limits allow. Waiting tasks start in the sort order that the constructor is given. */
export class Turns<Ticket extends Pair> {
  private limits: AdmissionLimits;
  private readonly clock: Clock;
  /** For each running task, the monotonic time in ms at which it started. */
  private readonly running = new Map<Ticket, number>();
  private readonly queue: RecoveryQueue<Ticket>;
  /** For each waiting task, the function that lets it start. */
  private readonly waiting = new Map<Ticket, () => void>();
  private lastTookMs: number | undefined;

  constructor(limits: AdmissionLimits, order: (a: Ticket, b: Ticket) => number, clock: Clock) {
    this.limits = limits;
    this.queue = new RecoveryQueue(order);
    this.clock = clock;
  }

  setLimits(limits: AdmissionLimits): void {
    this.limits = limits;
    this.admit();
  }

  /**
   * The expected duration of a task in ms. It is the duration of the last task, or the age of the oldest running task if that is longer.
   * Infinite if the last task has failed. `guessMs` supplies an estimate until the first task has ended.
   */
  usualMs(guessMs: () => number): number {
    const nowMs = this.clock.monotonicMs();
    return Math.max(this.lastTookMs ?? guessMs(), ...[...this.running.values()].map((sinceMs) => nowMs - sinceMs));
  }

  /**
   * Resolves when the task that `ticket` describes may start. Dispose the result when the task has ended, so that the next task can start.
   * Rejects if `signal` is aborted during the wait.
   */
  async take(ticket: Ticket, signal: AbortSignal): Promise<Running> {
    const { promise: admitted, resolve: admit } = Promise.withResolvers<void>();
    this.waiting.set(ticket, admit);
    this.queue.add(ticket);
    this.admit();
    try {
      await untilAborted(admitted, signal);
    } catch (error) {
      if (this.waiting.delete(ticket)) this.queue.delete(ticket);
      this.running.delete(ticket);
      this.admit();
      throw error;
    }
    return { succeed: () => this.leave(ticket, true), [Symbol.dispose]: () => this.leave(ticket, false) };
  }

  private leave(ticket: Ticket, hasSucceeded: boolean): void {
    const sinceMs = this.running.get(ticket);
    if (sinceMs === undefined) return;
    this.running.delete(ticket);
    this.lastTookMs = hasSucceeded ? this.clock.monotonicMs() - sinceMs : Number.POSITIVE_INFINITY;
    this.admit();
  }

  private admit(): void {
    for (const ticket of this.queue.takeSlots(new ConcurrencyBudget(this.limits, this.running.keys()))) {
      const admit = this.waiting.get(ticket);
      this.waiting.delete(ticket);
      this.queue.delete(ticket);
      this.running.set(ticket, this.clock.monotonicMs());
      admit?.();
    }
  }
}
