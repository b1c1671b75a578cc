import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../base/assert.ts';
import { keyOf, type KubeObject, type ObjectKey } from '../object.ts';

/** `listed`: found by a list, so probably not just changed by a user. */
export type Change<T> =
  | { readonly kind: 'Added'; readonly object: T; readonly listed: boolean }
  | { readonly kind: 'Updated'; readonly object: T; readonly previous: T; readonly listed: boolean }
  | { readonly kind: 'Deleted'; readonly object: T };

/** Must not throw. */
export type ChangeHandler<T> = (change: Change<T>) => void;

/** Returns the values under which an index lists the object. */
export type IndexFunction<T> = (object: T) => readonly string[];

/**
 * The cache of one resource type, filled by a reflector. Reads are synchronous, and return shared objects that nobody
 * may modify. The result of our own write may be stored before the watch delivers it. That delivery is then not
 * reported as a change.
 */
export class Store<T extends KubeObject, IndexName extends string = string> {
  private readonly objects = new Map<ObjectKey, T>();
  private readonly indexes: ReadonlyMap<string, Index<T>>;
  private readonly handlers = new Set<ChangeHandler<T>>();
  /** Objects whose stored version the watch has not delivered yet. */
  private readonly ahead = new Set<ObjectKey>();
  private readonly syncWaiters: Array<() => void> = [];
  private synced = false;
  /**
   * The resource version of the last deletion or list. If an object is not newer than this and is not in the store, it
   * has been deleted.
   */
  private absenceVersion: string | undefined;

  constructor(indexes: Readonly<Record<IndexName, IndexFunction<T>>>) {
    const entries = Object.entries<IndexFunction<T>>(indexes);
    this.indexes = new Map(entries.map(([name, valuesOf]) => [name, new Index(valuesOf)]));
  }

  get size(): number {
    return this.objects.size;
  }

  get(key: ObjectKey): T | undefined {
    return this.objects.get(key);
  }

  values(): IterableIterator<T> {
    return this.objects.values();
  }

  /** In no particular order. */
  byIndex(name: IndexName, value: string): readonly T[] {
    const index = this.indexes.get(name);
    assert(index !== undefined, `the store has an index ${name}`);
    return [...index.keys(value)].flatMap((key) => this.objects.get(key) ?? []);
  }

  /** True after the first complete list. */
  hasSynced(): boolean {
    return this.synced;
  }

  waitForSync(): Promise<void> {
    if (this.synced) return Promise.resolve();
    return new Promise((resolve) => this.syncWaiters.push(resolve));
  }

  /** Calls the handler for all stored objects as Added, then for every change until disposed. */
  subscribe(handler: ChangeHandler<T>): Disposable {
    for (const object of this.objects.values()) handler({ kind: 'Added', object, listed: true });
    this.handlers.add(handler);
    return { [Symbol.dispose]: () => void this.handlers.delete(handler) };
  }

  /**
   * Call this before a list is requested. The list will include all our earlier writes, or whatever has replaced them.
   * So from now on it may overwrite them even with a lower version, as it must after a restored backup.
   */
  startList(): void {
    this.ahead.clear();
  }

  /** A complete list replaces the content. Missing objects were deleted. */
  replace(listed: readonly T[], listVersion: string): void {
    const gone = new Set(this.objects.keys());
    for (const object of listed) {
      gone.delete(keyOf(object));
      this.put(object, true);
    }
    for (const key of gone) {
      const object = this.objects.get(key);
      if (object === undefined || (this.ahead.has(key) && isNewer(object, listVersion))) continue;
      this.remove(object);
    }
    this.absenceVersion = listVersion;
    this.synced = true;
    for (const resolve of this.syncWaiters.splice(0)) resolve();
  }

