import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { DelayHeap } from './delay-heap.ts';

/**
 * `user`: an object was just changed.
 * `routine`: lists and periodic reconciles.
 */
export type Priority = 'user' | 'routine';

/** Keys that failed last time have their own lane, which is served after the others. */
export type Lane = Priority | 'retry';

export const LANES: readonly Lane[] = ['user', 'routine', 'retry'];

/** Receives events for metrics. */
export interface QueueObserver {
  depthChanged(lane: Lane, depth: number): void;
  queued(lane: Lane): void;
  taken(waitedMs: number): void;
}

export interface WorkQueueOptions {
  readonly clock: Clock;
  readonly observer?: QueueObserver;
  /**
   * How many keys of the retry lane may be processed at once. Set it below the number of workers, so that keys that
   * keep failing cannot occupy all workers.
   */
  readonly retryConcurrencyMax: number;
  /** The longest backoff; by default 1000 s. */
  readonly retryDelayMaxMs?: number;
}

const RETRY_INITIAL_MS = 5;
const RETRY_CAP_MS = 1_000_000;
/**
 * Every eighth take returns the key that has waited longest, so that many user changes do not starve the other lanes.
 */
const FAIR_TURN = 8;
/** The reason for cancelling a timer. Without a given reason, each abort would build an error with a stack trace. */
const EARLIER_ALARM = new Error('an earlier alarm was set');

/**
 * The keys that need a reconcile. A key is in the queue at most once, and is never processed by two workers at once: if
 * it is added while it is being processed, it is queued again afterwards. Taking a key also cancels a pending
 * `addAfter` for it, because the reconcile covers all earlier requests. A worker calls `take`, then `forget` or
 * `retry`, then `done`.
 */
export class WorkQueue<Key extends string> {
  private readonly clock: Clock;
  private readonly observer: QueueObserver | undefined;
  private readonly retryConcurrencyMax: number;
  private readonly retryDelayMaxMs: number;
  private readonly queues: Readonly<Record<Lane, KeyQueue<Key>>> = {
    user: new KeyQueue(),
    routine: new KeyQueue(),
    retry: new KeyQueue(),
  };
  private readonly processing = new Map<Key, { readonly lane: Lane; again: Lane | undefined }>();
  private readonly delayed = new DelayHeap<Key>();
  private readonly delayedLane = new Map<Key, Lane>();
  private readonly failures = new Map<Key, number>();
  private readonly takers: Array<(key: Key | undefined) => void> = [];
  private alarm: { readonly atMs: number; readonly controller: AbortController } | undefined;
  private retriesInProcess = 0;
  private takes = 0;
  private closed = false;

  constructor(options: WorkQueueOptions) {
    assert(options.retryConcurrencyMax >= 1, 'retryConcurrencyMax >= 1');
    this.clock = options.clock;
    this.observer = options.observer;
    this.retryConcurrencyMax = options.retryConcurrencyMax;
    this.retryDelayMaxMs = options.retryDelayMaxMs ?? RETRY_CAP_MS;
  }

  /** Number of keys that wait for a worker, without delayed ones. */
  get depth(): number {
    return LANES.reduce((sum, lane) => sum + this.queues[lane].size, 0);
  }

  add(key: Key, priority: Priority): void {
    this.enqueue(key, priority);
  }

  /** Adds the key after a delay. The earliest of several requests counts. */
  addAfter(key: Key, delayMs: number, priority: Priority): void {
    this.delay(key, delayMs, priority);
  }

  /**
   * Adds the key after its backoff, which doubles from 5 ms to `retryDelayMaxMs`, or after `delayMinMs` if that is
   * longer.
   */
  retry(key: Key, delayMinMs = 0): void {
    const failureCount = this.failures.get(key) ?? 0;
    this.failures.set(key, failureCount + 1);
    this.delay(
      key,
      Math.max(delayMinMs, Math.min(RETRY_INITIAL_MS * 2 ** failureCount, this.retryDelayMaxMs)),
      'retry',
    );
  }

  /** Resets the key's backoff after a success. */
  forget(key: Key): void {
    this.failures.delete(key);
  }

  failureCount(key: Key): number {
    return this.failures.get(key) ?? 0;
  }

  /** Waits for a key. Returns undefined after `shutdown`. */
  async take(signal: AbortSignal): Promise<Key | undefined> {
    signal.throwIfAborted();
    if (this.closed) return undefined;
    const ready = this.takeReady();
    if (ready !== undefined) return ready;
    return await new Promise((resolve, reject) => {
      const onKey = (key: Key | undefined) => {
        signal.removeEventListener('abort', onAbort);
        resolve(key);
      };
      const onAbort = () => {
        const at = this.takers.indexOf(onKey);
        if (at >= 0) this.takers.splice(at, 1);
        reject(signal.reason as Error);
      };
      this.takers.push(onKey);
      signal.addEventListener('abort', onAbort, { once: true });
    });
  }

  /** Ends the processing of a taken key. */
  done(key: Key): void {
    const process = this.processing.get(key);
    assert(process !== undefined, 'only a taken key can be done');
    this.processing.delete(key);
    if (process.lane === 'retry') this.retriesInProcess--;
    if (process.again !== undefined) this.enqueue(key, process.again);
    this.serve();
  }

