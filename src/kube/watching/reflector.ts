import { isDeepStrictEqual } from 'node:util';
import { assertNever } from '../../base/assert.ts';
import { startDeadline } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { apiErrorFromStatus, KubeApiError } from '../api-error.ts';
import type { KubeClient, Selection } from '../kube-client.ts';
import { keyOf, type KubeObject, type ResourceType } from '../object.ts';
import type { Runtime } from '../runtime.ts';
import { type IndexFunction, Store } from './store.ts';
import { parseWatchMessage, readLines } from './watch-stream.ts';

export interface BackoffPolicy {
  readonly initialMs: number;
  readonly factor: number;
  readonly capMs: number;
  /**
   * Random extra length, as a fraction of the pause: with 1, a pause is one to two times as long. This keeps many
   * clients from retrying at the same moment.
   */
  readonly jitter: number;
}

/** Growing pauses between attempts. */
export class Backoff {
  private readonly policy: BackoffPolicy;
  private readonly random: () => number;
  private baseMs: number;

  constructor(policy: BackoffPolicy, random: () => number) {
    this.policy = policy;
    this.random = random;
    this.baseMs = policy.initialMs;
  }

  nextMs(): number {
    const pauseMs = this.baseMs * (1 + this.policy.jitter * this.random());
    this.baseMs = Math.min(this.baseMs * this.policy.factor, this.policy.capMs);
    return Math.min(pauseMs, this.policy.capMs);
  }

  reset(): void {
    this.baseMs = this.policy.initialMs;
  }
}

export interface ReflectorOptions<T extends KubeObject, IndexName extends string> {
  readonly client: KubeClient;
  readonly runtime: Runtime;
  readonly type: ResourceType<T>;
  readonly selection?: Selection;
  /** Removes unused fields before an object is stored. It must keep the metadata's name, uid and versions. */
  readonly transform?: (object: T) => T;
  readonly indexes?: Readonly<Record<IndexName, IndexFunction<T>>>;
  /** A watch that sends nothing for this long counts as dead. A working watch sends a bookmark about once a minute. */
  readonly stallTimeoutMs?: number;
}

/** The next step of the reflector. A list is atomic: the store gets all of it or nothing. */
type State =
  /** `afterSilence`: the last watch timed out without data. That is logged as a warning only if changes were missed. */
  | { readonly kind: 'Listing'; readonly afterSilence?: boolean }
  | { readonly kind: 'Watching'; readonly resourceVersion: string }
  | { readonly kind: 'Pausing'; readonly pauseMs: number; readonly next: State };

/** Why a watch ended. */
type WatchEnd =
  | { readonly kind: 'Closed' }
  | { readonly kind: 'ClosedEarly'; readonly silent: boolean }
  | { readonly kind: 'Silent'; readonly error: unknown }
  | { readonly kind: 'Malformed' }
  | { readonly kind: 'Expired' }
  | { readonly kind: 'Failed'; readonly error: unknown };

const BACKOFF = { initialMs: 800, factor: 2, capMs: 30_000, jitter: 1 } as const;
const WATCH_SECONDS_MIN = 300;
export const STALL_TIMEOUT_MS = 100_000;
/**
 * If a watch's connection breaks after at least this time, that counts as a normal end and not as a failure. Load
 * balancers may close idle connections after half a minute.
 */
const LIVED_MS = 10_000;
/** If no list, change or bookmark has confirmed the cache for this long, the next step after a watch is a new list. */
const UNCONFIRMED_MS_MAX = 5 * 60_000;
/**
 * If a watch is closed within this time and without any message, the server probably does not know our resource
 * version. Some servers close the watch in that case, instead of responding 410.
 */
const EARLY_CLOSE_MS = 2_000;

/** Keeps a store equal to the API server: lists in pages, then watches, until it is stopped. */
export class Reflector<T extends KubeObject, IndexName extends string = string> {
  readonly store: Store<T, IndexName>;
  readonly type: ResourceType<T>;
  private readonly options: ReflectorOptions<T, IndexName>;
  private readonly runtime: Runtime;
  private readonly backoff: Backoff;
  private readonly transform: (object: T) => T;
  private readonly metricLabels: { readonly resource: string };
  /** When the API server last confirmed that the cache is up to date. */
  private confirmedAtMs = Number.NEGATIVE_INFINITY;
  private isOpen = false;

