import type { Advice } from '../../domain/advice.ts';
import { layoutOf } from '../pods/identities.ts';
import { HOSTNAME, type Node, nodeOfVolume, stateOf } from '../pods/nodes.ts';
import type { Pod } from '../pods/pod.ts';
import { matchesNode, whyNotOn } from '../pods/scheduling.ts';
import { nextPodOf } from '../pods/next-pod.ts';
import { awaitedBefore } from '../pods/workloads.ts';
import { rehearsalOf } from '../proofs/rehearsals.ts';
import { claimNames, type Site } from '../proofs/site.ts';
import type { NextPodView } from './next-pod-rules.ts';
import type { Objection } from './blocker.ts';

// Checks whether, after a restart, the new pod would get a node and start there. If not, gate.ts forbids the restart.

interface Obstacle extends Objection {
  /** True if the new pod is sure not to start. False if it may still find another node or volume. */
  readonly isCertain: boolean;
}

const KEEP_VOLUME: Advice = {
  text: 'To keep the volume of that PVC, bind a new claim to it (docs/guides/dead-nodes.md#keeping-the-volume-of-a-deleted-claim)',
};

/**
 * What would keep the pod's replacement from starting. Undefined until the pod's node and volumes ({@link Site}) have been read. The list
 * is empty for a pod that is not scheduled, because deleting such a pod stops nothing.
 */
export function obstaclesAt(view: NextPodView, pod: Pod): Obstacle[] | undefined {
  if (pod.spec.nodeName === undefined) return [];
  const site = view.sites?.get(pod.metadata.uid ?? '');
  if (site === undefined) return undefined;
  return [...ofReferences(site), ...ofClaims(view, pod, site), ...ofNode(view, pod, site)];
}

export function whyOutOfOrder({ pods, owners }: NextPodView, pod: Pod): Objection | undefined {
  const awaited = pod.spec.nodeName === undefined ? undefined : awaitedBefore(pod, pods, owners?.get(pod)?.workload);
  return awaited === undefined
    ? undefined
    : {
        message: `its OrderedReady StatefulSet would not create a replacement pod until pod ${awaited} is ready`,
        advice: { text: 'Bring that pod back first' },
      };
}

/**
 * The pod that would replace `pod`, in the form that the scheduler would see: with the tolerations, node selectors and resource requests
 * that admission controllers add.
 */
function scheduledNextPod(view: NextPodView, pod: Pod): Pod {
  const { admission } = rehearsalOf(view, pod) ?? {};
  if (admission?.kind === 'Admitted' && admission.pod !== undefined) return admission.pod;
  const next = nextPodOf(pod, view.owners?.get(pod)?.workload);
  const tolerations = [...(next.spec.tolerations ?? []), ...(pod.spec.tolerations ?? [])];
  return { ...next, spec: { ...next.spec, tolerations } };
}

function ofReferences({ missingReference }: Site): Obstacle[] {
  const message = `the new pod would not start without ${missingReference}`;
  return missingReference === undefined
    ? []
    : [{ message, advice: { text: 'Create what is missing' }, isCertain: true }];
}

function ofClaims({ owners }: NextPodView, pod: Pod, { claims }: Site): Obstacle[] {
  const templates = owners?.get(pod)?.workload.spec.volumeClaimTemplates ?? [];
  const isCreatedAgain = (name: string) =>
    templates.some(({ metadata }) => name === `${metadata?.name}-${pod.metadata.name}`);
  return [...claims].flatMap(([name, claim]) => {
    const isCertain = !isCreatedAgain(name);
    if (claim === 'Missing')
      return claimNames(pod).includes(name)
        ? []
        : {
            message: `PVC ${name}, which the new pod needs, does not exist`,
            advice: { text: 'Create that PVC' },
            isCertain,
          };
    return claim.metadata.deletionTimestamp === undefined
      ? []
      : { message: `PVC ${name} is being deleted, and would disappear with the pod`, advice: KEEP_VOLUME, isCertain };
  });
}

function ofNode(view: NextPodView, pod: Pod, site: Site): Obstacle[] {
  const next = scheduledNextPod(view, pod);
  const { nodes, volumes, neighbours, unscheduled } = site;
  const found = nodes.find(({ metadata }) => metadata.name === pod.spec.nodeName);
  if (found === undefined || next.spec.nodeName !== undefined) return [];
  const node = unlessUnreported(found);
  const its = `its node ${node.metadata.name}`;
  const whyNot = (each: Pod, ...more: Pod[]) => whyNotOn(each, node, { nodes, pods: [...neighbours, ...more] });
  const isMatched = volumes.every(({ spec }) => matchesNode(spec?.nodeAffinity?.required, node));
  const why = whyNot(next) ?? (isMatched ? undefined : "no longer matches the node affinity of the pod's volume");
  if (why !== undefined) {
    const isBound =
      fitsNoNode(next, site) ||
      hasLocalData(view, pod, site) ||
      (next.spec.nodeSelector?.[HOSTNAME] ?? '') === node.metadata.labels?.[HOSTNAME];
    return [
      {
        message: `${its} ${why}, and the new pod ${isBound ? 'can run only there' : 'might not fit on any other node'}`,
        advice:
          stateOf(node).state === 'Cordoned'
            ? { text: 'Uncordon the node', action: { kind: 'Uncordon', nodes: [node.metadata.name] } }
            : { text: 'Change the node or the pod template, so that the new pod fits there' },
        isCertain: isBound,
      },
    ];
  }
  const rival = unscheduled.find(
    (other) =>
      (other.spec.priority ?? 0) >= (pod.spec.priority ?? 0) &&
      whyNot(other) === undefined &&
      whyNot(next, { ...other, spec: { ...other.spec, nodeName: node.metadata.name } }) !== undefined,
  );
  if (rival === undefined) return [];
  const { namespace, name } = rival.metadata;
  return [
    {
      message: `pod ${namespace}/${name} is pending, and could take the restarted pod's place on node ${node.metadata.name}`,
      advice: { text: 'Make room for the pending pod on another node' },
      isCertain: false,
    },
  ];
}

/**
 * Whether the safekeeper's data exists only on the pod's node. A `hostPath` volume counts too, although the scheduler does not keep a pod
 * with such a volume on its node.
 */
function hasLocalData({ identities }: NextPodView, pod: Pod, { volumes, nodes }: Site): boolean {
  const layout = layoutOf(pod, identities);
  const isOnHost = layout.ok && layout.value.volume?.hostPath !== undefined;
  return isOnHost || volumes.some((volume) => nodeOfVolume(volume, nodes) !== undefined);
}

function fitsNoNode(next: Pod, { allNodes: nodes, volumes, neighbours: pods }: Site): boolean {
  const canMount = (node: Node) => volumes.every(({ spec }) => matchesNode(spec?.nodeAffinity?.required, node));
  return (
    nodes?.every((node) => !canMount(node) || whyNotOn(next, unlessUnreported(node), { nodes, pods }) !== undefined) ===
    true
  );
}

/**
 * Treats a new Node as ready if it has not reported any conditions yet. Kubernetes gives every new Node the taint `not-ready`, which is
 * ignored here. The node evidently works, because the safekeeper's pod already runs on it.
 */
function unlessUnreported(node: Node): Node {
  if (node.status?.conditions !== undefined) return node;
  const taints = node.spec?.taints?.filter(({ key }) => key !== 'node.kubernetes.io/not-ready') ?? [];
  const conditions = [{ type: 'Ready', status: 'True' }];
  return { ...node, spec: { ...node.spec, taints }, status: { ...node.status, conditions } };
}
