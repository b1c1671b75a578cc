import type { ResourceProblem } from '../../domain/conditions/conditions.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { TimelineTable } from './table.ts';
import type { ClusterRuntime } from './cluster-runtime.ts';

export type ClusterEntry =
  | { readonly kind: 'Usable'; readonly cluster: ClusterRuntime }
  | {
      readonly kind: 'Unusable';
      readonly reason: ResourceProblem;
      readonly message: string;
      readonly timelines: TimelineTable | undefined;
    };

/** All reconciled clusters. The cluster controller fills it, the timeline controller reads it. */
export class ClusterRegistry implements AsyncDisposable {
  private readonly entries = new Map<ObjectKey, ClusterEntry>();

  get(key: ObjectKey): ClusterEntry | undefined {
    return this.entries.get(key);
  }

  *usable(): Generator<ClusterRuntime> {
    for (const entry of this.entries.values()) if (entry.kind === 'Usable') yield entry.cluster;
  }

  /** The cluster's table of timelines, which is kept even while the cluster is unusable. */
  timelinesOf(key: ObjectKey): TimelineTable | undefined {
    const entry = this.entries.get(key);
    return entry?.kind === 'Usable' ? entry.cluster.timelines : entry?.timelines;
  }

  namesIn(namespace: string): string[] {
    const prefix = `${namespace}/`;
    return [...this.entries.keys()].flatMap((key) => (key.startsWith(prefix) ? [key.slice(prefix.length)] : []));
  }

  /** Sets the entry, and closes the connections of the cluster that it replaces. */
  set(key: ObjectKey, entry: ClusterEntry): void {
    const before = this.entries.get(key);
    if (before?.kind === 'Usable' && !(entry.kind === 'Usable' && entry.cluster === before.cluster)) {
      before.cluster.close();
    }
    this.entries.set(key, entry);
  }

  /** Closes the cluster's connections. */
  delete(key: ObjectKey): void {
    const entry = this.entries.get(key);
    if (entry?.kind === 'Usable') entry.cluster.close();
    this.entries.delete(key);
  }

  /** Aborts all running requests. */
  async [Symbol.asyncDispose](): Promise<void> {
    const entries = [...this.entries.values()];
    this.entries.clear();
    await Promise.all(
      entries.map(async (entry) => {
        if (entry.kind === 'Usable') await entry.cluster.connection[Symbol.asyncDispose]();
      }),
    );
  }
}
