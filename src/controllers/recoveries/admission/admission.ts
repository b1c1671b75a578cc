import type { Clock } from '../../../base/clock.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import type { ObjectKey } from '../../../kube/object.ts';
import { CopyRates } from './copy-rates.ts';
import { type AdmissionLimits, multiply, type Pair, ConcurrencyBudget } from './concurrency-budget.ts';
import { type Running, Turns } from './turns.ts';
import { RecoveryQueue } from './recovery-queue.ts';

/**
 * The facts that decide the order of recoveries. First come the timelines that cannot commit until they are recovered, then those with the
 * fewest `presentReplicas`, then those with a connected compute. Ties are decided by the order of arrival.
 */
export interface Exposure {
  /**
   * Whether the timeline cannot commit until this recovery has finished. Such an urgent copy starts without waiting for the bandwidth limit
   * `maxRate`. Its bytes still count against that limit, and so delay later copies.
   */
  readonly commitsWait: boolean;
  readonly presentReplicas: number;
  readonly computeConnected: boolean;
}

/** A permit to run one recovery between two safekeepers, under the concurrency limits. Dispose it to let another recovery begin. */
export interface Slot extends Disposable, Pair {
  /**
   * Waits until this recovery is near enough to the front of the queue to read the replicas one last time and then start its pull. Rejects
   * if `signal` is aborted.
   */
  takeTurn(signal: AbortSignal): Promise<Turn>;
}

/** Allows a recovery to read the replicas one last time and then pull. Dispose it after the pull, so that the next recovery can begin. */
export interface Turn extends Disposable {
  /**
   * Resolves when the pull may begin, which is normally at once. `donor` is passed again, because the last read of the replicas may have
   * chosen another donor than planned. Dispose the result when the pull has ended. Rejects with the signal's reason.
   */
  startPull(donor: SafekeeperId, signal: AbortSignal): Promise<Running>;
}

/** A timeline that needs a copy from one safekeeper to another. */
export interface Candidate extends Exposure, Pair {
  readonly key: ObjectKey;
  readonly sizeBytes: number;
}

export interface AdmissionSettings extends AdmissionLimits {
  /** Bytes a second for all copies to one recipient, on average; undefined for no limit. */
  readonly maxRate: number | undefined;
}

interface Ticket extends Candidate {
  readonly arrival: number;
}

/** How long a recovery waits for its turn to pull. After this time the recovery is given up, and has to be planned and prepared again. */
export const TURN_TIMEOUT_MS = 10_000;
/** The longest time that may pass between a recovery's last read of the replicas and its pull. */
export const PULL_TIMEOUT_MS = 1_000;

/** Limits on how many recoveries may prepare their pull at once, for example by checking disks and raising the fence. */
interface LookaheadLimits {
  /** How many recoveries may be under way, as a multiple of the limit on concurrent pulls. */
  readonly factorMax: number;
  /** Another recovery begins to prepare only if it is expected to wait no longer than this for its turn to pull. */
  readonly waitMs: number;
}

/**
 * Recoveries prepare while others are pulling, so that the next one is ready when a pull ends. This saves time, because the preparation
 * (checking disks, fencing, reading statuses and comparing WAL) takes longer than a small pull.
 */
const RECOVERIES: LookaheadLimits = { factorMax: 12, waitMs: TURN_TIMEOUT_MS * 0.4 };
const FINAL_READS: LookaheadLimits = { factorMax: 3, waitMs: PULL_TIMEOUT_MS * 0.6 };
/** The assumed speed of a pull until one has been measured: a tenth of a safekeeper's usual speed. */
const SLOW_PULL_BYTES_PER_SECOND = 10_000_000;

/**
 * Limits how many recoveries run at once ("One pull at a time" in docs/internals/recovery.md), and admits the timelines most at risk first.
 * Callers never block: if a timeline is not admitted, `onFree` is called when it should ask again.
 */
export class Admission {
  private limits: AdmissionLimits;
  private readonly onFree: (key: ObjectKey) => void;
  private readonly running = new Map<ObjectKey, Ticket>();
  /** The running recoveries that have finished copying, and now only verify the new copy. */
  private readonly verifying = new WeakSet<Ticket>();
  private readonly waiting = new Map<ObjectKey, Ticket>();
  /** The waiting recoveries, in the order that {@link Exposure} describes: the timeline most at risk comes first. */
  private readonly queue = new RecoveryQueue<Ticket>(byExposure);
  /** The queued timelines that `onFree` has already told to go ahead, but that have not called `tryEnter` again yet. */
  private readonly notified = new Set<ObjectKey>();
  private readonly checks: Turns<Ticket>;
  private readonly pulls: Turns<Ticket>;
  private readonly rates: CopyRates;
  private arrivals = 0;

  /** Aborting the signal `closed` stops the timers that wait until `maxRate` allows the next copy. */
  constructor(limits: AdmissionSettings, onFree: (key: ObjectKey) => void, clock: Clock, closed: AbortSignal) {
    this.limits = limits;
    this.rates = new CopyRates(clock, () => this.announce(), closed);
    this.rates.setRate(limits.maxRate);
    this.onFree = onFree;
    this.checks = new Turns(limits, byExposure, clock);
    this.pulls = new Turns(limits, byExposure, clock);
  }

  setLimits(limits: AdmissionSettings): void {
    this.limits = limits;
    this.rates.setRate(limits.maxRate);
    this.pulls.setLimits(limits);
    this.checks.setLimits(this.limitsFor(FINAL_READS));
    this.announce();
  }