  /** Returns no further keys. Taken keys may still be finished. */
  shutdown(): void {
    this.closed = true;
    this.alarm?.controller.abort();
    for (const taker of this.takers.splice(0)) taker(undefined);
  }

  private enqueue(key: Key, lane: Lane): void {
    if (this.closed) return;
    const process = this.processing.get(key);
    if (process !== undefined) {
      process.again = process.again === undefined ? lane : higher(process.again, lane);
      return;
    }
    const current = LANES.find((candidate) => this.queues[candidate].has(key));
    if (current !== undefined && higher(current, lane) === current) return;
    const sinceMs = current === undefined ? undefined : this.queues[current].remove(key);
    this.queues[lane].push(key, sinceMs ?? this.clock.monotonicMs());
    if (current === undefined) this.observer?.queued(lane);
    else this.observer?.depthChanged(current, this.queues[current].size);
    this.observer?.depthChanged(lane, this.queues[lane].size);
    this.serve();
  }

  private serve(): void {
    while (this.takers.length > 0) {
      const key = this.takeReady();
      if (key === undefined) return;
      this.takers.shift()?.(key);
    }
  }

  private takeReady(): Key | undefined {
    const lane = this.chooseLane();
    const head = lane === undefined ? undefined : this.queues[lane].head();
    if (lane === undefined || head === undefined) return undefined;
    const { key, sinceMs } = head;
    this.queues[lane].remove(key);
    this.dropDelayed(key);
    this.processing.set(key, { lane, again: undefined });
    if (lane === 'retry') this.retriesInProcess++;
    this.observer?.depthChanged(lane, this.queues[lane].size);
    this.observer?.taken(this.clock.monotonicMs() - sinceMs);
    return key;
  }

  private chooseLane(): Lane | undefined {
    const open = LANES.filter(
      (lane) => this.queues[lane].size > 0 && (lane !== 'retry' || this.retriesInProcess < this.retryConcurrencyMax),
    );
    if (open.length > 1 && this.takes++ % FAIR_TURN === FAIR_TURN - 1) {
      return open.reduce((longest, lane) => (this.waitingSince(lane) < this.waitingSince(longest) ? lane : longest));
    }
    return open[0];
  }

  private waitingSince(lane: Lane): number {
    return this.queues[lane].head()?.sinceMs ?? Number.POSITIVE_INFINITY;
  }

  private delay(key: Key, delayMs: number, lane: Lane): void {
    if (this.closed) return;
    const before = this.delayedLane.get(key);
    this.delayedLane.set(key, before === undefined ? lane : higher(before, lane));
    this.delayed.addEarliest(key, this.clock.monotonicMs() + delayMs);
    this.setAlarm();
  }

  private dropDelayed(key: Key): void {
    if (this.delayedLane.delete(key)) this.delayed.delete(key);
  }

  /** One timer for all delayed keys, set to the earliest. */
  private setAlarm(): void {
    const atMs = this.delayed.peek()?.atMs;
    if (atMs === undefined || (this.alarm !== undefined && this.alarm.atMs <= atMs)) return;
    this.alarm?.controller.abort(EARLIER_ALARM);
    const controller = new AbortController();
    this.alarm = { atMs, controller };
    const ring = () => {
      this.alarm = undefined;
      this.releaseDue();
      this.setAlarm();
    };
    this.clock.sleep(Math.max(0, atMs - this.clock.monotonicMs()), controller.signal).then(ring, () => undefined);
  }

  private releaseDue(): void {
    const nowMs = this.clock.monotonicMs();
    for (let due = this.delayed.peek(); due !== undefined && due.atMs <= nowMs; due = this.delayed.peek()) {
      const lane = this.delayedLane.get(due.key) ?? 'routine';
      this.dropDelayed(due.key);
      this.enqueue(due.key, lane);
    }
  }
}

function higher(a: Lane, b: Lane): Lane {
  return LANES.indexOf(a) <= LANES.indexOf(b) ? a : b;
}

/** A queue of distinct keys, first come first served. Any key can be removed in constant time. */
export class KeyQueue<Key> {
  private readonly since = new Map<Key, number>();
  /**
   * An iterator over `since` that is kept between calls of `head`. A new iterator would be slow, because it has to skip
   * the holes that removed keys leave in the map.
   */
  private cursor: IterableIterator<Key> | undefined;
  private first: Key | undefined;

  get size(): number {
    return this.since.size;
  }

  has(key: Key): boolean {
    return this.since.has(key);
  }

  /** The key must not be in the queue. */
  push(key: Key, sinceMs: number): void {
    this.since.set(key, sinceMs);
  }

  /** Removes the key and returns since when it waited; undefined when it was not in the queue. */
  remove(key: Key): number | undefined {
    const sinceMs = this.since.get(key);
    this.since.delete(key);
    if (this.first === key) this.first = undefined;
    return sinceMs;
  }

  /** The key that has waited longest, and since when. */
  head(): { readonly key: Key; readonly sinceMs: number } | undefined {
    if (this.first === undefined) {
      this.cursor ??= this.since.keys();
      let next = this.cursor.next();
      if (next.done === true) {
        this.cursor = this.since.keys();
        next = this.cursor.next();
      }
      if (next.done === true) this.cursor = undefined;
      else this.first = next.value;
    }
    const sinceMs = this.first === undefined ? undefined : this.since.get(this.first);
    return this.first === undefined || sinceMs === undefined ? undefined : { key: this.first, sinceMs };
  }
}
