import type { CoreV1Event, V1ObjectReference } from '@kubernetes/client-node';
import { LRUCache } from 'lru-cache';
import { formatTimestamp } from '../../base/clock.ts';
import { untilAborted } from '../../base/deadline.ts';
import { describeError } from '../../base/failure.ts';
import type { AsJson, With } from '../../base/json.ts';
import { limits } from '../../base/limits.ts';
import { isApiError } from '../api-error.ts';
import type { KubeClient } from '../kube-client.ts';
import type { BuiltIn, KubeObject, ResourceType } from '../object.ts';
import type { Runtime } from '../runtime.ts';
import { TokenBucket } from './token-bucket.ts';

/** A Kubernetes Event, with the fields marked as required that our own events always have. */
export type KubeEvent = With<BuiltIn<CoreV1Event>, 'type' | 'reason' | 'message' | 'lastTimestamp' | 'count'> & {
  readonly involvedObject: With<AsJson<V1ObjectReference>, 'apiVersion' | 'kind' | 'name'>;
};

export type EventType = 'Normal' | 'Warning';

/** core/v1 instead of events.k8s.io/v1, because `kubectl describe` then shows "x5 over 2m". Both APIs return it. */
export const EVENTS: ResourceType<KubeEvent> = {
  group: '',
  version: 'v1',
  plural: 'events',
  kind: 'Event',
  namespaced: true,
};

export interface EventNote {
  readonly type: EventType;
  /** One of a fixed set of CamelCase words. */
  readonly reason: string;
  /** One sentence; truncated to 1024 characters. */
  readonly message: string;
  /**
   * Set for an event that should not be dropped, because it reports a one-time action that cannot be observed later. It
   * is exempt from the object's rate limit, and has a backlog twice as large. So its sender must limit the rate.
   */
  readonly isKept?: boolean;
}

export interface EventRecorderOptions {
  readonly client: KubeClient;
  readonly runtime: Runtime;
  /** The "From" column of `kubectl describe`. */
  readonly component: string;
  /** Name of the pod. */
  readonly instance: string;
}

/** The repetitions of one event: notes about the same object with the same type, reason and message. */
interface Series {
  readonly id: string;
  /** The Event as it was created. Its name is empty until it has been created. */
  event: KubeEvent;
  count: number;
  lastTimestamp: string;
  /** The count that the API server has. */
  sentCount: number;
}

/** As in client-go: 25 at once for one object, then one in five minutes. */
const BURST_PER_OBJECT = 25;
const REFILL_MS = 300_000;
const SEND_TRIES_MAX = 3;
const RETRY_PAUSE_MS = 1_000;

/**
 * Reports events for people. A repetition increases the count of the existing event. Reporting never throws and never
 * waits; events beyond an object's rate or the backlog are dropped and counted.
 */
export class EventRecorder {
  private readonly options: EventRecorderOptions;
  private readonly runtime: Runtime;
  private readonly series = new LRUCache<string, Series>({ max: limits.eventSeriesMax });
  private readonly buckets = new LRUCache<string, TokenBucket>({ max: limits.eventSeriesMax });
  /** The series that wait to be sent. They are stored by id, so that a repeated event takes no second entry. */
  private readonly backlog = new Map<string, Series>();
  private sending = false;
  private wake: (() => void) | undefined;
  private readonly idleWaiters: Array<() => void> = [];

  constructor(options: EventRecorderOptions) {
    this.options = options;
    this.runtime = options.runtime;
  }

  record(object: KubeObject, note: EventNote): void {
    const { clock, metrics } = this.runtime;
    const bucketId = object.metadata.uid ?? `${object.kind}/${object.metadata.namespace}/${object.metadata.name}`;
    const nowMs = clock.monotonicMs();
    const bucket = this.buckets.get(bucketId) ?? new TokenBucket(BURST_PER_OBJECT, REFILL_MS, nowMs);
    this.buckets.set(bucketId, bucket);
    const id = [bucketId, note.type, note.reason, note.message].join('\0');
    const isKept = note.isKept === true;
    const isFull = this.backlog.size >= (isKept ? 2 : 1) * limits.eventBacklogMax && !this.backlog.has(id);
    if (isFull || !(isKept || bucket.tryTake(nowMs))) {
      metrics.eventsSent.inc({ outcome: 'dropped' });
      return;
    }
    const series = this.series.get(id) ?? this.newSeries(id, object, note);
    series.count++;
    series.lastTimestamp = formatTimestamp(clock.wallTimeMs());
    this.series.set(id, series);
    this.backlog.set(id, series);
    this.wake?.();
  }

