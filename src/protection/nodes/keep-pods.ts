import type { KubeClient } from '../../kube/kube-client.ts';
import { KubeApiError } from '../../kube/api-error.ts';
import { unlessForbidden } from '../api-calls.ts';
import type { Evidence } from '../findings/evidence.ts';
import { nodeOfVolume } from '../pods/nodes.ts';
import { isReady, isTerminating, ordinalOf, type Pod, PODS } from '../pods/pod.ts';
import { awaitedBefore } from '../pods/workloads.ts';
import { Recent, SLOW_RECHECK_MS } from '../recent.ts';
import type { WakeUps } from '../wake-ups.ts';
import { claimNameOf, readDisk } from './facts.ts';

// Keeps Kubernetes from evicting safekeeper pods from dead nodes. Kubernetes gives a dead node one of the taints below, and evicts the
// node's pods five minutes later. An `OrderedReady` StatefulSet does not replace an evicted pod until all pods with lower ordinals are
// ready. So if the nodes of sk-0 and sk-1 die and only sk-1's node returns, sk-1 would get no pod, although its disk is intact.

const TAINTS = ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable'];

export interface PodKeeperOptions extends WakeUps {
  readonly client: Pick<KubeClient, 'get' | 'list' | 'mergePatch'>;
}

/**
 * Adds tolerations that keep Kubernetes from evicting a safekeeper's pod from a dead node, if the pod could not move to another node
 * anyway. The tolerations are added while the node is still healthy, because the operator's own pod may die with that node.
 */
export class PodKeeper {
  private readonly client: PodKeeperOptions['client'];
  private readonly local: Recent<boolean[]>;

  constructor(options: PodKeeperOptions) {
    this.client = options.client;
    this.local = new Recent(options);
  }

  async keep(evidence: Evidence, signal: AbortSignal): Promise<void> {
    const { namespace, owners } = evidence;
    const pods = evidence.pods.filter((pod) => isAtRisk(evidence, pod));
    const isLocal = async (pod: Pod) => {
      const disk = await unlessForbidden(readDisk(this.client, namespace, claimNameOf(evidence, pod), signal));
      return nodeOfVolume(disk?.volume, []) !== undefined;
    };
    const input = pods.map((pod) => [pod.metadata.uid, isReady(pod)]);
    const areLocal = await this.local.get(input, SLOW_RECHECK_MS, () => Promise.all(pods.map(isLocal)));
    const down = evidence.status.protection?.outages?.map(({ node }) => node) ?? [];
    const isBlocked = (pod: Pod) =>
      down.includes(pod.spec.nodeName) && awaitedBefore(pod, evidence.pods, owners.get(pod)?.workload) !== undefined;
    for (const [index, pod] of pods.entries())
      if (areLocal[index] === true || isBlocked(pod)) await this.tolerate(pod, signal);
  }

  /**
   * Makes the pod tolerate a dead node without a time limit. Kubernetes allows adding tolerations to an existing pod, and changing
   * `tolerationSeconds` in the pod's existing tolerations.
   */
  private async tolerate({ metadata, spec }: Pod, signal: AbortSignal): Promise<void> {
    const own = spec.tolerations ?? [];
    const tolerations = [
      ...own.map((each) =>
        TAINTS.some((key) => covers(each, key)) ? { ...each, tolerationSeconds: undefined } : each,
      ),
      ...TAINTS.filter((key) => !own.some((each) => covers(each, key))).map((key) => ({
        key,
        operator: 'Exists',
        effect: 'NoExecute',
      })),
    ];
    const patch = { metadata: { resourceVersion: metadata.resourceVersion }, spec: { tolerations } };
    await this.client.mergePatch(PODS, metadata, patch, signal).catch((error: unknown) => {
      // Ignore the error if the pod was changed or deleted in the meantime, because the change or deletion triggers another reconcile.
      if (!(error instanceof KubeApiError && [404, 409].includes(error.code))) throw error;
    });
  }
}

function isAtRisk({ owners }: Evidence, pod: Pod): boolean {
  const { podManagementPolicy, ordinals } = owners.get(pod)?.workload.spec ?? {};
  const isLater = podManagementPolicy === 'OrderedReady' && ordinalOf(pod) > (ordinals?.start ?? 0);
  const stays = (key: string) => {
    const first = pod.spec.tolerations?.find((each) => covers(each, key));
    return first !== undefined && first.tolerationSeconds === undefined;
  };
  return isLater && pod.spec.nodeName !== undefined && !isTerminating(pod) && !TAINTS.every(stays);
}

function covers(
  { key = '', effect = '' }: { readonly key?: string; readonly effect?: string },
  taint: string,
): boolean {
  return ['', taint].includes(key) && ['', 'NoExecute'].includes(effect);
}
