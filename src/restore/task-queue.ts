import type { Clock } from '../base/clock.ts';

/** The monotonic time at which to run the task again; undefined when the task is done. */
export type Again = number | undefined;

/** The end of each wait is rounded up to a multiple of this, so that thousands of waiting tasks can share one timer. */
const STEP_MS = 250;

/** A queued task. `task` is cleared when it starts, so that a finished task is not kept in memory. */
interface Entry<Task> {
  task: Task | undefined;
  readonly size: number;
}

/**
 * Runs tasks in the order in which they were added, in a limited number of parallel slots. One slot is reserved for the
 * largest remaining task, because that task would delay the end if it started last. A task that has to wait frees its
 * slot. When its wait is over, it runs before all tasks that have not started yet.
 */
export class TaskQueue<Task> {
  private readonly clock: Clock;
  private readonly sizeOf: (task: Task) => number;
  /**
   * The tasks in the order in which they were added. Those before the index `next` have been started, and so have those whose
   * entry is empty.
   */
  private readonly ready: Entry<Task>[] = [];
  /** The same tasks, the largest last. */
  private bySize: Entry<Task>[] = [];
  private begunCount = 0;
  /** The running task that was started as the largest. */
  private large: Task | undefined;
  private readonly due: Task[] = [];
  private readonly waiting = new Map<number, Task[]>();
  private next = 0;
  private running = 0;
  private isClosed = false;
  private wake: () => void = () => undefined;

  /** Sizes may be in any unit. Without `sizeOf` all are equal. */
  constructor(clock: Clock, sizeOf: (task: Task) => number = () => 0) {
    this.clock = clock;
    this.sizeOf = sizeOf;
  }

  /** Number of tasks that are neither running nor done. */
  get pendingCount(): number {
    const waiting = [...this.waiting.values()].reduce((sum, tasks) => sum + tasks.length, 0);
    return this.ready.length - this.begunCount + this.due.length + waiting;
  }

  add(tasks: readonly Task[]): void {
    const entries = tasks.map((task) => ({ task, size: this.sizeOf(task) }));
    for (const entry of entries) this.ready.push(entry);
    // Of tasks with the same size, the one that was added first is taken first.
    this.bySize = [...entries.toReversed(), ...this.bySize].sort((a, b) => a.size - b.size);
    this.wake();
  }

  /** Tells the queue that no more tasks will be added. */
  close(): void {
    this.isClosed = true;
    this.wake();
  }

  /**
   * Runs until the queue is closed and every task is done. `work` returns the monotonic time at which to run the task
   * again. When it throws, or the signal is aborted, no further task is started, and the error is thrown when the
   * running ones have ended.
   */
  async run(concurrencyMax: number, work: (task: Task) => Promise<Again>, signal: AbortSignal): Promise<void> {
    const failures: unknown[] = [];
    const start = async (task: Task) => {
      this.running++;
      try {
        const againMs = await work(task);
        if (againMs !== undefined) this.putOff(task, againMs);
      } catch (error) {
        failures.push(error);
      } finally {
        this.running--;
        if (this.large === task) this.large = undefined;
        this.wake();
      }
    };
    const onAbort = () => this.wake();
    signal.addEventListener('abort', onAbort, { once: true });
    try {
      for (;;) {
        const placesMax = failures.length === 0 && !signal.aborted ? concurrencyMax : 0;
        while (this.running < placesMax) {
          const task = this.take(concurrencyMax > 1);
          if (task === undefined) break;
          void start(task);
        }
        if (this.running === 0) {
          if (failures.length > 0) throw failures[0];
          signal.throwIfAborted();
          if (this.isClosed && this.pendingCount === 0) return;
        }
        await this.pause(this.running < placesMax);
      }
    } finally {
      signal.removeEventListener('abort', onAbort);
    }
  }

  private take(hasPlaceForLarge: boolean): Task | undefined {
    const nowMs = this.clock.monotonicMs();
    for (const [atMs, tasks] of this.waiting) {
      if (atMs > nowMs) continue;
      this.waiting.delete(atMs);
      this.due.push(...tasks);
    }
    const task = this.due.shift();
    if (task !== undefined) return task;
    if (!hasPlaceForLarge || this.large !== undefined) return this.begin(() => this.inOrder());
    this.large = this.begin(() => this.bySize.pop());
    return this.large;
  }

  private inOrder(): Entry<Task> | undefined {
    return this.next < this.ready.length ? this.ready[this.next++] : undefined;
  }

  /** Starts the first task that was not started yet. */
  private begin(next: () => Entry<Task> | undefined): Task | undefined {
    for (let entry = next(); entry !== undefined; entry = next()) {
      const { task } = entry;
      if (task === undefined) continue;
      entry.task = undefined;
      this.begunCount++;
      return task;
    }
    return undefined;
  }

  private putOff(task: Task, atMs: number): void {
    const stepMs = Math.ceil(atMs / STEP_MS) * STEP_MS;
    const tasks = this.waiting.get(stepMs);
    if (tasks === undefined) this.waiting.set(stepMs, [task]);
    else tasks.push(task);
  }

  /**
   * Waits until the queue changes. If a slot is free (`mayBegin`), the wait also ends when the first waiting task is
   * due.
   */
  private async pause(mayBegin: boolean): Promise<void> {
    if (!mayBegin || this.waiting.size === 0) {
      await new Promise<void>((resolve) => (this.wake = resolve));
      return;
    }
    const changed = new AbortController();
    this.wake = () => changed.abort();
    const waitMs = Math.max(0, Math.min(...this.waiting.keys()) - this.clock.monotonicMs());
    await this.clock.sleep(waitMs, changed.signal).catch(() => undefined);
  }
}
