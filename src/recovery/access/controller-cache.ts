import { LRUCache } from 'lru-cache';
import { type Clock, TIMER_MS_MAX } from '../../base/clock.ts';
import { Semaphore } from '../../base/concurrency.ts';
import { NEVER_ABORTED, startDeadline, untilAborted } from '../../base/deadline.ts';
import { Failure } from '../../base/failure.ts';
import type { SafekeeperId, TenantId, TenantTimelineId } from '../../domain/ids.ts';
import type { OwnershipEvidence } from '../../domain/observation.ts';
import type { StorageControllerClient } from '../../safekeeper/storage-controller.ts';

/** Age at which the storage controller's responses no longer permit a restore. */
export const RESPONSE_AGE_MAX_MS = 30_000;
/** Pause after a failure of the storage controller, however many timelines wait. */
export const PAUSE_AFTER_FAILURE_MS = 2_000;
/** It holds the requests for one tenant back to ten a second. */
const REQUESTS_MAX = 8;
const TENANTS_MAX = 256;
/** All tenants of a dead pageserver have to fit. One that is forgotten begins its wait again. */
const SILENT_TENANTS_MAX = 100_000;
/** Then the safekeepers that the storage controller names are enough to go on. */
const PAGESERVER_TIMEOUT_MS = 5 * 60_000;
const BRIEF_MS = 2_000;

type Client = Pick<StorageControllerClient, 'locate' | 'timelinesOf' | 'timelinesOfTenant'>;

export interface ControllerCacheOptions {
  readonly client: Client;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Called when the token is valid, but lacks a scope without which something cannot be known. */
  readonly onMissingScope: (scope: TokenScope) => void;
}

/** Only `Placement` takes a request for each timeline. Without it all that is not `Deleted` is `NoAnswer`. */
export type Question = 'Existence' | 'Placement';

/** `admin` shows the safekeepers of a timeline, `pageserverapi` whether it was deleted. */
export type TokenScope = 'admin' | 'pageserverapi';

/** Monotonic times in ms: of the first request without a response, and of the next one. */
interface Silence {
  readonly sinceMs: number;
  readonly againMs: number;
}

interface TenantReading {
  readonly startedMs: number;
  readonly timelines: ReturnType<Client['timelinesOfTenant']>;
}

/**
 * Asks a storage controller without lists of safekeepers' timelines about single timelines ("No resurrection" in
 * docs/internals/recovery.md): whether the tenant still has the timeline, and which safekeepers it has. Both are
 * optional, because they need more than the usual token.
 */
export class ControllerCache {
  private readonly options: ControllerCacheOptions;
  private readonly permits = new Semaphore(REQUESTS_MAX);
  private readonly tenants = new LRUCache<TenantId, TenantReading>({ max: TENANTS_MAX });
  /** Tenants whose pageservers are unreachable. */
  private readonly silences = new LRUCache<TenantId, Silence>({
    maxSize: SILENT_TENANTS_MAX,
    sizeCalculation: () => 1,
  });
  private pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: ControllerCacheOptions) {
    this.options = options;
  }

  /** What it says now, after `sinceMs`. An error is no response. Throws only the signal's reason. */
  async of(
    id: SafekeeperId,
    timeline: TenantTimelineId,
    sinceMs: number,
    signal: AbortSignal,
    question: Question = 'Placement',
  ): Promise<OwnershipEvidence> {
    const { clock, client } = this.options;
    if (clock.monotonicMs() < this.pausedUntilMs) return 'NoAnswer';
    try {
      const existing = await this.unlessForbidden('pageserverapi', id, signal, () =>
        this.existingTimelines(timeline.tenantId, sinceMs, signal),
      );
      if (existing === 'NoAnswer') return 'NoAnswer';
      if (typeof existing === 'object' && !existing.has(timeline.timelineId)) return 'Deleted';
      if (question === 'Existence') return 'NoAnswer';
      using _permit = await this.permits.acquire(signal);
      const placement = await this.unlessForbidden('admin', id, signal, () => client.locate(timeline, signal));
      if (typeof placement === 'object') return placement;
      // It does not look after the safekeepers of this timeline, or must not tell.
      return existing === 'Silent' ? 'NoAnswer' : 'Named';
    } catch {
      signal.throwIfAborted();
      this.pausedUntilMs = clock.monotonicMs() + PAUSE_AFTER_FAILURE_MS;
      return 'NoAnswer';
    }
  }

  /**
   * The storage controller has this from the tenant's pageserver, whose node may be gone together with the safekeeper's
   * disk. Returns `Silent` when there has been no response for long.
   */
  private async existingTimelines(
    tenant: TenantId,
    sinceMs: number,
    signal: AbortSignal,
  ): Promise<Awaited<TenantReading['timelines']> | 'Silent' | 'NoAnswer'> {
    const nowMs = this.options.clock.monotonicMs();
    const silence = this.silences.get(tenant) ?? { sinceMs: nowMs, againMs: nowMs };
    const isLasting = nowMs - silence.sinceMs >= PAGESERVER_TIMEOUT_MS;
    if (nowMs < silence.againMs) return isLasting ? 'Silent' : 'NoAnswer';
    // The request for the timeline's safekeepers needs time, too.
    using timeout = startDeadline(isLasting ? BRIEF_MS : TIMER_MS_MAX, "the tenant's pageserver", signal);
    try {
      const timelines = await this.timelinesOfTenant(tenant, sinceMs, timeout.signal);
      this.silences.delete(tenant);
      return timelines;
    } catch (error) {
      const reason = error instanceof Failure ? error.reason : undefined;
      if (reason === 'CredentialsInvalid') throw error;
      this.silences.set(tenant, { ...silence, againMs: nowMs + PAUSE_AFTER_FAILURE_MS });
      signal.throwIfAborted();
      if (isLasting) return 'Silent';
      // Other tenants have other pageservers, but the same storage controller.
      if (reason === 'Unreachable') throw error;
      return 'NoAnswer';
    }
  }

  /** One list serves all timelines of the tenant. */
  private timelinesOfTenant(tenant: TenantId, sinceMs: number, signal: AbortSignal): TenantReading['timelines'] {
    const { clock, client } = this.options;
    const nowMs = clock.monotonicMs();
    const known = this.tenants.get(tenant);
    if (known !== undefined && known.startedMs >= Math.max(sinceMs, nowMs - RESPONSE_AGE_MAX_MS))
      return untilAborted(known.timelines, signal);
    const reading = { startedMs: nowMs, timelines: client.timelinesOfTenant(tenant, NEVER_ABORTED) };
    this.tenants.set(tenant, reading);
    reading.timelines.catch(() => {
      if (this.tenants.get(tenant) === reading) this.tenants.delete(tenant);
    });
    return untilAborted(reading.timelines, signal);
  }

  /**
   * An invalid token and one without the scope get the same response. Only a valid one learns that a route does not
   * exist.
   */
  private async unlessForbidden<Value>(
    scope: TokenScope,
    id: SafekeeperId,
    signal: AbortSignal,
    ask: () => Promise<Value>,
  ): Promise<Value | 'Forbidden'> {
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof Failure) || error.reason !== 'CredentialsInvalid') throw error;
      await this.options.client.timelinesOf(id, signal);
      this.options.onMissingScope(scope);
      return 'Forbidden';
    }
  }
}
