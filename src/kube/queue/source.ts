import type { KubeObject, ObjectKey } from '../object.ts';
import type { Priority } from './queue.ts';
import type { Reflector } from '../watching/reflector.ts';
import type { Change } from '../watching/store.ts';

/** Enqueues a key for a reconcile. */
export type Enqueue = (key: ObjectKey, priority: Priority) => void;

/** Knows when keys need a reconcile. */
export interface Source {
  hasSynced(): boolean;
  waitForSync(): Promise<void>;
  /** Enqueues existing objects, then changed ones, until disposed. */
  start(enqueue: Enqueue): Disposable;
}

export interface WatchesOptions<T> {
  /** Returns false for changes that need no reconcile, above all our own status writes. */
  readonly when?: (change: Change<T>) => boolean;
}

/**
 * Creates a source from the objects of a reflector. `keysOf` returns the keys to reconcile for an object, and must not
 * throw. For an update, the keys of both the old and the new object are enqueued.
 */
export function watches<T extends KubeObject>(
  reflector: Pick<Reflector<T>, 'store'>,
  keysOf: (object: T) => Iterable<ObjectKey>,
  options: WatchesOptions<T> = {},
): Source {
  const { store } = reflector;
  return {
    hasSynced: () => store.hasSynced(),
    waitForSync: () => store.waitForSync(),
    start: (enqueue) =>
      store.subscribe((change) => {
        if (options.when !== undefined && !options.when(change)) return;
        const priority = change.kind !== 'Deleted' && change.listed ? 'routine' : 'user';
        const keys = new Set(keysOf(change.object));
        if (change.kind === 'Updated') for (const key of keysOf(change.previous)) keys.add(key);
        for (const key of keys) enqueue(key, priority);
      }),
  };
}

/** A filter for `when`. It skips updates that change none of: spec, labels, annotations and deletion timestamp. */
export function intentChanged<T extends KubeObject>(change: Change<T>): boolean {
  if (change.kind !== 'Updated') return true;
  const [before, after] = [change.previous.metadata, change.object.metadata];
  return (
    before.generation !== after.generation ||
    before.deletionTimestamp !== after.deletionTimestamp ||
    !sameEntries(before.labels, after.labels) ||
    !sameEntries(before.annotations, after.annotations)
  );
}

function sameEntries(a: Readonly<Record<string, string>> = {}, b: Readonly<Record<string, string>> = {}): boolean {
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}
