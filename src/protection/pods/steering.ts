import { type NewDisk, ordersIn } from '../../api/outages.ts';
import type { LabelSelector } from '../../api/pod-selection.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import type { ClusterView } from './cluster-view.ts';
import { findRestore } from './layout.ts';
import { HOSTNAME, ZONE } from './nodes.ts';
import type { Pod } from './pod.ts';

// Keeps a pod with a new local volume off the nodes of other safekeepers. A preferred anti-affinity would not be enough: if the scheduler
// ignored it once, the local volume would tie the pod to the wrong node for good.

/**
 * How long a volume replacement by `repair --new-disk` counts as under way. It counts for longer if the new pod is still unscheduled. A
 * time limit is needed because the command exits without waiting for the new pod, and so never records that the replacement has ended.
 */
const ORDER_LIFETIME_MS = 10 * 60_000;
/**
 * A topology spread constraint that allows at most one safekeeper pod on each node. Normally `maxSkew` limits how many more pods a node has
 * than the emptiest node. With the huge `minDomains`, it limits the node's pod count itself.
 *
 * A required anti-affinity is not used, because it would also restrict where the other safekeepers' pods may go.
 */
const ONE_A_NODE = { topologyKey: HOSTNAME, whenUnsatisfiable: 'DoNotSchedule', maxSkew: 1, minDomains: 100_000 };

/** The volume replacements that may still have steps left, whether the operator or a person has started them. */
export function disksUnderWay(view: ClusterView, nowMs: number): NewDisk[] {
  const own = view.status.internal?.newDisk;
  const isOverruled = ordersIn(view.orderedDisk).some(
    ({ safekeeper, decidedAt }) => safekeeper === own?.safekeeper && decidedAt >= own.decidedAt,
  );
  return [...ordersUnderWay(view, nowMs), ...(own === undefined || isOverruled || own.isOver === true ? [] : [own])];
}

export function ordersUnderWay({ status, orderedDisk }: ClusterView, nowMs: number): NewDisk[] {
  const isAwaited = (order: NewDisk) =>
    status.protection?.outages?.some(
      ({ safekeeper, since, remedy }) =>
        safekeeper === order.safekeeper && since <= order.decidedAt && (remedy === 'Wait' || remedy === 'AddNode'),
    ) === true;
  return ordersIn(orderedDisk).filter(
    (order) => Math.abs(nowMs - Date.parse(order.decidedAt)) < ORDER_LIFETIME_MS || isAwaited(order),
  );
}

export function usesClaim({ spec }: Pod, name: string): boolean {
  return spec.volumes?.some((volume) => volume.persistentVolumeClaim?.claimName === name) === true;
}

/**
 * Whether the pod may start on the new, empty volume: it is a new pod, has `restore`, and has the scheduling rules that keep it off the
 * other safekeepers' nodes and zones.
 */
export function isFitNextPod(pod: Pod, disk: NewDisk): boolean {
  const isSteered = semanticEqual(steered(pod, disk).spec.affinity, pod.spec.affinity);
  const isSpread = disk.isSpread !== true || pod.spec.topologySpreadConstraints?.some(spreadsOverNodes) === true;
  return pod.metadata.uid !== disk.podUid && findRestore(pod) !== undefined && isSteered && isSpread;
}

/**
 * The names of the claims that are being replaced by empty ones. A claim stays in this list until a suitable new pod is scheduled. A pod
 * that uses such a claim must go through the webhook, which adds `restore` and keeps the pod off the other safekeepers' nodes.
 */
export function awaitedClaims(view: ClusterView, nowMs: number): string[] {
  const isSettled = (disk: NewDisk) =>
    view.pods.some((pod) => usesClaim(pod, disk.claim) && isFitNextPod(pod, disk) && pod.spec.nodeName !== undefined);
  return disksUnderWay(view, nowMs).flatMap((disk) => (isSettled(disk) ? [] : disk.claim));
}

/**
 * The ongoing volume replacements for this pod's claims, each with an updated list of nodes to avoid. The stored list (`avoidNodes`) names
 * the other safekeepers' nodes at the time of the decision. This function adds the nodes of their pods that were created since then.
 */
export function disksFor(view: ClusterView, pod: Pod, nowMs: number): NewDisk[] {
  const withLaterPeers = (disk: NewDisk) => {
    const later = view.pods.filter(
      (each) => (each.metadata.creationTimestamp ?? '') > disk.decidedAt && !usesClaim(each, disk.claim),
    );
    const nodes = disk.avoidNodes.length === 0 ? [] : later.flatMap(({ spec }) => spec.nodeName ?? []);
    return {
      ...disk,
      avoidNodes: [...new Set([...disk.avoidNodes, ...nodes.filter((node) => node !== disk.volume?.node)])],
    };
  };
  return disksUnderWay(view, nowMs)
    .filter(({ claim }) => usesClaim(pod, claim))
    .map(withLaterPeers);
}

/** The JSON Patch that keeps a pod which is being created off the nodes and zones that its new volume must avoid. */
export function steeringPatch(pod: Pod, disks: readonly NewDisk[], labelSelector: LabelSelector): object[] {
  const next = disks.reduce(steered, pod);
  // Replace the pod's own topology spread constraint over nodes, if it has one, because a pod may have only one such
  // constraint.
  const kept = pod.spec.topologySpreadConstraints?.filter((each) => !spreadsOverNodes(each)) ?? [];
  const constraints = [...kept, { ...ONE_A_NODE, labelSelector }];
  return [
    ...(next === pod ? [] : [{ op: 'add', path: '/spec/affinity', value: next.spec.affinity }]),
    ...(disks.some(({ isSpread }) => isSpread === true)
      ? [{ op: 'add', path: '/spec/topologySpreadConstraints', value: constraints }]
      : []),
  ];
}

function spreadsOverNodes(constraint: Pick<typeof ONE_A_NODE, 'topologyKey' | 'whenUnsatisfiable'>): boolean {
  return constraint.topologyKey === HOSTNAME && constraint.whenUnsatisfiable === ONE_A_NODE.whenUnsatisfiable;
}

/**
 * Adds the nodes and zones to avoid to the pod's node affinity. A node has to match only one of the affinity's terms, so the exclusions are
 * added to every term. Each node gets its own requirement, because Kubernetes allows only one value in an entry of `matchFields`.
 */
function steered(pod: Pod, disk: NewDisk): Pod {
  const [avoidNodes, avoidZones] = [disk.isSpread === true ? [] : disk.avoidNodes, disk.avoidZones];
  if (avoidNodes.length + avoidZones.length === 0) return pod;
  const { affinity } = pod.spec;
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [{}];
  const nodeSelectorTerms = terms.map(({ matchFields = [], matchExpressions = [] }) => {
    const fields = excluding(matchFields, 'metadata.name', avoidNodes);
    const labels = excluding(matchExpressions, ZONE, avoidZones);
    return {
      ...(fields.length === 0 ? {} : { matchFields: fields }),
      ...(labels.length === 0 ? {} : { matchExpressions: labels }),
    };
  });
  const nodeAffinity = {
    ...affinity?.nodeAffinity,
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms },
  };
  return { ...pod, spec: { ...pod.spec, affinity: { ...affinity, nodeAffinity } } };
}

function excluding<Requirement>(present: readonly Requirement[], key: string, values: readonly string[]) {
  const wanted = values.map((value) => ({ key, operator: 'NotIn', values: [value] }));
  return [...present, ...wanted.filter((each) => !present.some((other) => semanticEqual(other, each)))];
}
