import { startDeadline } from '../base/deadline.ts';
import { limits } from '../base/limits.ts';
import { KubeApiError } from '../kube/api-error.ts';
import type { KubeClient, Selection } from '../kube/kube-client.ts';
import type { ResourceType } from '../kube/object.ts';
import { STALL_TIMEOUT_MS } from '../kube/watching/reflector.ts';
import { parseWatchMessage, readLines } from '../kube/watching/watch-stream.ts';
import { FALLBACK_RECHECK_MS, type Recent, RECHECK_MS } from './recent.ts';
import type { WakeUps } from './wake-ups.ts';

export type Watched = Selection & { readonly type: ResourceType };

export interface WatchesOptions extends WakeUps {
  readonly client: Pick<KubeClient, 'watch'>;
  readonly stop: AbortSignal;
  /**
   * How many more watches may be opened. All clusters share this counter. Each watch takes a connection to the API server, and the limit
   * leaves enough connections for the operator's essential watches, which are not counted here.
   */
  readonly watchSlots: { free: number };
}

interface Watch {
  /** A number that changes whenever one of the watched objects changes. Undefined unless the watch is open. */
  revision?: number | undefined;
  /** Monotonic time at which the watch may be opened again. Infinity while the watch runs. */
  retryAtMs: number;
  cancel?: () => void;
}

const WATCH_SECONDS = 1_800;
const REFUSED_RETRY_MS = 60_000;

/**
 * Caches reads of Kubernetes objects until a watch reports a change. If the objects cannot be watched, for example because the operator has
 * the RBAC role of an earlier release, they are polled instead.
 */
export class Watches {
  private readonly options: WatchesOptions;
  private readonly watches = new Map<string, Watch>();
  private readonly used = new Set<Watch>();
  private revision = 0;

  constructor(options: WatchesOptions) {
    this.options = options;
  }

  /** Returns the cached result of `call`, which must depend only on `input` and the watched objects. */
  async read<Value>(recent: Recent<Value>, of: readonly Watched[], input: unknown, call: () => Promise<Value>) {
    const revisions = of.map((each) => this.watchOf(each).revision);
    if (revisions.includes(undefined)) return await recent.get([input, revisions], RECHECK_MS, call);
    try {
      return await recent.get([input, revisions], FALLBACK_RECHECK_MS, call);
    } catch (error) {
      // Do not cache the error, because no watch would report when a missing permission is granted again.
      recent.forget();
      throw error;
    }
  }

  /** Ends the watches that no read has needed since the last call. */
  closeUnused(): void {
    for (const [key, watch] of this.watches) {
      if (this.used.has(watch)) continue;
      this.watches.delete(key);
      watch.cancel?.();
    }
    this.used.clear();
  }

  private watchOf(watched: Watched): Watch {
    const { clock, watchSlots } = this.options;
    const key = JSON.stringify(watched);
    const watch = this.watches.get(key) ?? { retryAtMs: -Infinity };
    this.watches.set(key, watch);
    this.used.add(watch);
    if (clock.monotonicMs() >= watch.retryAtMs && watchSlots.free > 0) void this.run(watch, watched);
    return watch;
  }

  private async run(watch: Watch, { type, ...selection }: Watched): Promise<void> {
    const { client, clock, stop, watchSlots, noteChange } = this.options;
    using silence = startDeadline(STALL_TIMEOUT_MS, `the silence of the watch of ${type.plural}`, stop);
    const announce = (revision: number | undefined) => {
      if (watch.revision === revision) return;
      watch.revision = revision;
      noteChange();
    };
    let retryAtMs = clock.monotonicMs() + RECHECK_MS;
    watch.retryAtMs = Infinity;
    watch.cancel = () => silence.cancel(new Error('the watch is not needed any more'));
    watchSlots.free--;
    try {
      // Start the watch at resource version 0, which means "from the API server's cache". No change is missed, because the objects are read
      // again after the watch has started, and that read is at least as new as the cache. Without a version, the API server would first
      // wait for its cache to catch up with etcd. That wait times out if etcd sends no progress notifications.
      const from = { resourceVersion: '0', timeoutSeconds: WATCH_SECONDS };
      const body = await client.watch(type, selection, from, silence.signal);
      announce(++this.revision);
      for await (const line of readLines(body, limits.kubeObjectBytesMax)) {
        silence.extend();
        const { kind } = parseWatchMessage(line);
        if (kind === 'Error' || kind === 'Malformed') break;
        if (kind !== 'Bookmark') announce(++this.revision);
      }
    } catch (error) {
      // Do not report the error here. Without the watch the objects are polled, and those reads report the error.
      if (error instanceof KubeApiError) retryAtMs = clock.monotonicMs() + REFUSED_RETRY_MS;
    }
    watchSlots.free++;
    watch.retryAtMs = retryAtMs;
    announce(undefined);
  }
}