  /** Whether a recovery is running or waits for its turn. */
  get isBusy(): boolean {
    return this.running.size + this.waiting.size > 0;
  }

  /** An estimate of how many more recoveries could begin now. It assumes that all recoveries have the same recipient. */
  get freeCount(): number {
    const { maxConcurrent, maxPerRecipient } = this.limitsFor(RECOVERIES);
    return Math.min(maxConcurrent, maxPerRecipient) - this.running.size - this.waiting.size;
  }

  /**
   * Returns a permit (`Slot`) if the recovery may begin now. Otherwise the timeline is queued, and the result is undefined. A timeline is
   * queued if the concurrency limits are reached, or if timelines at greater risk are waiting.
   */
  tryEnter(candidate: Candidate): Slot | undefined {
    const ticket = this.enqueue(candidate);
    if (ticket === undefined) return undefined;
    const { key, recipient, donor, sizeBytes } = ticket;
    this.dequeue(key);
    this.running.set(key, ticket);
    const refund = this.rates.count(recipient, sizeBytes);
    let hasPulled = false;
    return {
      recipient,
      donor,
      takeTurn: async (signal) => await this.takeTurn(ticket, () => (hasPulled = true), signal),
      [Symbol.dispose]: () => {
        if (this.running.get(key) === ticket && !hasPulled) refund();
        this.leave(ticket);
      },
    };
  }

  /**
   * Keeps a timeline's place in the queue without starting its recovery. Call it if the concurrency limits would allow the recovery, but
   * the timeline has to wait for something else, such as space on the recipient's disk.
   */
  keepWaiting(candidate: Candidate): void {
    this.enqueue(candidate);
  }

  /** Removes the timeline from the queue, because it no longer needs a recovery. */
  withdraw(key: ObjectKey): void {
    this.notified.delete(key);
    if (this.dequeue(key)) this.announce();
  }

  /**
   * Adds the timeline to the queue, or updates its entry without changing its order of arrival. Returns the entry if the recovery may begin
   * now.
   */
  private enqueue(candidate: Candidate): Ticket | undefined {
    const { key } = candidate;
    const arrival = this.waiting.get(key)?.arrival ?? this.arrivals++;
    const ticket: Ticket = { ...candidate, arrival };
    this.dequeue(key);
    this.waiting.set(key, ticket);
    this.queue.add(ticket);
    this.notified.delete(key);
    return this.next().includes(ticket) ? ticket : undefined;
  }

  private dequeue(key: ObjectKey): boolean {
    const ticket = this.waiting.get(key);
    if (ticket === undefined) return false;
    this.queue.delete(ticket);
    return this.waiting.delete(key);
  }

  private async takeTurn(ticket: Ticket, onPull: () => void, signal: AbortSignal): Promise<Turn> {
    const check = await this.checks.take(ticket, signal);
    return {
      startPull: async (donor, signal) => {
        const running = await this.pulls.take({ ...ticket, donor }, signal);
        onPull();
        return {
          ...running,
          succeed: () => {
            running.succeed();
            this.verifying.add(ticket);
          },
        };
      },
      [Symbol.dispose]: () => {
        check[Symbol.dispose]();
        this.checks.setLimits(this.limitsFor(FINAL_READS));
        this.announce();
      },
    };
  }

  private limitsFor({ factorMax, waitMs }: LookaheadLimits): AdmissionLimits {
    const factor = Math.floor(waitMs / this.pulls.usualMs(() => this.guessPullMs()));
    return multiply(this.limits, Math.min(factorMax, Math.max(1, factor)));
  }

  /**
   * Guesses from the timelines' sizes how long a pull takes, for use until the first pull has been timed. The duration decides how many
   * recoveries may prepare in advance.
   */
  private guessPullMs(): number {
    const sizeBytes = Math.max(0, ...[...this.running.values()].map(({ sizeBytes }) => sizeBytes));
    return sizeBytes === 0 ? Number.POSITIVE_INFINITY : (1_000 * sizeBytes) / SLOW_PULL_BYTES_PER_SECOND;
  }

  private leave(ticket: Ticket): void {
    if (this.running.get(ticket.key) !== ticket) return;
    this.running.delete(ticket.key);
    this.announce();
  }

  private budget(): ConcurrencyBudget<Ticket> {
    const isFree = ({ commitsWait, recipient }: Ticket) => commitsWait || this.rates.isFree(recipient);
    const budget = new ConcurrencyBudget(this.limitsFor(RECOVERIES), [], isFree);
    // Verifying a large copy takes seconds, and should not hold up the next pull. So recoveries that are verifying count against a separate
    // budget (`spare`), as long as it has room.
    const spare = new ConcurrencyBudget(this.limits, []);
    for (const ticket of this.running.values())
      (this.verifying.has(ticket) && spare.has(ticket) ? spare : budget).take(ticket);
    return budget;
  }

  /** The queued recoveries that may begin now. The timeline most at risk comes first. */
  private next(): Ticket[] {
    return this.queue.takeSlots(this.budget(), ({ key }) => !this.running.has(key));
  }

  private announce(): void {
    if (this.waiting.size === 0) return;
    for (const { key } of this.next()) {
      if (this.notified.has(key)) continue;
      this.notified.add(key);
      this.onFree(key);
    }
  }
}

function byExposure(a: Ticket, b: Ticket): number {
  return (
    Number(b.commitsWait) - Number(a.commitsWait) ||
    a.presentReplicas - b.presentReplicas ||
    Number(b.computeConnected) - Number(a.computeConnected) ||
    a.arrival - b.arrival
  );
}
