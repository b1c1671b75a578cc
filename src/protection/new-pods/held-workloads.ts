import { matchesSelector, type PodSelector } from '../../api/pod-selection.ts';
import { annotations } from '../../api/names.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { listIfPossible, unlessMissing } from '../api-calls.ts';
import { workloadType } from '../pods/workloads.ts';
import type { WakeUps } from '../wake-ups.ts';

/** After the webhook is back up, its Service may need this long to route requests to the webhook again. */
const RETURN_MS = 120_000;
const INTERVAL_MS = 5_000;

type Options = WakeUps & { readonly client: Pick<KubeClient, 'list' | 'mergePatchStatus'> };

/**
 * Makes StatefulSets and ReplicaSets create their missing pods as soon as the webhook is back up. While the webhook is down, the API server
 * may refuse to create pods. After each refusal, Kubernetes waits twice as long before it tries again, up to 17 minutes. Any change to the
 * workload ends that wait, so this class writes an annotation on workloads that lack pods.
 */
export class HeldWorkloads {
  private readonly options: Options;
  /**
   * Monotonic time until which the operator keeps prompting workloads to create their missing pods. It is cleared when the webhook goes
   * down, and set by the first call of `wake` after the webhook is back.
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
        // Write the annotation through the status subresource, so that the operator needs no permission that could
        // change the pod template.
        const patch = { metadata: { annotations: { [annotations.retry]: formatTimestamp(clock.wallTimeMs()) } } };
        await unlessMissing(client.mergePatchStatus(type, metadata, patch, signal));
      }
    if (heldCount === 0) this.untilMs = nowMs;
  }
}
