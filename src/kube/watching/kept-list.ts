import type { Clock } from '../../base/clock.ts';
import { type KubeList, keyOf, type KubeObject } from '../object.ts';
import type { Reflector } from './reflector.ts';

/** A kept list is not used after this time, because the watch may have stalled without having been closed. */
const AGE_MS_MAX = 60_000;

/**
 * Caches the last list of the objects that a reflector watches. The list counts as current while the watch is open, and
 * the reflector's store has the same objects with the same resource versions.
 */
export class KeptList<T extends KubeObject> {
  private readonly reflector: Reflector<T>;
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private last: { readonly list: KubeList<T>; readonly atMs: number } | undefined;

  constructor(reflector: Reflector<T>, clock: Pick<Clock, 'monotonicMs'>) {
    this.reflector = reflector;
    this.clock = clock;
  }

  get current(): KubeList<T> | undefined {
    const { last, reflector } = this;
    if (last === undefined || !reflector.isWatching || this.clock.monotonicMs() - last.atMs >= AGE_MS_MAX)
      return undefined;
    const isSame = (item: T) =>
      reflector.store.get(keyOf(item))?.metadata.resourceVersion === item.metadata.resourceVersion;
    return last.list.items.length === reflector.store.size && last.list.items.every(isSame) ? last.list : undefined;
  }

  async renew(list: () => Promise<KubeList<T>>): Promise<KubeList<T>> {
    const atMs = this.clock.monotonicMs();
    this.last = undefined;
    this.last = { list: await list(), atMs };
    return this.last.list;
  }
}
