import { LRUCache } from 'lru-cache';
import type { Clock } from '../../base/clock.ts';
import { type Deadline, startDeadline } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../../domain/ids.ts';
import { type Migration, MIGRATIONS_MAX } from '../../domain/members/migration.ts';
import { setKey } from '../../domain/members/recovery-members.ts';
import { retryDelayMs } from '../../domain/recovery/recovery-policy.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { StorageControllerClient } from '../../safekeeper/storage-controller.ts';

/**
 * The error with which the storage controller's database refuses concurrent transactions. A retry soon afterwards
 * succeeds.
 */
const COLLISION = 'could not serialize access';
const COLLISION_DELAY_MS = 1_000;
const NO_EFFECT =
  'the storage controller reports that the migration has finished, but the replicas still list other members';
/** How long to delay all requests after a request got no response, for example because the storage controller is restarting. */
const SILENCE_DELAY_MS = 2_000;
const CONFIRMED_MAX = 100_000;
const PRESENCE_INTERVAL_MS = 500;
/** The time limit for one migration. A migration sends at most two requests, and each request also has its own deadline. */
const REQUEST_MS_MAX = 15 * 60_000;

export interface MigrationsOptions {
  readonly client: Pick<StorageControllerClient, 'migrate' | 'abortMigration'>;
  /** Requests a reconcile of a timeline whose migration has ended, or whose turn has come. */
  readonly enqueue: (timeline: ObjectKey) => void;
  readonly clock: Pick<Clock, 'monotonicMs' | 'sleep'>;
  readonly log: Logger;
  /** Aborting this signal cancels all requests. The storage controller keeps a migration's progress, and continues at the next request. */
  readonly closed: AbortSignal;
}

/** A timeline's latest series of migration requests that have failed or have had no effect. */
export interface FailedMigration extends Pick<Migration, 'kind'> {
  readonly count: number;
  /** Monotonic time in ms from which the request may be repeated. */
  readonly againMs: number;
  readonly problem: string;
}

/** A period in which the storage controller is unreachable. */
export interface Outage {
  /** Monotonic time in ms at which the storage controller became unreachable. */
  readonly sinceMs: number;
  readonly problem: string;
}

/**
 * Asks the storage controller to migrate timelines to other safekeepers, a few timelines at once. A timeline's replicas are read again
 * before each request, so that the operator does not repeat a request after somebody else has changed the members.
 */
export class Migrations {
  private readonly options: MigrationsOptions;
  private readonly running = new Set<ObjectKey>();
  /**
   * Two queues of timelines that wait to be migrated, each in order of arrival. `begun` has the timelines whose migration is already half
   * done, and `waiting` has the others.
   */
  private readonly begun = new Set<ObjectKey>();
  private readonly waiting = new Set<ObjectKey>();
  private readonly failures = new Map<ObjectKey, FailedMigration>();
  /** The reasons why migrations were postponed, by timeline. */
  private readonly objections = new Map<ObjectKey, string>();
  /**
   * Each timeline's members at the end of its last migration, whether finished or aborted, as confirmed by the storage controller. An entry
   * stays even after the operator has stopped tracking the timeline.
   */
  private readonly confirmed = new LRUCache<ObjectKey, string>({
    // Limit the cache with the option `maxSize`. With the option `max`, `LRUCache` would allocate memory for all entries in advance.
    maxSize: CONFIRMED_MAX,
    sizeCalculation: () => 1,
  });
  private outage: Outage | undefined;
  private isPausing = false;

  constructor(options: MigrationsOptions) {
    this.options = options;
  }

  get isBusy(): boolean {
    return this.running.size > 0;
  }

  isRunning(key: ObjectKey): boolean {
    return this.running.has(key);
  }

  /** Whether the timeline is queued for a migration. */
  isWaiting(key: ObjectKey): boolean {
    return this.begun.has(key) || this.waiting.has(key);
  }

  get waitingCount(): number {
    return this.begun.size + this.waiting.size;
  }

