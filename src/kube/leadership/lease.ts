import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { aborted, NEVER_ABORTED } from '../../base/deadline.ts';
import { describeError } from '../../base/failure.ts';
import { isApiError } from '../api-error.ts';
import type { KubeClient } from '../kube-client.ts';
import type { ObjectMeta } from '../object.ts';
import type { Runtime } from '../runtime.ts';
import { HeldLease, type Leadership } from './leadership.ts';
import { DEFAULT_LEASE_TIMES, type Lease, LEASES, type LeaseTimes } from './lease-record.ts';

export interface LeaderElectorOptions {
  readonly client: KubeClient;
  readonly runtime: Runtime;
  readonly namespace: string;
  readonly name: string;
  /** Unique for each process: two with the same identity would both lead. */
  readonly identity: string;
  readonly times?: LeaseTimes;
  /**
   * The name of a *senior* lease, whose holder also does this process's work: an operator for all namespaces. While the
   * senior lease is held, this process stands by.
   */
  readonly senior?: string;
}

/**
 * Leader election as in client-go. A lease counts as free once it has not changed for its duration, measured by our own
 * clock. So clock skew between nodes does no harm. A lease does not guarantee exclusion: for a moment, two processes
 * may both lead.
 */
export class LeaderElector {
  private readonly options: LeaderElectorOptions;
  private readonly runtime: Runtime;
  private readonly times: LeaseTimes;
  private readonly observer: LeaseObserver;
  private readonly seniorObserver: LeaseObserver;
  /** Holder of the lease at the last attempt. */
  private holder: string | undefined;
  private problem: string | undefined = 'it has not been read yet';

  constructor(options: LeaderElectorOptions) {
    this.options = options;
    this.runtime = options.runtime;
    this.times = options.times ?? DEFAULT_LEASE_TIMES;
    const { durationMs, renewDeadlineMs, retryPeriodMs } = this.times;
    this.observer = new LeaseObserver(this.runtime.clock, durationMs);
    this.seniorObserver = new LeaseObserver(this.runtime.clock, durationMs);
    assert(durationMs > renewDeadlineMs && renewDeadlineMs > retryPeriodMs, 'duration > renew deadline > retry period');
  }

  /** Why the last attempt to read or renew the lease has failed; undefined if it succeeded. For the readiness probe. */
  get unreadable(): string | undefined {
    return this.problem === undefined ? undefined : `the lease ${this.options.name}: ${this.problem}`;
  }

  /** Waits until this process holds the lease. */
  async acquire(signal: AbortSignal): Promise<Leadership> {
    const { clock, log, random, metrics } = this.runtime;
    const { name, identity } = this.options;
    metrics.leader.set({ name }, 0);
    for (;;) {
      const triedAtMs = clock.monotonicMs();
      try {
        const lease = await this.tryTake(signal);
        this.problem = undefined;
        if (lease !== undefined) {
          log.info({ lease: name, identity }, 'Leadership acquired');
          metrics.leader.set({ name }, 1);
          return this.hold(lease, triedAtMs);
        }
      } catch (error) {
        signal.throwIfAborted();
        this.problem = describeError(error);
        log.warn({ lease: name, error: this.problem }, 'Lease not reachable');
      }
      await clock.sleep(this.times.retryPeriodMs * (1 + 0.2 * random()), signal);
    }
  }

  /** Returns the lease when we hold it now, undefined while another process does. */
  private async tryTake(signal: AbortSignal): Promise<Lease | undefined> {
    const { client, namespace, name, identity, senior = '' } = this.options;
    const superior = await this.readSenior(signal);
    if (superior !== undefined) {
      this.reportWaiting(senior, superior);
      return undefined;
    }
    try {
      const lease = await client.get(LEASES, { namespace, name }, signal);
      const holder = this.observer.holderOf(lease);
      if (holder !== undefined && holder !== identity) {
        this.reportWaiting(name, holder);
        return undefined;
      }
      const sameHolder = lease.spec?.holderIdentity === identity;
      const transitions = (lease.spec?.leaseTransitions ?? 0) + (sameHolder ? 0 : 1);
      return await client.replace(LEASES, this.record(lease.metadata, transitions, this.now()), signal);
    } catch (error) {
      if (isApiError(error, 'Conflict') || isApiError(error, 'AlreadyExists')) return undefined;
      if (!isApiError(error, 'NotFound')) throw error;
    }
    try {
      return await client.create(LEASES, this.record({ namespace, name }, 0, this.now()), signal);
    } catch (error) {
      if (isApiError(error, 'AlreadyExists')) return undefined;
      throw error;
    }
  }

