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
/** How long no request is sent after a request to the storage controller has failed, however many timelines wait. */
export const PAUSE_AFTER_FAILURE_MS = 2_000;
/**
 * How many requests for a timeline's members run at once. The storage controller answers only ten requests a second for
 * each tenant.
 */
const REQUESTS_MAX = 8;
const TENANTS_MAX = 256;
/**
 * How many tenants with an unreachable pageserver are remembered. All tenants of a dead pageserver have to fit, because
 * a forgotten tenant has to wait for `PAGESERVER_TIMEOUT_MS` again.
 */
const SILENT_TENANTS_MAX = 100_000;
/**
 * How long to wait for a tenant's unreachable pageserver, which knows whether a timeline was deleted. After this time,
 * the list of members from the storage controller is enough for a recovery to go on.
 */
const PAGESERVER_TIMEOUT_MS = 5 * 60_000;
const BRIEF_MS = 2_000;

type Client = Pick<StorageControllerClient, 'locate' | 'timelinesOf' | 'timelinesOfTenant'>;

export interface ControllerCacheOptions {
  readonly client: Client;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Called when the storage controller refuses a request because the token, though valid, lacks this scope. */
  readonly onMissingScope: (scope: TokenScope) => void;
}

/**
 * What to ask the storage controller about a timeline. `Existence` asks only whether the timeline was deleted, which
 * takes one request for a whole tenant; the result is `Deleted` or else `NoAnswer`. `Placement` also asks for the
 * timeline's members, which takes one request for each timeline.
 */
export type Question = 'Existence' | 'Placement';

/** The scope `admin` is needed to ask for a timeline's members, and `pageserverapi` to ask whether it was deleted. */
export type TokenScope = 'admin' | 'pageserverapi';

/**
 * The state of a tenant whose pageserver does not respond. `sinceMs` is the time of the first failed request, and
 * `againMs` the earliest time for the next request. Both are monotonic.
 */
interface Silence {
  readonly sinceMs: number;
  readonly againMs: number;
}

interface TenantReading {
  readonly startedMs: number;
  readonly timelines: ReturnType<Client['timelinesOfTenant']>;
}

/**
 * Asks the storage controller about single timelines: whether the tenant still has the timeline, and which safekeepers
 * are its members ("No resurrection" in docs/internals/recovery.md). This class is used if the controller cannot list
 * the timelines of a safekeeper. Each of the two requests needs a token with an extra scope, and is done without if the
 * token lacks that scope.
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

  /**
   * Whether the timeline belongs on safekeeper `id`, according to the storage controller. A cached response is used
   * only if it was requested at `sinceMs` or later. A failed request gives `NoAnswer`. Throws only the signal's reason.
   */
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
      // The controller does not manage this timeline's members, or the token may not ask for them. So the controller
      // has no objection, unless the pageserver could not say whether the timeline was deleted.
      return existing === 'Silent' ? 'NoAnswer' : 'Named';
    } catch {
      signal.throwIfAborted();
      this.pausedUntilMs = clock.monotonicMs() + PAUSE_AFTER_FAILURE_MS;
      return 'NoAnswer';
    }
  }

  /**
   * The timelines that the tenant has. The storage controller gets this list from the tenant's pageserver, whose node
   * may have failed together with the safekeeper's disk. If there is no response, the result is `NoAnswer` at first,
   * and `Silent` after `PAGESERVER_TIMEOUT_MS`.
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
    // If the pageserver has been unreachable for long, wait only briefly, so that the caller still has time to ask for
    // the timeline's members.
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
      // If the storage controller itself is unreachable, throw, so that the requests for all tenants pause. Any other
      // failure may concern only this tenant's pageserver.
      if (reason === 'Unreachable') throw error;
      return 'NoAnswer';
    }
  }

  /**
   * Reads the tenant's list of timelines. A recent or running request is reused, so that one request serves all
   * timelines of the tenant.
   */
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
   * Calls `ask`, and returns `Forbidden` if the token is valid but lacks `scope`. The storage controller refuses an
   * invalid token with the same response. A second request, for a route that this controller does not have, tells the
   * two apart: a valid token learns that the route does not exist, and an invalid one is refused again, which throws.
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
