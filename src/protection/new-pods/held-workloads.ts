import { matchesSelector, type PodSelector } from '../../api/pod-selection.ts';
import { annotations } from '../../api/names.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { listIfPossible, unlessMissing } from '../api-calls.ts';
import { workloadType } from '../pods/workloads.ts';
import type { WakeUps } from '../wake-ups.ts';

/** How long it may take until the Service routes to a webhook that is back. */
const RETURN_MS = 120_000;
const INTERVAL_MS = 5_000;

type Options = WakeUps & { readonly client: Pick<KubeClient, 'list' | 'mergePatchStatus'> };

/**
 * Makes workloads retry at once when the webhook is back. A controller whose pod was refused doubles its pause each
 * time, up to 17 minutes. Any change of its workload ends that pause, so workloads that lack pods get a new annotation.
 */
export class HeldWorkloads {
  private readonly options: Options;
  /**
   * Monotonic time until which workloads are made to retry. Undefined from the start of a webhook outage until the
   * first call of `wake` after it.
   */
  private untilMs: number | undefined;
  private nextMs = -Infinity;

  constructor(options: Options) {
    this.options = options;
  }

  noteOutage(): void {
    this.untilMs = undefined;
  }

  /** Makes the workloads that lack pods retry. Call it only while the webhook is registered. */
  async wake(namespace: string, selector: PodSelector, signal: AbortSignal): Promise<void> {
    const { client, clock, requestReconcile } = this.options;
    const nowMs = clock.monotonicMs();
    this.untilMs ??= nowMs + RETURN_MS;
    if (nowMs >= this.untilMs) return;
    if (nowMs < this.nextMs) return requestReconcile(this.nextMs - nowMs);
    this.nextMs = nowMs + INTERVAL_MS;
    requestReconcile(INTERVAL_MS);
    let heldCount = 0;
    for (const type of ['StatefulSet', 'ReplicaSet'].map(workloadType))
      for (const { metadata, spec, status } of (await listIfPossible(client, type, namespace, signal)) ?? []) {
        const lacksPod = (status?.replicas ?? 0) < (spec.replicas ?? 1);
        if (!lacksPod || !matchesSelector(selector, spec.template.metadata?.labels ?? {})) continue;
        heldCount++;
        // The annotation is written through the status subresource, whose permission cannot change the pod template.
        const patch = { metadata: { annotations: { [annotations.retry]: formatTimestamp(clock.wallTimeMs()) } } };
        await unlessMissing(client.mergePatchStatus(type, metadata, patch, signal));
      }
    if (heldCount === 0) this.untilMs = nowMs;
  }
}