  /** Logged once for each holder. */
  private reportWaiting(lease: string, holder: string): void {
    if (this.holder === holder) return;
    this.holder = holder;
    this.runtime.log.info({ lease, holder }, 'Standing by: another process holds the lease');
  }

  /** Returns the holder of the senior lease, if one is configured and held. */
  private async readSenior(signal: AbortSignal): Promise<string | undefined> {
    const { client, namespace, senior } = this.options;
    if (senior === undefined) return undefined;
    try {
      return this.seniorObserver.holderOf(await client.get(LEASES, { namespace, name: senior }, signal));
    } catch (error) {
      if (isApiError(error, 'NotFound') || isApiError(error, 'Forbidden')) return undefined;
      throw error;
    }
  }

  private hold(lease: Lease, takenAtMs: number): Leadership {
    const renewal = ({ metadata, spec }: Lease) =>
      this.record(metadata, spec?.leaseTransitions ?? 0, spec?.acquireTime ?? this.now());
    const onTry = (problem: string | undefined) => (this.problem = problem);
    const findSenior = (signal: AbortSignal) => this.readSenior(signal);
    return new HeldLease({ ...this.options, times: this.times, renewal, onTry, findSenior }, lease, takenAtMs);
  }

  private record(metadata: ObjectMeta, leaseTransitions: number, acquireTime: string): Lease {
    return {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata,
      spec: {
        holderIdentity: this.options.identity,
        leaseDurationSeconds: Math.max(1, Math.ceil(this.times.durationMs / 1_000)),
        acquireTime,
        renewTime: this.now(),
        leaseTransitions,
      },
    };
  }

  /** In the form of Kubernetes' MicroTime. */
  private now(): string {
    return new Date(this.runtime.clock.wallTimeMs()).toISOString().replace('Z', '000Z');
  }
}

/**
 * Finds the holder of a lease by reading it repeatedly. The lease is free when its content has not changed for its
 * duration by our own clock, whatever times it contains.
 */
class LeaseObserver {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly durationMs: number;
  /** The resourceVersion of the lease at the last read, and when that version was first seen. */
  private observed: { readonly version: string | undefined; readonly atMs: number } | undefined;

  /** `durationMs` is for leases without a duration. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, durationMs: number) {
    this.clock = clock;
    this.durationMs = durationMs;
  }

  /** Undefined when the lease is free. */
  holderOf({ metadata, spec }: Lease): string | undefined {
    const nowMs = this.clock.monotonicMs();
    const version = metadata.resourceVersion;
    if (this.observed === undefined || this.observed.version !== version) this.observed = { version, atMs: nowMs };
    const { holderIdentity, leaseDurationSeconds } = spec ?? {};
    if (holderIdentity === undefined || holderIdentity === '') return undefined;
    const durationMs = leaseDurationSeconds === undefined ? this.durationMs : leaseDurationSeconds * 1_000;
    return nowMs - this.observed.atMs < durationMs ? holderIdentity : undefined;
  }
}

/**
 * The work that the leader does. `signal` is aborted when the lease is lost. If the process was frozen, `isLeading`
 * returns false even before the signal is aborted.
 */
export type Work = (signal: AbortSignal, isLeading: () => boolean) => Promise<void>;

/** Time for an orderly end of the work before the lease is released anyway. */
const ORDERLY_END_MS = 500;

/**
 * Runs `work` while this process holds the lease, or at once without an elector. A lost lease aborts the work and
 * throws, so that the process ends. After `stop` the lease is free within a second for the next process.
 */
export async function lead(elector: LeaderElector | undefined, stop: AbortSignal, work: Work): Promise<void> {
  if (elector === undefined) {
    await work(NEVER_ABORTED, () => true);
    return;
  }
  const leadership = await elector.acquire(stop);
  const lost = aborted(leadership.signal).then(() => {
    if (!stop.aborted) throw leadership.signal.reason as Error;
  });
  const working = work(leadership.signal, () => leadership.isHeld());
  const overdue = aborted(stop).then(() => new Promise((resolve) => setTimeout(resolve, ORDERLY_END_MS)));
  for (const promise of [lost, working]) promise.catch(() => undefined);
  try {
    await Promise.race([working, lost, overdue]);
  } finally {
    await leadership[Symbol.asyncDispose]();
  }
  await working;
}
