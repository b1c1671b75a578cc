import { annotations } from '../../../src/api/names.ts';
import type { Safekeeper } from '../neon/safekeeper.ts';
import type { Kubernetes } from './kubernetes.ts';

/** As in Kubernetes' work queues. */
const [PAUSE_MIN_MS, PAUSE_MAX_MS] = [5, 1_000_000];

/** When the controller of the safekeepers' pods tries to create one: after each refusal twice as late, or at a change of its object. */
export class StatefulSetController {
  /** Pods that a person has scaled away. */
  readonly stopped = new Set<Safekeeper>();
  /** Those whose last attempt was refused for lack of the webhook. */
  readonly refused = new Set<Safekeeper>();
  private readonly kubernetes: Kubernetes;
  private readonly name: string;
  private failures = 0;
  private triedAtMs = -Infinity;
  private nextMs = 0;
  private seen: string | undefined;

  constructor(kubernetes: Kubernetes, name: string) {
    this.kubernetes = kubernetes;
    this.name = name;
  }

  /** Whether the pod is created now. `isAdmitted` is asked only in an attempt. */
  creates(safekeeper: Safekeeper, isAdmitted: () => boolean): boolean {
    if (this.stopped.has(safekeeper)) return false;
    const { nowMs } = this.kubernetes.time;
    const mark = this.kubernetes.get('statefulsets', this.name)?.metadata.annotations?.[annotations.retry];
    const isDue = nowMs >= this.nextMs || nowMs === this.triedAtMs || mark !== this.seen;
    if (this.refused.has(safekeeper) && !isDue) return false;
    const isCreated = isAdmitted();
    if (isCreated) this.refused.delete(safekeeper);
    else this.refused.add(safekeeper);
    if (!isCreated && nowMs !== this.triedAtMs)
      this.nextMs = nowMs + Math.min(PAUSE_MAX_MS, PAUSE_MIN_MS * 2 ** this.failures++);
    if (this.refused.size === 0) this.failures = 0;
    [this.triedAtMs, this.seen] = [nowMs, mark];
    this.report();
    return isCreated;
  }

  /** The pod is not tried, because an earlier one is not ready. So it no longer waits for the webhook. */
  skip(safekeeper: Safekeeper): void {
    this.refused.delete(safekeeper);
  }

  report(): void {
    const { spec, status } = this.kubernetes.get('statefulsets', this.name) as Record<string, { replicas?: number }>;
    const replicas = spec!.replicas! - this.refused.size;
    if (status!.replicas !== replicas) this.kubernetes.patch('statefulsets', this.name, { status: { replicas } });
  }
}
