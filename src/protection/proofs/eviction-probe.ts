import { podMarks } from '../../api/protection.ts';
import { describeError } from '../../base/failure.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { ObjectName } from '../../kube/object.ts';
import { PODS } from '../pods/pod.ts';
import type { WakeUps } from '../wake-ups.ts';
import { type DryRunOrder, ECHO } from '../webhook/admit.ts';

/** Whether the API server asks the webhook about evictions. */
export type EvictionWebhook =
  { readonly kind: 'Untried' | 'Answers' } | { readonly kind: 'Unavailable'; readonly problem: string };

export interface EvictionProbeOptions extends WakeUps {
  readonly client: Pick<KubeClient, 'tryEviction'>;
  readonly stop: AbortSignal;
}

const INTERVAL_MS = 15_000;
const RETRY_MS = 2_000;
/**
 * The webhook counts as unavailable only after this many failed dry runs, because a change of the webhook's configuration takes a moment to
 * reach all API servers.
 */
const FAILURES_MIN = 2;

/**
 * Sends dry runs of an eviction, to test whether the API server calls our webhook for evictions. The dry runs are sent in the background,
 * so that a webhook that hangs does not delay the reconcile.
 */
export class EvictionProbe {
  private readonly options: EvictionProbeOptions;
  private state: EvictionWebhook = { kind: 'Untried' };
  private dueMs = 0;
  private failures = 0;

  constructor(options: EvictionProbeOptions) {
    this.options = options;
  }

  /** Returns what is known now, and begins a dry run if one is due. */
  update(cluster: Required<ObjectName>, isRegistered: boolean): EvictionWebhook {
    if (!isRegistered) [this.state, this.failures, this.dueMs] = [{ kind: 'Untried' }, 0, 0];
    else if (this.options.clock.monotonicMs() >= this.dueMs) void this.run(cluster);
    else this.options.requestReconcile(this.dueMs - this.options.clock.monotonicMs());
    return this.state;
  }

  private async run({ namespace, name }: Required<ObjectName>): Promise<void> {
    const { client, clock, stop, requestReconcile } = this.options;
    this.dueMs = Infinity;
    // Any pod name will do, because admission webhooks run before the API server looks the pod up.
    const at = { namespace, name: `${name}-dry-run` };
    const annotations = { [podMarks.dryRun]: 'Echo' satisfies DryRunOrder };
    const refusal = await client.tryEviction(PODS, at, annotations, stop).then(() => '', describeError);
    this.failures = refusal.includes(ECHO) ? 0 : this.failures + 1;
    this.dueMs = clock.monotonicMs() + (this.failures === 0 || this.failures > FAILURES_MIN ? INTERVAL_MS : RETRY_MS);
    const problem = /^$|not found/.test(refusal) ? 'the API server did not reach the webhook in a dry run' : refusal;
    if (this.failures === 0) this.state = { kind: 'Answers' };
    else if (this.failures >= FAILURES_MIN) this.state = { kind: 'Unavailable', problem };
    if (!stop.aborted) requestReconcile();
  }
}