  /** The timeline's failed requests to the storage controller. Undefined if there are none, or if they were of another `kind`. */
  failure(key: ObjectKey, kind: Migration['kind']): FailedMigration | undefined {
    const failure = this.failures.get(key);
    return failure?.kind === kind ? failure : undefined;
  }

  /** Set while the storage controller is unreachable: from the first request without a response until the next response. */
  get controllerOutage(): Outage | undefined {
    return this.outage;
  }

  objection(key: ObjectKey): string | undefined {
    return this.objections.get(key);
  }

  /** What keeps a timeline from being migrated. */
  problem(key: ObjectKey): string | undefined {
    return this.outage?.problem ?? this.objections.get(key) ?? this.failures.get(key)?.problem;
  }

  /**
   * Whether the timeline's last migration has ended with exactly these members. If so, the storage controller has also sent these members
   * to the computes.
   */
  isConfirmed(key: ObjectKey, members: readonly SafekeeperId[]): boolean {
    return this.confirmed.get(key) === setKey([members]);
  }

  /**
   * Whether the timeline's migration may be requested now. If not, the timeline is queued, and is reconciled when its turn comes.
   * Migrations that have begun go first, because until they finish, commits need a majority of both the old and the new members.
   */
  mayStart(key: ObjectKey, hasBegun: boolean): boolean {
    if (this.running.has(key)) return false;
    const queue = hasBegun ? this.begun : this.waiting;
    (hasBegun ? this.waiting : this.begun).delete(key);
    queue.add(key);
    return this.next().includes(key);
  }

  /** Removes the timeline from the queue, because its migration cannot start now. The next timeline gets its turn. */
  pass(key: ObjectKey): void {
    if (this.begun.delete(key) || this.waiting.delete(key)) this.announce();
  }

  /**
   * Postpones this timeline's migration, and lets the next timeline in the queue go first. `objection` says why the migration must not
   * begin now. This timeline's next reconcile decides again.
   */
  postpone(key: ObjectKey, objection: string): void {
    this.objections.set(key, objection);
    this.pass(key);
  }

  /**
   * Asks the storage controller for the migration, in the background. The request is cancelled if `areReachable` returns false. The storage
   * controller then interrupts the migration, and continues when the operator repeats the request.
   */
  start(
    key: ObjectKey,
    timeline: TenantTimelineId,
    migration: Migration,
    areReachable: (signal: AbortSignal) => Promise<boolean> = () => Promise.resolve(true),
  ): void {
    if (this.running.has(key)) return;
    this.begun.delete(key);
    this.waiting.delete(key);
    this.running.add(key);
    this.objections.delete(key);
    const isRepeated = this.isConfirmed(key, migration.target);
    // Forget the result of the timeline's last migration. Otherwise a new migration to the same members would look finished at once.
    this.confirmed.delete(key);
    void this.run(key, timeline, { ...migration, isRepeated }, areReachable).finally(() => {
      this.running.delete(key);
      if (this.options.closed.aborted) return;
      this.options.enqueue(key);
      this.announce();
    });
  }

  /** Forgets a timeline that needs no migration now, or is no longer tracked. */
  withdraw(key: ObjectKey): void {
    this.failures.delete(key);
    this.objections.delete(key);
    this.pass(key);
  }

  /** The timelines whose turn it is. */
  private next(): ObjectKey[] {
    if (this.isPausing) return [];
    const free = Math.max(0, MIGRATIONS_MAX - this.running.size);
    const next: ObjectKey[] = [];
    for (const queue of [this.begun, this.waiting]) {
      for (const key of queue) {
        if (next.length >= free) return next;
        next.push(key);
      }
    }
    return next;
  }

  private announce(): void {
    for (const key of this.next()) this.options.enqueue(key);
  }

