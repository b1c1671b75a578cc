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
  /** Also false when the process was frozen past its deadline and no timer has run yet. */
  isHeld(): boolean;
}

export interface HeldLeaseOptions {
  readonly client: KubeClient;
  readonly runtime: Runtime;
  readonly namespace: string;
  readonly name: string;
  readonly identity: string;
  readonly times: LeaseTimes;
  /** The Lease that renews or recreates `lease`. */
  readonly renewal: (lease: Lease) => Lease;
  /** Called after each attempt to renew, with the problem or undefined. */
  readonly onTry: (problem: string | undefined) => void;
  /** The holder of another lease that includes this process's work, if there is one. */
  readonly findSenior: (signal: AbortSignal) => Promise<string | undefined>;
}

/** After this time it is left to expire. */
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
   * For a renewal that has just been confirmed. Other processes count from when the API server stored it, which may be
   * as early as its start, so that a slow response cannot extend the time beyond the lease's duration.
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

  /** Independent of a renewal that hangs. */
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
      // Starts another renewal beside one that hangs.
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

  /** Apart from the renewals, so that a slow response delays none of them. */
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

  /** Waits until one of the renewals is confirmed, or the time is up. */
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
      // Two renewals of the same Lease: the other one succeeded.
      if (isConflict && this.lease !== known) return;
      onTry(describeError(error));
      runtime.log.warn({ lease: name, error: describeError(error) }, 'Lease not renewed');
    }
  }

  /**
   * The Lease was written or deleted: by another holder, by a renewal whose response was lost, or by a restored backup.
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
        // The last renewal succeeded, but its response was not awaited.
        const current = await client.get(LEASES, { namespace, name }, limit);
        if (current.spec?.holderIdentity === identity) await client.replace(LEASES, free(current), limit);
      });
      runtime.log.info({ lease: name }, 'Lease released');
    } catch (error) {
      runtime.log.warn({ lease: name, error: describeError(error) }, 'Lease not released, it will expire');
    }
  }
}
