import { type Node, nodeOfVolume } from '../pods/nodes.ts';
import type { Pod } from '../pods/pod.ts';
import { matchesNode, whyNotOn } from '../pods/scheduling.ts';
import { successorOf } from '../pods/successor.ts';
import type { Owners } from '../pods/workloads.ts';
import { type Rehearsal, rehearsalOf } from '../proofs/rehearsals.ts';
import { claimNames, type Site } from '../proofs/site.ts';

// Would a safekeeper come back after a restart? Whether the others can spare it is in may-go.ts.

export interface StrandingView {
  readonly owners: Owners;
  readonly rehearsals?: readonly Rehearsal[] | undefined;
}

interface Obstacle {
  readonly message: string;
  /** Otherwise the successor may find another node or volume. */
  readonly isCertain: boolean;
}

const HOSTNAME = 'kubernetes.io/hostname';
/** Nothing is lost by leaving these out, so a doubt is reason enough. Rollouts and repairs wait only for what is certain. */
const OPTIONAL_CAUSES: ReadonlySet<string> = new Set(['AddRestore', 'ProveRestore']);

/** Why the pod is not restarted for this cause: its successor would not get a node, or would not start. */
export function whyStranded(view: StrandingView, pod: Pod, site: Site | undefined, cause: string): string | undefined {
  if (site === undefined) return 'its node and volumes have not been read';
  const next = scheduledSuccessor(view, pod);
  const obstacles = [...ofReferences(site), ...ofClaims(view, pod, site), ...ofNode(pod, next, site)];
  return obstacles.find(({ isCertain }) => isCertain || OPTIONAL_CAUSES.has(cause))?.message;
}

/** Admission adds tolerations, selectors and requests. */
function scheduledSuccessor(view: StrandingView, pod: Pod): Pod {
  const { admission } = rehearsalOf(view, pod) ?? {};
  if (admission?.kind === 'Admitted' && admission.pod !== undefined) return admission.pod;
  const next = successorOf(pod, view.owners.get(pod)?.workload);
  const tolerations = [...(next.spec.tolerations ?? []), ...(pod.spec.tolerations ?? [])];
  return { ...next, spec: { ...next.spec, tolerations } };
}

function ofReferences({ missingReference }: Site): Obstacle[] {
  const message = `its successor would not start without ${missingReference}`;
  return missingReference === undefined ? [] : [{ message, isCertain: true }];
}

function ofClaims({ owners }: StrandingView, pod: Pod, { claims }: Site): Obstacle[] {
  const templates = owners.get(pod)?.workload.spec.volumeClaimTemplates ?? [];
  const isCreatedAgain = (name: string) =>
    templates.some(({ metadata }) => name === `${metadata?.name}-${pod.metadata.name}`);
  return [...claims].flatMap(([name, claim]) => {
    const isCertain = !isCreatedAgain(name);
    if (claim === 'Missing')
      return claimNames(pod).includes(name)
        ? []
        : { message: `PVC ${name} of its successor does not exist`, isCertain };
    return claim.metadata.deletionTimestamp === undefined
      ? []
      : { message: `PVC ${name} is being deleted, and would go with the pod`, isCertain };
  });
}

function ofNode(pod: Pod, next: Pod, site: Site): Obstacle[] {
  const { nodes, volumes, neighbours, unscheduled } = site;
  const found = nodes.find(({ metadata }) => metadata.name === pod.spec.nodeName);
  if (found === undefined || next.spec.nodeName !== undefined) return [];
  const node = unlessUnreported(found);
  const its = `its node ${node.metadata.name}`;
  const whyNot = (each: Pod, ...more: Pod[]) => whyNotOn(each, node, { nodes, pods: [...neighbours, ...more] });
  const isMatched = volumes.every(({ spec }) => matchesNode(spec?.nodeAffinity?.required, node));
  const why = whyNot(next) ?? (isMatched ? undefined : 'no longer matches its volume');
  if (why !== undefined) {
    const isBound =
      volumes.some((volume) => nodeOfVolume(volume, nodes) !== undefined) ||
      (next.spec.nodeSelector?.[HOSTNAME] ?? '') === node.metadata.labels?.[HOSTNAME];
    return [
      {
        message: `${its} ${why}, and its successor ${isBound ? 'can' : 'may be able to'} run only there`,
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
    { message: `pod ${namespace}/${name} waits for a node, and could take its place on ${its}`, isCertain: false },
  ];
}

/** A Node is created with the taint not-ready. Until its first report that says less than the pod that runs there. */
function unlessUnreported(node: Node): Node {
  if (node.status?.conditions !== undefined) return node;
  const taints = node.spec?.taints?.filter(({ key }) => key !== 'node.kubernetes.io/not-ready') ?? [];
  const conditions = [{ type: 'Ready', status: 'True' }];
  return { ...node, spec: { ...node.spec, taints }, status: { ...node.status, conditions } };
}