  /** Sends queued events until the signal is aborted, and drops the rest. Call it once. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const next = this.backlog.values().next();
      if (next.done === true) {
        for (const resolve of this.idleWaiters.splice(0)) resolve();
        const woken = new Promise<void>((resolve) => (this.wake = resolve));
        await untilAborted(woken, signal).catch(() => undefined);
        continue;
      }
      this.backlog.delete(next.value.id);
      this.sending = true;
      await this.send(next.value, signal);
      this.sending = false;
    }
  }

  /** Resolves when all queued events were sent or given up, for an orderly shutdown. */
  async flush(signal: AbortSignal): Promise<void> {
    if (this.backlog.size === 0 && !this.sending) return;
    await untilAborted(new Promise<void>((resolve) => this.idleWaiters.push(resolve)), signal);
  }

  private async send(series: Series, signal: AbortSignal): Promise<void> {
    const { log, metrics, clock } = this.runtime;
    for (let tries = 1; ; tries++) {
      try {
        const sent = series.count;
        if (series.sentCount === 0) await this.create(series, signal);
        else await this.update(series, signal);
        series.sentCount = sent;
        metrics.eventsSent.inc({ outcome: 'sent' });
        return;
      } catch (error) {
        if (signal.aborted) return;
        if (isApiError(error, 'NotFound') && series.sentCount > 0) {
          // Events live for an hour. This one has expired, so the count starts again.
          series.count -= series.sentCount;
          series.sentCount = 0;
          continue;
        }
        const hopeless =
          isApiError(error, 'Forbidden') || isApiError(error, 'Invalid') || isApiError(error, 'NotFound');
        if (hopeless || tries >= SEND_TRIES_MAX) {
          metrics.eventsSent.inc({ outcome: 'failed' });
          log.warn({ eventReason: series.event.reason, error: describeError(error) }, 'Event not sent');
          return;
        }
        await clock.sleep(RETRY_PAUSE_MS * tries, signal).catch(() => undefined);
      }
    }
  }

  private async create(series: Series, signal: AbortSignal): Promise<void> {
    const { count, lastTimestamp, event } = series;
    const name = this.newName(event.involvedObject.name);
    const named = { ...event, metadata: { ...event.metadata, name }, count, lastTimestamp };
    await this.options.client.create(EVENTS, named, signal);
    series.event = named;
  }

  private async update(series: Series, signal: AbortSignal): Promise<void> {
    const { count, lastTimestamp, event } = series;
    await this.options.client.mergePatch(EVENTS, event.metadata, { count, lastTimestamp }, signal);
  }

  private newSeries(id: string, object: KubeObject, note: EventNote): Series {
    const { component, instance } = this.options;
    const { name, namespace, uid, resourceVersion } = object.metadata;
    const firstTimestamp = formatTimestamp(this.runtime.clock.wallTimeMs());
    const event: KubeEvent = {
      apiVersion: 'v1',
      kind: 'Event',
      metadata: { name: '', namespace: namespace ?? 'default' },
      involvedObject: {
        apiVersion: object.apiVersion,
        kind: object.kind,
        name,
        ...(namespace === undefined ? {} : { namespace }),
        ...(uid === undefined ? {} : { uid }),
        ...(resourceVersion === undefined ? {} : { resourceVersion }),
      },
      type: note.type,
      reason: note.reason,
      message: note.message.slice(0, limits.eventMessageCharsMax),
      source: { component },
      reportingComponent: component,
      reportingInstance: instance,
      firstTimestamp,
      lastTimestamp: firstTimestamp,
      count: 0,
    };
    return { id, event, count: 0, lastTimestamp: firstTimestamp, sentCount: 0 };
  }

  /** The object's name and a unique suffix, as in client-go. */
  private newName(objectName: string): string {
    const { clock, random } = this.runtime;
    const unique = `${clock.wallTimeMs().toString(16)}${Math.floor(random() * 2 ** 32).toString(16)}`;
    return `${objectName.slice(0, 200)}.${unique}`;
  }
}