  constructor(options: ReflectorOptions<T, IndexName>) {
    this.options = options;
    this.runtime = options.runtime;
    this.type = options.type;
    this.transform = options.transform ?? withoutManagedFields;
    this.store = new Store<T, IndexName>(options.indexes ?? ({} as Record<IndexName, IndexFunction<T>>));
    this.backoff = new Backoff(BACKOFF, options.runtime.random);
    this.metricLabels = { resource: options.type.plural };
  }

  get isWatching(): boolean {
    return this.isOpen;
  }

  hasSynced(): boolean {
    return this.store.hasSynced();
  }

  /** Returns when the signal is aborted. Throws only for a broken invariant. Call it once. */
  async run(signal: AbortSignal): Promise<void> {
    let state: State = { kind: 'Listing' };
    while (!signal.aborted) state = await this.step(state, signal);
  }

  /** See {@link Store.putOwnWrite}. */
  putOwnWrite(object: T): void {
    this.store.putOwnWrite(this.transform(object));
  }

  /** See {@link Store.putOwnCreation}. */
  putOwnCreation(object: T): void {
    this.store.putOwnCreation(this.transform(object));
  }

  private async step(state: State, signal: AbortSignal): Promise<State> {
    switch (state.kind) {
      case 'Listing':
        return await this.list(state.afterSilence === true, signal);
      case 'Watching':
        return await this.watch(state.resourceVersion, signal);
      case 'Pausing':
        await this.runtime.clock.sleep(state.pauseMs, signal).catch(() => undefined);
        return state.next;
      default:
        return assertNever(state);
    }
  }

  private async list(afterSilence: boolean, signal: AbortSignal): Promise<State> {
    const startedMs = this.runtime.clock.monotonicMs();
    this.store.startList();
    try {
      const { items, resourceVersion } = await this.listAllPages(signal);
      const isSame = () =>
        items.length === this.store.size && items.every((item) => this.store.get(keyOf(item)) === item);
      if (afterSilence && !isSame()) this.warn('Watch stalled, and has missed changes', undefined);
      this.store.replace(items, resourceVersion);
      this.confirmedAtMs = startedMs;
      const { metrics, clock } = this.runtime;
      metrics.listSeconds.observe(this.metricLabels, (clock.monotonicMs() - startedMs) / 1_000);
      metrics.cachedObjects.set(this.metricLabels, this.store.size);
      return { kind: 'Watching', resourceVersion };
    } catch (error) {
      if (!signal.aborted) this.warn('List failed', error);
      return this.pauseThen({ kind: 'Listing' }, error);
    }
  }

  private async listAllPages(signal: AbortSignal): Promise<{ items: T[]; resourceVersion: string }> {
    const { client, type, selection } = this.options;
    const items: T[] = [];
    for (let next = client.list(type, selection ?? {}, undefined, signal); ;) {
      const page = await next;
      const { continue: continueToken = '', resourceVersion } = page.metadata;
      if (continueToken !== '') {
        // The API server prepares the next page while this one is read.
        next = client.list(type, selection ?? {}, continueToken, signal);
        // Avoid an unhandled rejection: if processing this page throws, `next` is never awaited.
        next.catch(() => undefined);
      }
      for (const item of page.items) {
        const known = this.store.get(keyOf(item));
        const object = this.transform(item);
        // Reuse the cached object if it is equal, so that listing an unchanged cache again does not double the memory.
        // Compare the content, not only the version: after a restored backup, the API server assigns the same versions
        // again.
        items.push(known !== undefined && isDeepStrictEqual(known, object) ? known : object);
      }
      if (continueToken === '') return { items, resourceVersion };
    }
  }

  private async watch(from: string, signal: AbortSignal): Promise<State> {
    const progress = { resourceVersion: from };
    const end = await this.watchOnce(progress, signal);
    this.isOpen = false;
    if (signal.aborted) return { kind: 'Watching', ...progress };
    const reason = end.kind === 'Failed' || end.kind === 'Silent' ? reasonOf(end.error) : end.kind;
    this.runtime.metrics.watchRestarts.inc({ ...this.metricLabels, reason });
    const isUnconfirmed = this.runtime.clock.monotonicMs() - this.confirmedAtMs >= UNCONFIRMED_MS_MAX;
    const next: State = isUnconfirmed ? { kind: 'Listing' } : { kind: 'Watching', ...progress };
    switch (end.kind) {
      case 'Closed':
        this.backoff.reset();
        return next;
      case 'Silent':
        this.runtime.log.debug(this.metricLabels, 'Watch is silent, listing again');
        return { kind: 'Listing', afterSilence: true };
      case 'Malformed':
        this.runtime.metrics.watchMalformedLines.inc(this.metricLabels);
        this.warn('Watch sent a malformed line', undefined);
        return this.pauseThen({ kind: 'Listing' }, undefined);
      case 'ClosedEarly':
        return this.pauseThen(end.silent ? { kind: 'Listing' } : next, undefined);
      case 'Expired':
        return this.pauseThen({ kind: 'Listing' }, undefined);
      case 'Failed':
        this.warn('Watch failed', end.error);
        return this.pauseThen(next, end.error);
      default:
        return assertNever(end);
    }
  }