  /** Stores an object from the watch or a list. Versions older than an own write are ignored. */
  put(object: T, listed: boolean): void {
    const key = keyOf(object);
    const previous = this.objects.get(key);
    if (previous !== undefined && this.isStale(key, previous, object)) return;
    this.ahead.delete(key);
    const isSameVersion = previous?.metadata.resourceVersion === object.metadata.resourceVersion;
    // From the watch, the same version means the same object. From a list, compare the content too, because a restored
    // backup can give the same version to different content.
    if (isSameVersion && (!listed || isDeepStrictEqual(previous, object))) return;
    this.set(key, object, previous);
    if (previous === undefined) {
      this.notify({ kind: 'Added', object, listed });
    } else if (previous.metadata.uid !== object.metadata.uid) {
      this.notify({ kind: 'Deleted', object: previous });
      this.notify({ kind: 'Added', object, listed });
    } else {
      this.notify({ kind: 'Updated', object, previous, listed });
    }
  }

  /** Removes a deleted object. `object` is its last state. */
  remove(object: T): void {
    const key = keyOf(object);
    this.absenceVersion = object.metadata.resourceVersion;
    const previous = this.objects.get(key);
    if (previous === undefined || this.isStale(key, previous, object)) return;
    this.ahead.delete(key);
    this.objects.delete(key);
    for (const index of this.indexes.values()) index.delete(key, previous);
    this.notify({ kind: 'Deleted', object });
  }

  /**
   * Stores the API server's response to our own write, so that the next decision does not use the old state. The
   * response is ignored unless the store has an older version of the same object, because the watch may already have
   * reported the object's deletion. Handlers are called now, because the response may include changes by others. They
   * are not called again when the watch delivers this version.
   */
  putOwnWrite(object: T): void {
    const key = keyOf(object);
    const previous = this.objects.get(key);
    if (previous?.metadata.uid !== object.metadata.uid || previous === undefined) return;
    if (!isNewer(object, previous.metadata.resourceVersion)) return;
    this.set(key, object, previous);
    this.ahead.add(key);
    this.notify({ kind: 'Updated', object, previous, listed: false });
  }

  /**
   * Stores an object that we have created, unless the watch has already delivered the object, or may have delivered its
   * deletion. Handlers are not called.
   */
  putOwnCreation(object: T): void {
    const key = keyOf(object);
    if (this.objects.has(key) || !isNewer(object, this.absenceVersion)) return;
    this.set(key, object, undefined);
    this.ahead.add(key);
  }

  private isStale(key: ObjectKey, stored: T, incoming: T): boolean {
    return this.ahead.has(key) && isNewer(stored, incoming.metadata.resourceVersion);
  }

  private set(key: ObjectKey, object: T, previous: T | undefined): void {
    this.objects.set(key, object);
    for (const index of this.indexes.values()) {
      if (previous !== undefined) index.delete(key, previous);
      index.add(key, object);
    }
  }

  private notify(change: Change<T>): void {
    for (const handler of this.handlers) handler(change);
  }
}

class Index<T> {
  private readonly valuesOf: IndexFunction<T>;
  private readonly keysByValue = new Map<string, Set<ObjectKey>>();

  constructor(valuesOf: IndexFunction<T>) {
    this.valuesOf = valuesOf;
  }

  keys(value: string): Iterable<ObjectKey> {
    return this.keysByValue.get(value) ?? [];
  }

  add(key: ObjectKey, object: T): void {
    for (const value of this.valuesOf(object)) {
      const keys = this.keysByValue.get(value);
      if (keys === undefined) this.keysByValue.set(value, new Set([key]));
      else keys.add(key);
    }
  }

  delete(key: ObjectKey, object: T): void {
    for (const value of this.valuesOf(object)) {
      const keys = this.keysByValue.get(value);
      keys?.delete(key);
      if (keys?.size === 0) this.keysByValue.delete(value);
    }
  }
}

/**
 * Whether the object's resource version is greater than `version`. The versions of one type are increasing decimal
 * numbers (KEP-5504). If either version is absent, the object does not count as newer.
 */
function isNewer(object: KubeObject, version: string | undefined): boolean {
  const own = object.metadata.resourceVersion;
  if (own === undefined || version === undefined || own === version) return false;
  return own.length === version.length ? own > version : own.length > version.length;
}
