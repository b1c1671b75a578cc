import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/log.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import type { OwnershipEvidence } from '../domain/observation.ts';
import { RESPONSE_AGE_MAX_MS, ControllerCache, PAUSE_AFTER_FAILURE_MS } from '../recovery/controller-cache.ts';
import type { StorageControllerClient } from '../safekeeper/storage-controller.ts';

/**
 * The storage controller's list for one safekeeper ("No resurrection" in docs/internals/safety.md), read again when it
 * is too old. A storage controller without lists is asked about each timeline.
 */
export class OwnershipList {
  private readonly client: StorageControllerClient;
  private readonly ownId: SafekeeperId;
  private readonly clock: Clock;
  private names: ReadonlySet<string> = new Set();
  /** Monotonic time at which reading `names` began. */
  private startedMs = Number.NEGATIVE_INFINITY;
  private pausedUntilMs = Number.NEGATIVE_INFINITY;
  private reading: Promise<readonly TenantTimelineId[] | 'NotOffered'> | undefined;
  private isOffered = true;
  private readonly answers: ControllerCache;

  constructor(client: StorageControllerClient, ownId: SafekeeperId, clock: Clock, log: Logger) {
    this.client = client;
    this.ownId = ownId;
    this.clock = clock;
    const reported = new Set<string>();
    const onMissingScope = (scope: string) => {
      if (!reported.has(scope)) log.warn({ scope }, 'the token for the storage controller lacks a scope');
      reported.add(scope);
    };
    this.answers = new ControllerCache({ client, clock, onMissingScope });
  }

  /** All timelines that belong on the safekeeper. Failures as in {@link StorageControllerClient.timelinesOf}. */
  read(signal: AbortSignal): Promise<readonly TenantTimelineId[] | 'NotOffered'> {
    this.reading ??= this.readNow(signal).finally(() => (this.reading = undefined));
    return this.reading;
  }

  /** A list that failed, was cut or could not be parsed is no evidence. Throws only the signal's reason. */
  async of(timeline: TenantTimelineId, signal: AbortSignal): Promise<OwnershipEvidence> {
    if (this.isOffered && !this.isFresh() && this.clock.monotonicMs() >= this.pausedUntilMs)
      await this.read(signal).catch(() => undefined);
    signal.throwIfAborted();
    if (!this.isOffered) return await this.answers.of(this.ownId, timeline, Number.NEGATIVE_INFINITY, signal);
    if (!this.isFresh()) return 'NoAnswer';
    return this.names.has(formatTenantTimelineId(timeline)) ? 'Named' : 'NotNamed';
  }

  private isFresh(): boolean {
    return this.clock.monotonicMs() - this.startedMs <= RESPONSE_AGE_MAX_MS;
  }

  private async readNow(signal: AbortSignal): Promise<readonly TenantTimelineId[] | 'NotOffered'> {
    const startedMs = this.clock.monotonicMs();
    try {
      const timelines = await this.client.timelinesOf(this.ownId, signal);
      this.isOffered = timelines !== 'NotOffered';
      if (timelines === 'NotOffered') return timelines;
      this.names = new Set(timelines.map(formatTenantTimelineId));
      this.startedMs = startedMs;
      return timelines;
    } catch (error) {
      this.pausedUntilMs = this.clock.monotonicMs() + PAUSE_AFTER_FAILURE_MS;
      throw error;
    }
  }
}