  /** Advances `progress` with every message that the store has processed. */
  private async watchOnce(progress: { resourceVersion: string }, signal: AbortSignal): Promise<WatchEnd> {
    const { client, type, selection, stallTimeoutMs = STALL_TIMEOUT_MS } = this.options;
    const { clock, random } = this.runtime;
    const startedMs = clock.monotonicMs();
    const timeoutSeconds = Math.round(WATCH_SECONDS_MIN * (1 + random()));
    using silence = startDeadline(stallTimeoutMs, `the silence of the watch of ${type.plural}`, signal);
    let messageCount = 0;
    try {
      const from = { resourceVersion: progress.resourceVersion, timeoutSeconds };
      const body = await client.watch(type, selection ?? {}, from, silence.signal);
      this.isOpen = true;
      for await (const line of readLines(
        watched(body, () => silence.extend()),
        limits.kubeObjectBytesMax,
      )) {
        const message = parseWatchMessage<T>(line);
        messageCount++;
        switch (message.kind) {
          case 'Put':
            this.store.put(this.transform(message.object), false);
            progress.resourceVersion = versionOf(message.object);
            break;
          case 'Delete':
            this.store.remove(this.transform(message.object));
            progress.resourceVersion = versionOf(message.object);
            break;
          case 'Bookmark':
            progress.resourceVersion = message.resourceVersion;
            break;
          case 'Error':
            throw apiErrorFromStatus(message.status, `WATCH ${type.plural}`);
          case 'Malformed':
            return { kind: 'Malformed' };
          default:
            assertNever(message);
        }
        this.runtime.metrics.cachedObjects.set(this.metricLabels, this.store.size);
        this.confirmedAtMs = clock.monotonicMs();
        this.backoff.reset();
      }
    } catch (error) {
      if (silence.signal.aborted && !signal.aborted) return { kind: 'Silent', error };
      const hasLived = this.isOpen && clock.monotonicMs() - startedMs >= LIVED_MS;
      return hasLived && !(error instanceof KubeApiError) ? { kind: 'Closed' } : watchEndOf(error);
    }
    const early = clock.monotonicMs() - startedMs < EARLY_CLOSE_MS;
    return early ? { kind: 'ClosedEarly', silent: messageCount === 0 } : { kind: 'Closed' };
  }

  private pauseThen(next: State, error: unknown): State {
    const askedMs = error instanceof KubeApiError ? (error.retryAfterMs ?? 0) : 0;
    return { kind: 'Pausing', pauseMs: Math.max(this.backoff.nextMs(), Math.min(askedMs, BACKOFF.capMs)), next };
  }

  private warn(message: string, error: unknown): void {
    const detail = error === undefined ? {} : { reason: reasonOf(error), error: describeError(error) };
    this.runtime.log.warn({ ...this.metricLabels, ...detail }, message);
  }
}

/** managedFields are not used here, and make up half of an object. */
function withoutManagedFields<T extends KubeObject>(object: T): T {
  const { managedFields: _dropped, ...metadata } = object.metadata;
  return { ...object, metadata };
}

/**
 * Decides how to go on after an error. After a network error, a 429 or a server error, the watch continues from the
 * same resource version. Any other error response means that the version is unusable, so a new list is needed.
 */
function watchEndOf(error: unknown): WatchEnd {
  const keepsVersion = !(error instanceof KubeApiError) || error.code === 429 || error.code >= 500;
  // A server responds 504 when it has not seen this version yet. After a restored backup it never will.
  const fromTheFuture = error instanceof KubeApiError && error.code === 504;
  return keepsVersion && !fromTheFuture ? { kind: 'Failed', error } : { kind: 'Expired' };
}

function reasonOf(error: unknown): string {
  return error instanceof Failure ? error.reason : 'Unreachable';
}

function versionOf(object: KubeObject): string {
  return object.metadata.resourceVersion ?? '';
}

async function* watched(body: AsyncIterable<Buffer>, onBytes: () => void): AsyncGenerator<Buffer> {
  for await (const chunk of body) {
    onBytes();
    yield chunk;
  }
}