  private async run(
    key: ObjectKey,
    timeline: TenantTimelineId,
    { kind, target, isRepeated }: Migration & { readonly isRepeated: boolean },
    areReachable: (signal: AbortSignal) => Promise<boolean>,
  ): Promise<void> {
    const { client, clock, log, closed } = this.options;
    using request = startDeadline(REQUEST_MS_MAX, 'the migration', closed);
    const fields = { timeline: formatTenantTimelineId(timeline), safekeepers: target.join(), kind };
    const startedMs = clock.monotonicMs();
    void this.watch(areReachable, request);
    try {
      if (kind === 'Abort') await client.abortMigration(timeline, request.signal);
      else await this.migrate(timeline, target, request.signal);
      this.markReachable();
      // The storage controller can report success without changing the replicas, and the operator then repeats the request. Count such a
      // repetition as failed, because it has probably had no effect either. If it did work, the next reconcile forgets the failure.
      if (isRepeated) this.fail(key, kind, NO_EFFECT);
      else this.failures.delete(key);
      this.confirmed.set(key, setKey([target]));
      log.info({ ...fields, tookMs: Math.round(clock.monotonicMs() - startedMs) }, 'Migration ended');
    } catch (error) {
      if (closed.aborted) return;
      const problem = describeError(error);
      if (error instanceof Failure && error.reason === 'Unreachable' && !request.signal.aborted) {
        log.info({ ...fields, error: problem }, 'The storage controller is unreachable');
        this.pause(problem);
        return;
      }
      if (!request.signal.aborted) this.markReachable();
      const count = this.fail(key, kind, problem);
      log.info({ ...fields, error: problem, count }, 'Migration has to be repeated');
    } finally {
      request.cancel(new Failure('Stopped', 'the request has ended'));
    }
  }

  /** Delays the timeline's next request. Returns the number of its failed attempts. */
  private fail(key: ObjectKey, kind: Migration['kind'], problem: string): number {
    const count = (this.failure(key, kind)?.count ?? 0) + (problem.includes(COLLISION) ? 0 : 1);
    const delayMs = problem.includes(COLLISION) ? COLLISION_DELAY_MS : retryDelayMs(count);
    this.failures.set(key, { kind, count, againMs: this.options.clock.monotonicMs() + delayMs, problem });
    return count;
  }

  /**
   * Delays all requests for a moment, because the storage controller is unreachable. The controller's outage does not count as a failed
   * attempt for any timeline.
   */
  private pause(problem: string): void {
    if (this.isPausing) return;
    const { clock, closed } = this.options;
    this.outage = { sinceMs: this.outage?.sinceMs ?? clock.monotonicMs(), problem };
    this.isPausing = true;
    const goOn = () => {
      this.isPausing = false;
      // Forget the outage if no migration is waiting or running. Without migrations the operator sends no request that could show that the
      // controller is back, so the controller would go on counting as unreachable.
      if (this.waitingCount + this.running.size === 0) this.outage = undefined;
      this.announce();
    };
    clock.sleep(SILENCE_DELAY_MS, closed).then(goOn, () => undefined);
  }

  private markReachable(): void {
    this.outage = undefined;
    this.isPausing = false;
  }

  /** Cancels the migration request as soon as one of the members that the timeline is leaving becomes unreachable. */
  private async watch(areReachable: (signal: AbortSignal) => Promise<boolean>, request: Deadline): Promise<void> {
    try {
      while (await areReachable(request.signal)) await this.options.clock.sleep(PRESENCE_INTERVAL_MS, request.signal);
      request.cancel(new Failure('Unreachable', 'a safekeeper that the timeline is leaving is unreachable'));
    } catch {
      // The migration request has ended and has aborted its signal, so there is nothing left to cancel.
    }
  }

  /**
   * Sends the migration request. The storage controller refuses a request for safekeepers 1, 2, 4 if it is already migrating the timeline
   * to 4, 1, 2, because it compares the lists in order. In that case the request is sent again with the controller's order.
   */
  private async migrate(
    timeline: TenantTimelineId,
    target: readonly SafekeeperId[],
    signal: AbortSignal,
  ): Promise<void> {
    const { client } = this.options;
    const first = await client.migrate(timeline, target, signal);
    if (first === 'Done') return;
    const isOurs = setKey([first.underWay]) === setKey([target]);
    if (isOurs && (await client.migrate(timeline, first.underWay, signal)) === 'Done') return;
    const others = first.underWay.join(', ');
    throw new Failure('StorageControllerRefused', `another migration is under way, to safekeepers ${others}`);
  }
}
