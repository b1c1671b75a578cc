import { startDeadline } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { isApiError } from '../api-error.ts';
import type { KubeClient } from '../kube-client.ts';
import { type Lease, type LeaseTimes, LEASES } from './lease-record.ts';
import type { Runtime } from '../runtime.ts';

/**
 * Lasts from `acquire` until it is lost or disposed. Disposing it releases the lease, so that the next holder need not
 * wait.
 */
export interface Leadership extends AsyncDisposable {
  /** Aborted with a Failure `LeadershipLost` when the lease could not be renewed in time. */
  readonly signal: AbortSignal;
  /**
   * Whether this process still holds the lease. Unlike `signal`, this checks the clock. So it is already false if the
   * process was frozen past its deadline, and no timer has run yet.
   */
  isHeld(): boolean;
}

export interface HeldLeaseOptions {
  readonly client: KubeClient;
  readonly runtime: Runtime;
  readonly namespace: string;
  readonly name: string;
  readonly identity: string;
  readonly times: LeaseTimes;
  /** Returns the Lease object to write in order to renew `lease`, or to create it again. */
  readonly renewal: (lease: Lease) => Lease;
  /** Called after each attempt to renew, with the problem or undefined. */
  readonly onTry: (problem: string | undefined) => void;
  /** Returns the holder of the senior lease (see `LeaderElectorOptions.senior`), if that lease is held. */
  readonly findSenior: (signal: AbortSignal) => Promise<string | undefined>;
}

/** Timeout for releasing the lease. A lease that cannot be released in this time is left to expire. */
const RELEASE_TIMEOUT_MS = 1_000;

/** A held lease, renewed until it is lost or disposed. */
export class HeldLease implements Leadership {
  private readonly options: HeldLeaseOptions;
  private readonly ended = new AbortController();
  private readonly work: Promise<unknown>;
  private lease: Lease;
  /** Start of the last successful renewal. */
  private renewedAtMs: number;
  private heldUntilMs: number;

  constructor(options: HeldLeaseOptions, lease: Lease, takenAtMs: number) {
    this.options = options;
    this.lease = lease;
    this.renewedAtMs = takenAtMs;
    this.heldUntilMs = this.deadlineOf(takenAtMs);
    this.work = Promise.all([this.watchDeadline(), this.renewAlways(), this.watchSenior()]);
  }

  get signal(): AbortSignal {
    return this.ended.signal;
  }

  isHeld(): boolean {
    return !this.signal.aborted && this.leftMs() > 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const isHeld = this.isHeld();
    this.end(new Failure('LeadershipReleased', `the lease ${this.options.name} was released`));
    await this.work;
    if (isHeld) await this.release();
  }

  private leftMs(): number {
    return this.heldUntilMs - this.options.runtime.clock.monotonicMs();
  }

  /**
   * The time until which this process may lead, after a renewal that began at `startedMs` has just been confirmed. That
   * is normally `renewDeadlineMs` from now. But other processes may have seen the renewal as early as `startedMs`. So
   * after a slow response the time is shortened, to end before they consider the lease expired.
   */
  private deadlineOf(startedMs: number): number {
    const { durationMs, renewDeadlineMs, retryPeriodMs } = this.options.times;
    const safeMs = startedMs + Math.max(renewDeadlineMs, durationMs - retryPeriodMs);
    return Math.min(this.options.runtime.clock.monotonicMs() + renewDeadlineMs, safeMs);
  }

  private end(reason: Failure): void {
    if (this.signal.aborted) return;
    this.options.runtime.metrics.leader.set({ name: this.options.name }, 0);
    this.ended.abort(reason);
  }

  private lose(why: string): void {
    const { name, runtime } = this.options;
    if (this.signal.aborted) return;
    runtime.log.error({ lease: name, why }, 'Leadership lost');
    this.end(new Failure('LeadershipLost', `the lease ${name} was lost: ${why}`));
  }

  /** Ends the leadership at its deadline. This is a separate loop, so that it works even while a renewal hangs. */
  private async watchDeadline(): Promise<void> {
    const { clock } = this.options.runtime;
    while (!this.signal.aborted) {
      const leftMs = this.leftMs();
      if (leftMs <= 0) this.lose('it could not be renewed in time');
      else await clock.sleep(leftMs, this.signal).catch(() => undefined);
    }
  }

