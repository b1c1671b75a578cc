import type { Clock } from '../../../src/base/clock.ts';
import { limits } from '../../../src/base/limits.ts';
import { wholeNumber, selectorOf } from './list.ts';
import type { Fields, KubeObject } from '../object.ts';
import { inViewOf, type Objects } from '../objects/objects.ts';
import type { ResourceType } from '../schema/resource-type.ts';
import type { Selector } from './selectors.ts';
import { invalidOption, StatusError, tooManyRequests } from '../status-error.ts';
import type { Change, Store } from '../objects/store.ts';

/** Receives a watch's events. `backlogBytes` counts what the client has not read yet. */
export interface WatchSink {
  /** Sends the head of the response, which accepts the watch. */
  open(): void;
  write(line: string): void;
  /** Ends the stream normally. */
  end(): void;
  /** Cuts the connection. */
  cut(): void;
  readonly backlogBytes: number;
}

export interface WatchRequest {
  readonly type: ResourceType;
  readonly namespace: string | undefined;
  readonly query: URLSearchParams;
  /** Converts an object to the requested form. */
  readonly render: (object: KubeObject) => Fields;
  readonly sink: WatchSink;
}

/** Time before the end of a watch at which it gets a last bookmark. */
const LAST_BOOKMARK_MS = 2_000;

export class Watches {
  private readonly running = new Set<Watch>();
  private readonly store: Store;
  private readonly objects: Objects;
  private readonly clock: Clock;

  constructor(store: Store, objects: Objects, clock: Clock) {
    this.store = store;
    this.objects = objects;
    this.clock = clock;
  }

  /**
   * Runs until the timeout, the client (`signal`) or a cut ends the watch. Throws for bad parameters before anything is
   * sent.
   */
  async run(request: WatchRequest, signal: AbortSignal): Promise<void> {
    if (this.running.size >= limits.devClusterWatchesMax) throw tooManyRequests('too many watches');
    const watch = new Watch(request, this.store, this.objects);
    this.running.add(watch);
    try {
      await watch.run(this.clock, signal);
    } finally {
      this.running.delete(watch);
    }
  }

  /** Ends the watches of a type that is no longer served. */
  endCollection(collection: string): void {
    for (const watch of this.running) if (watch.type.collection === collection) watch.end();
  }
}

class Watch {
  readonly type: ResourceType;
  private readonly request: WatchRequest;
  private readonly store: Store;
  private readonly objects: Objects;
  private readonly selects: Selector;
  private readonly timeoutMs: number;
  private readonly bookmarks: boolean;
  private readonly ended = new AbortController();

  constructor(request: WatchRequest, store: Store, objects: Objects) {
    const { query, type } = request;
    this.type = type;
    this.request = request;
    this.store = store;
    this.objects = objects;
    this.selects = selectorOf(type, query);
    this.timeoutMs = ((wholeNumber(query, 'timeoutSeconds') ?? 0) || limits.devClusterWatchTimeoutMs / 1000) * 1000;
    this.bookmarks = isTrue(query.get('allowWatchBookmarks'));
    if (isTrue(query.get('sendInitialEvents')) && query.get('resourceVersionMatch') !== 'NotOlderThan') {
      const message = 'Forbidden: sendInitialEvents requires setting resourceVersionMatch to NotOlderThan';
      throw invalidOption('ListOptions', 'resourceVersionMatch', message);
    }
    wholeNumber(query, 'resourceVersion');
  }

  async run(clock: Clock, client: AbortSignal): Promise<void> {
    const onClientGone = () => this.ended.abort();
    client.addEventListener('abort', onClientGone, { once: true });
    if (client.aborted) onClientGone();
    const deadlineMs = clock.monotonicMs() + this.timeoutMs;
    try {
      this.request.sink.open();
      using _subscription = this.start();
      while (!this.ended.signal.aborted) {
        const leftMs = deadlineMs - clock.monotonicMs();
        if (leftMs <= 0) break;
        const untilLastMs = leftMs > LAST_BOOKMARK_MS ? leftMs - LAST_BOOKMARK_MS : leftMs;
        await clock
          .sleep(Math.min(limits.devClusterBookmarkIntervalMs, untilLastMs), this.ended.signal)
          .then(() => this.bookmark({}))
          .catch((error: unknown) => {
            if (!this.ended.signal.aborted) throw error;
          });
      }
    } finally {
      client.removeEventListener('abort', onClientGone);
      this.request.sink.end();
    }
  }

  end(): void {
    this.ended.abort();
  }

  private cut(): void {
    this.request.sink.cut();
    this.ended.abort();
  }

  /** Sends the past events and subscribes to new ones. Nothing can happen in between. */
  private start(): Disposable {
    const { query } = this.request;
    const requested = wholeNumber(query, 'resourceVersion') ?? 0;
    const initialEvents = query.get('sendInitialEvents');
    if (isTrue(initialEvents) || (requested === 0 && initialEvents === null)) {
      for (const object of this.current()) this.send('ADDED', object);
      if (isTrue(initialEvents)) this.bookmark({ 'k8s.io/initial-events-end': 'true' });
    } else if (requested > 0) {
      this.replay(requested);
    }
    return this.store.subscribe(this.type.collection, (change) => {
      if (change.revision > requested) this.onChange(change);
    });
  }

  private current(): KubeObject[] {
    return this.objects.list(this.type, this.request.namespace).filter(this.selects);
  }

  private replay(revision: number): void {
    try {
      for (const change of this.store.changesAfter(this.type.collection, revision)) this.onChange(change);
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      this.write(`${JSON.stringify({ type: 'ERROR', object: error.toStatus() })}\n`);
      this.end();
    }
  }

  /** For this watcher an object that stops matching the selectors is deleted, and one that starts matching is added. */
  private onChange(change: Change): void {
    if (this.ended.signal.aborted) return;
    const now = this.matching(change.object);
    const before = this.matching(change.previous);
    if (now !== undefined) this.send(before === undefined ? 'ADDED' : 'MODIFIED', now);
    else if (before !== undefined) this.send('DELETED', atRevision(before, change.revision));
  }

  private matching(stored: KubeObject | undefined): KubeObject | undefined {
    if (stored === undefined) return undefined;
    const { namespace } = this.request;
    if (namespace !== undefined && stored.metadata.namespace !== namespace) return undefined;
    const object = inViewOf(this.type, stored);
    return this.selects(object) ? object : undefined;
  }

  private send(type: 'ADDED' | 'MODIFIED' | 'DELETED', object: KubeObject): void {
    this.write(`${JSON.stringify({ type, object: this.request.render(object) })}\n`);
  }

  private bookmark(annotations: Record<string, string>): void {
    if (!this.bookmarks || this.ended.signal.aborted) return;
    const { group, version, kind } = this.type;
    const metadata = {
      resourceVersion: String(this.store.revision),
      ...(Object.keys(annotations).length > 0 ? { annotations } : {}),
    };
    const object = { kind, apiVersion: group === '' ? version : `${group}/${version}`, metadata };
    this.write(`${JSON.stringify({ type: 'BOOKMARK', object })}\n`);
  }

  private write(line: string): void {
    const { sink } = this.request;
    sink.write(line);
    if (sink.backlogBytes > limits.devClusterWatchBacklogBytesMax) this.cut();
  }
}

function atRevision(object: KubeObject, revision: number): KubeObject {
  return { ...object, metadata: { ...object.metadata, resourceVersion: String(revision) } };
}

function isTrue(value: string | null): boolean {
  return value === 'true' || value === '1';
}