  private async renewAlways(): Promise<void> {
    const { runtime, times } = this.options;
    const renewals = new Set<Promise<void>>();
    while (!this.signal.aborted) {
      await runtime.clock.sleep(times.retryPeriodMs, this.signal).catch(() => undefined);
      // If an earlier renewal still has no response, wait a little for it. Then start another one in any case.
      if (renewals.size > 0) await this.untilAnswered(renewals, times.renewDeadlineMs / 2 - times.retryPeriodMs);
      if (this.signal.aborted) break;
      // A process that was frozen must not renew an expired lease.
      if (this.leftMs() <= 0) this.lose('it was not renewed in time');
      else {
        const renewal: Promise<void> = this.renew().finally(() => renewals.delete(renewal));
        renewals.add(renewal);
      }
    }
    await Promise.all(renewals);
  }

  /**
   * Ends the leadership when another process holds the senior lease. This is a separate loop, so that a slow read of
   * that lease delays no renewal.
   */
  private async watchSenior(): Promise<void> {
    const { runtime, times, findSenior } = this.options;
    while (!this.signal.aborted) {
      await runtime.clock.sleep(times.retryPeriodMs, this.signal).catch(() => undefined);
      if (this.signal.aborted) break;
      using attempt = startDeadline(times.renewDeadlineMs, 'the read of the other lease', this.signal);
      const senior = await findSenior(attempt.signal).catch(() => undefined);
      if (senior !== undefined) this.lose(`${senior} manages this namespace and all others`);
    }
  }

  /** Waits until one of the renewals has succeeded or failed, or until the timeout. */
  private async untilAnswered(renewals: Iterable<Promise<void>>, timeoutMs: number): Promise<void> {
    const answered = new AbortController();
    const signal = AbortSignal.any([answered.signal, this.signal]);
    const timeout = this.options.runtime.clock.sleep(Math.max(0, timeoutMs), signal).catch(() => undefined);
    await Promise.race([timeout, ...renewals]);
    answered.abort();
  }

  private async renew(): Promise<void> {
    const { runtime, client, name, times, renewal, onTry } = this.options;
    const startedMs = runtime.clock.monotonicMs();
    using attempt = startDeadline(times.renewDeadlineMs, `the renewal of lease ${name}`, this.signal);
    const known = this.lease;
    try {
      const lease = await client.replace(LEASES, renewal(known), attempt.signal);
      // A later renewal may have been confirmed first.
      if (startedMs < this.renewedAtMs) return;
      this.lease = lease;
      this.renewedAtMs = startedMs;
      this.heldUntilMs = this.deadlineOf(startedMs);
      onTry(undefined);
    } catch (error) {
      if (this.signal.aborted) return;
      const isConflict = isApiError(error, 'Conflict');
      if (isConflict || isApiError(error, 'NotFound')) await this.lookAgain(known, attempt.signal);
      // The conflict was with another renewal by this process, which has succeeded. So there is nothing to report.
      if (isConflict && this.lease !== known) return;
      onTry(describeError(error));
      runtime.log.warn({ lease: name, error: describeError(error) }, 'Lease not renewed');
    }
  }

  /**
   * Reads the Lease again after a renewal found it changed or deleted. The cause may be another holder, our own renewal
   * whose response was lost, or a restored backup. If another process holds the Lease, the leadership ends. A deleted
   * Lease is created again.
   */
  private async lookAgain(known: Lease, signal: AbortSignal): Promise<void> {
    const { client, namespace, name, identity, renewal } = this.options;
    try {
      const current = await client.get(LEASES, { namespace, name }, signal);
      if (current.spec?.holderIdentity !== identity) this.lose('another process holds it');
      else if (this.lease === known) this.lease = current;
    } catch (error) {
      if (!isApiError(error, 'NotFound')) return;
      const anew = { ...renewal(known), metadata: { namespace, name } };
      const created = await client.create(LEASES, anew, signal).catch(() => undefined);
      if (created !== undefined && this.lease === known) this.lease = created;
    }
  }

  private async release(): Promise<void> {
    const { client, runtime, namespace, name, identity, renewal } = this.options;
    const limit = AbortSignal.timeout(RELEASE_TIMEOUT_MS);
    const free = (lease: Lease): Lease => {
      const { renewTime, leaseTransitions = 0 } = renewal(lease).spec ?? {};
      return {
        ...lease,
        spec: { leaseDurationSeconds: 1, leaseTransitions, ...(renewTime === undefined ? {} : { renewTime }) },
      };
    };
    try {
      await client.replace(LEASES, free(this.lease), limit).catch(async (error: unknown) => {
        if (!isApiError(error, 'Conflict')) throw error;
        // Our last renewal may have been stored, although we did not wait for its response. Retry with the new version.
        const current = await client.get(LEASES, { namespace, name }, limit);
        if (current.spec?.holderIdentity === identity) await client.replace(LEASES, free(current), limit);
      });
      runtime.log.info({ lease: name }, 'Lease released');
    } catch (error) {
      runtime.log.warn({ lease: name, error: describeError(error) }, 'Lease not released, it will expire');
    }
  }
}
